// This module finds a moment that gives every member of a new cluster the same state. Each member
// is restored by a command of its own. If the commands select different revisions or snapshots, the
// members differ in their keys or users, and Raft does not notice.
import { lastSegment } from '../../backup/chain/chain.js'
import { endTimeOf } from '../../backup/chain/runs.js'
import { isSameAuth } from '../../backup/format/auth-state.js'
import { momentAt } from '../../backup/read/moment.js'
import { revisionAtTime, timeOfRevision } from '../../backup/read/timeline.js'
import { fileKindOf } from '../../backup/store/file-names.js'
import { SourceError } from '../sources/source.js'
import { formatMoment } from '../sources/source-spec.js'
import { isRelativeTime } from '../sources/time-syntax.js'
import type { MomentSelection, MomentSpec } from './backup-moment.js'

/**
 * Checks the moment for one of `memberCount` members. Throws SourceError for a relative time, and
 * returns a warning for any other moment that is not the exact one.
 */
export async function checkMemberMoment(
  selection: MomentSelection,
  spec: MomentSpec,
  { memberCount }: { memberCount: number },
): Promise<string[]> {
  if (memberCount <= 1) return []
  const exact = await findExactMoment(selection, spec)
  if (exact !== undefined && formatMoment(spec) === exact) return []
  const source =
    exact === undefined
      ? 'a single file saved with `snapshot save --from`'
      : `${spec.path}@${exact}`
  const advice = `restore all members from ${source}`
  if (spec.time === undefined || !isRelativeTime(spec.time)) {
    return [`every member needs the same revision: ${advice}`]
  }
  const problem =
    `${spec.time} is relative to the current time, ` +
    'so each member could be restored to a different revision'
  throw new SourceError(`nothing restored: ${problem}; ${advice}`)
}

/**
 * Returns the text after `@` that selects the same state on any machine and at any later time. A
 * revision selects its newest snapshot, so only a time excludes one that is added later.
 */
async function findExactMoment(
  selection: MomentSelection,
  spec: MomentSpec,
): Promise<string | undefined> {
  const { store, chain, history, moment, requestedTime } = selection
  const { revision } = moment
  const { snapshot } = momentAt(chain, { history: history.id, revision }) ?? moment
  const isRevisionExact =
    isSameAuth(snapshot.auth, moment.snapshot.auth) && !mayGetAnotherSnapshot(selection)
  const byRevision = isRevisionExact
    ? formatMoment({ history: history.number, revision })
    : undefined
  // A time that an earlier command has printed stays the exact moment.
  const isPrinted = requestedTime !== undefined && spec.time === formatTime(requestedTime)
  if (byRevision !== undefined && !isPrinted) return byRevision
  const segment = lastSegment(chain)
  const firstTime = Math.max(
    moment.snapshot.time,
    (await timeOfRevision(store, history, revision)) ?? 0,
  )
  // Whatever the agent writes from now on has a later time than this.
  const endTime = Math.max(firstTime, segment === undefined ? 0 : endTimeOf(segment))
  for (const time of [requestedTime, firstTime, endTime]) {
    if (time === undefined || time > endTime) continue
    if (await isSelectedBy(selection, { time, now: endTime })) return formatTime(time)
  }
  return byRevision
}

const formatTime = (time: number): string => new Date(time).toISOString()

/** Returns whether the agent may yet finish a snapshot at or before the revision of the moment. */
function mayGetAnotherSnapshot({ chain, history, moment }: MomentSelection): boolean {
  const newest = history.coverages.at(-1)?.snapshot
  const segment = lastSegment(chain)
  if (history.id !== segment?.header.history || newest === undefined) return false
  if (newest.revision > moment.revision) return false
  // A bucket does not list a snapshot while it is being uploaded.
  const mayBeInProgress =
    segment.header.uploadIntervalMs !== undefined ||
    chain.storedFiles.some(({ name }) => name > newest.file && fileKindOf(name) === 'db')
  return mayBeInProgress || moment.revision >= segment.lastRevision
}

async function isSelectedBy(
  { store, chain, history, moment }: MomentSelection,
  query: { time: number; now: number },
): Promise<boolean> {
  const found = await revisionAtTime(store, chain, query)
  if (found.kind !== 'found' || found.history !== history.id) return false
  const selected = momentAt(chain, { ...found, timeFor: () => query.time })
  return found.revision === moment.revision && selected?.snapshot.file === moment.snapshot.file
}
