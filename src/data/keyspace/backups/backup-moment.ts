// This module resolves the text after `@` (a revision, a time, a history, or nothing) to a moment
// of a continuous backup. If the moment is not restorable, the error names the cause and the
// nearest moments that are.
import type { Clock } from '../../../platform/time/clock.js'
import { type Chain, readChain, verifyFiles } from '../../backup/chain/chain.js'
import {
  type BackupRange,
  describeBreak,
  formatRevisions,
  type History,
  isRestorable,
} from '../../backup/chain/ranges.js'
import { findWipedHistories, wipeMessage } from '../../backup/chain/wiped-histories.js'
import { findMissingChanges } from '../../backup/read/key-history.js'
import {
  filesOf,
  type Moment,
  momentAt,
  openMomentRecords,
  type TimeForFile,
} from '../../backup/read/moment.js'
import { timeOfRevision } from '../../backup/read/timeline.js'
import { openStore, type StoreDeps } from '../../backup/store/open-store.js'
import type { Store } from '../../backup/store/store.js'
import type { Records } from '../../snapshot/keys/records.js'
import {
  AmbiguousSourceError,
  compactedRevisionMessage,
  futureRevisionMessage,
  type Source,
  type SourceChoice,
  SourceError,
} from '../sources/source.js'
import type { MomentSuffix } from '../sources/source-spec.js'
import { formatLocalTime } from '../sources/time-spec.js'
import { parseAgeMs } from '../sources/time-syntax.js'
import {
  type BackupOwner,
  checkBackupOwner,
  describeEarlierCluster,
  type OwnerCheck,
  selectBackup,
} from './backup-identity.js'
import { describeMissingTime, formatPosition, historyNumberOf, lookUpTime } from './time-lookup.js'

export interface MomentSpec extends MomentSuffix {
  /** The location of the backup: a directory or an s3:// URL. */
  readonly path: string
  /** Set if the location comes from a context: the cluster that the backup should be of. */
  readonly owner?: BackupOwner
  /** Whether `revision` is one that the owner has compacted, rather than one of the backup. */
  readonly isOwnerRevision?: boolean
}

export interface MomentDeps extends StoreDeps {
  readonly clock: Clock
}

export interface ResolvedMoment {
  readonly store: Store
  readonly chain: Chain
  readonly history: History
  readonly moment: Moment
  /** The time that the user named, or that of the history's end if that is the moment. */
  readonly time: number | undefined
  /** Only the time that the user named. */
  readonly requestedTime?: number
  /** The same time, for comparisons with the times of files. It selects the snapshot. */
  readonly timeFor?: TimeForFile
  /** Sentences that say how an unclear or damaged moment was resolved. */
  readonly warnings: readonly string[]
  /** The warnings, and the revision and time of the moment if the user named neither. */
  readonly notices: readonly string[]
  readonly writeRefusal?: Source['writeRefusal']
}

/** The parts of a `ResolvedMoment` that say which files it is read from. */
export type MomentSelection = Pick<
  ResolvedMoment,
  'store' | 'chain' | 'history' | 'moment' | 'requestedTime' | 'timeFor'
>

export interface OpenMoment extends ResolvedMoment {
  readonly records: Records
}

/** Opens the records of a moment. Throws SourceError, SnapshotError or CorruptionError. */
export const openMoment = (deps: MomentDeps, spec: MomentSpec): Promise<OpenMoment> =>
  withMoment(deps, spec, async (resolved) => ({
    ...resolved,
    records: await openMomentRecords(resolved.store, resolved.moment),
  }))

/**
 * Resolves a moment and calls `read` with it. If `read` fails because a file is damaged, it is
 * called again with other files that lead to the same state, such as an older snapshot. Throws
 * SourceError if there are none. `check` is called before each `read`, and throws to refuse.
 */
export async function withMoment<Result>(
  deps: MomentDeps,
  spec: MomentSpec,
  read: (resolved: ResolvedMoment) => Promise<Result>,
  check?: (resolved: ResolvedMoment) => Promise<void>,
): Promise<Result> {
  const { path, owner } = spec
  const store = await openStore(path, deps)
  const { clock } = deps
  const unverified = await readChain(store, { keepsSamples: true })
  const ownerCheck = owner
    ? await checkBackupOwner({ store, ...selectBackup(unverified, spec) }, { path, owner })
    : { warnings: [] }
  const refusal = ownerCheck.refusal ?? refuseOtherHistory(ownerCheck, spec)
  const ownerRefusal = refusal && { writeRefusal: new SourceError(`nothing written: ${refusal}`) }
  const outcome = refusal === undefined ? '; reading from the backup anyway' : ''
  const doubts = ownerCheck.warnings.map((warning) => warning + outcome)
  for (let chain = unverified; ; ) {
    const { problems } = chain
    const selected = selectBackup(chain, spec)
    const damage = problems
      .filter((problem) => !unverified.problems.includes(problem))
      .map((problem) => `${problem}; using other files of the backup instead`)
    const warnings = [...doubts, ...selected.warnings, ...damage]
    const backup = { store, chain: selected.chain, clock, warnings }
    const resolved = { ...(await resolveMoment(backup, spec)), ...ownerRefusal }
    await check?.(resolved)
    try {
      return await read(resolved)
    } catch (error) {
      chain = await verifyFiles(store, chain, { names: filesOf(resolved.moment) })
      if (chain.problems.every((problem) => problems.includes(problem))) throw error
    }
  }
}

/** A restored cluster reuses revisions, so the backup may have other data at the same number. */
function refuseOtherHistory({ mismatch }: OwnerCheck, spec: MomentSpec): string | undefined {
  if (mismatch === undefined || !spec.isOwnerRevision) return undefined
  const problem = `revision ${spec.revision} is compacted, and the backup is of another history`
  return `${problem}; to use that history, pass --from ${spec.path}@${spec.revision}`
}

interface Backup {
  readonly store: Store
  readonly chain: Chain
  readonly clock: Clock
  /** Sentences about the backup as a whole, such as the damage that earlier reads have found. */
  readonly warnings: readonly string[]
}

async function resolveMoment(backup: Backup, spec: MomentSpec): Promise<ResolvedMoment> {
  const { store, chain, clock } = backup
  const { path } = spec
  const warnings = [...backup.warnings]
  if (spec.time !== undefined) {
    const query = { path, text: spec.time, role: 'source' } as const
    const result = await lookUpTime(backup, query)
    const { lookup, timeFor } = result
    const time = result.toShownTime(result.time)
    if (lookup.kind !== 'found') {
      const now = clock.wall()
      if (lookup.kind === 'tooLate' && time > now && parseAgeMs(spec.time) === undefined)
        throw new SourceError(
          `${spec.time} is in the future: the current time is ${formatLocalTime(now)}`,
        )
      throw new SourceError(describeMissingTime({ path, chain }, result))
    }
    const { revision } = lookup
    const history = requireHistory(chain, { path, history: historyNumberOf(chain, lookup) })
    const moment = requireMoment(chain, { path, history, revision, timeFor })
    warnings.push(...describeEarlierCluster(chain, { path, history }))
    const times = { time, requestedTime: time, timeFor }
    return { store, chain, history, moment, ...times, warnings, notices: warnings }
  }
  const history = requireHistory(chain, spec)
  const end = history.ranges.at(-1)
  const revision = spec.revision ?? requireEnd(chain, { path, history })
  const moment = requireMoment(chain, { path, history, revision })
  const time = revision === end?.to ? end.toTime : undefined
  if (spec.revision !== undefined && spec.history === undefined) {
    warnings.push(...describeOtherHistories(chain, { path, history, revision }))
  }
  const resolved = { store, chain, history, moment, time, warnings, notices: warnings }
  if (spec.revision !== undefined || time === undefined) return resolved
  const name = spec.history === undefined ? path : `${path}@h${history.number}`
  const state = `revision ${revision}, ${formatLocalTime(time)}`
  const notice = `reading the backup ${name} up to its end: ${state}`
  const wiped = (spec.history === undefined ? findWipedHistories(chain) : []).flatMap((one) =>
    toChoice({ path, history: one }, 'the data from before the cluster started empty'),
  )
  if (wiped.length === 0) return { ...resolved, notices: [...warnings, notice] }
  const names = wiped.map((choice) => choice.name).join(' or ')
  const advice = `to read the data from before that, use ${names}`
  const notices = [...warnings, `${notice}; ${wipeMessage}; ${advice}`]
  const choices = [...wiped, ...toChoice({ path, history }, 'only what was written since')]
  const writeRefusal = new AmbiguousSourceError(`nothing written: ${wipeMessage}`, path, choices)
  return { ...resolved, notices, writeRefusal }
}

/** Returns the name and the end of the last restorable state of a history, if it has one. */
function findLastState({ path, history }: HistoryRef) {
  const last = history.ranges.findLast(isRestorable)
  if (last === undefined) return undefined
  const revisionSuffix = last === history.ranges.at(-1) ? '' : `:${last.to}`
  const name = `${path}@h${history.number}${revisionSuffix}`
  return { name, revision: last.to, time: formatLocalTime(last.toTime) }
}

function toChoice(ref: HistoryRef, subject: string): SourceChoice[] {
  const last = findLastState(ref)
  if (last === undefined) return []
  return [{ name: last.name, description: `${subject} (revision ${last.revision}, ${last.time})` }]
}

/** Returns the time of a moment on the agent's clock, or undefined if none was recorded. */
export async function readMomentTime(resolved: ResolvedMoment): Promise<number | undefined> {
  const { store, history, moment, time } = resolved
  return time ?? timeOfRevision(store, history, moment.revision)
}

/** A history of the backup at `path`. */
interface HistoryRef extends Pick<Source, 'writeRefusal'> {
  readonly path: string
  readonly history: History
}

interface RevisionRef extends HistoryRef {
  readonly revision: number
}

function requireHistory({ histories, problems }: Chain, spec: MomentSpec): History {
  const { path, history: number } = spec
  const history = histories.findLast((one) => number === undefined || one.number === number)
  if (history !== undefined) return history
  if (histories.length > 0) {
    const names = histories.map((one) => `@h${one.number}`).join(', ')
    throw new SourceError(
      `${path} has no history @h${number}, only ${names} ` +
        '(a backup begins a new history when its cluster is restored)',
    )
  }
  const [problem] = problems
  throw new SourceError(problem ? `${path} cannot be read: ${problem}` : `${path} has no data yet`)
}

/** Returns the last revision of a history. An earlier one is never returned in its place. */
function requireEnd(chain: Chain, { path, history }: HistoryRef): number {
  const end = history.ranges.at(-1)
  if (isRestorable(end)) return end.to
  const problem = `the newest state of ${path} cannot be restored: ${end?.cause}`
  const last = chain.histories
    .slice(0, chain.histories.indexOf(history) + 1)
    .flatMap(({ id, ranges }) => ranges.filter(isRestorable).map((range) => ({ id, range })))
    .at(-1)
  if (last === undefined) throw new SourceError(problem)
  const name = formatPosition(chain, { history: last.id, revision: last.range.to })
  const time = formatLocalTime(last.range.toTime)
  throw new SourceError(`${problem}; the last restorable state is ${path}${name} (${time})`)
}

function requireMoment(chain: Chain, ref: RevisionRef & { timeFor?: TimeForFile }): Moment {
  const { history, revision, timeFor } = ref
  const moment = momentAt(chain, { history: history.id, revision, timeFor })
  if (moment !== undefined) return moment
  const others = otherHistoriesWith(chain, ref)
  if (others.length === 0) throw new SourceError(explainMissingRevision(chain, ref))
  const problem = `${ref.path} has revision ${revision} only from before ${describeBreak(history)}`
  throw new SourceError(`${problem}; to read it, use ${others.join(' or ')}`)
}

function explainMissingRevision(chain: Chain, { path, history, revision }: RevisionRef): string {
  const { id, ranges } = history
  const range = ranges.findLast(({ from }) => from <= revision)
  if (range === undefined) return compactedRevisionMessage(path, revision, ranges[0]?.from)
  if (range.to !== undefined && range.to < revision) {
    return futureRevisionMessage(path, revision, range.to)
  }
  const restorable = ranges.filter(isRestorable)
  const nearest = [
    restorable.findLast(({ to }) => to < revision)?.to,
    restorable.find(({ from }) => from > revision)?.from,
  ].flatMap((one) =>
    one === undefined ? [] : path + formatPosition(chain, { history: id, revision: one }),
  )
  const problem = `${path} does not have revision ${revision}: ${range.cause}`
  const subject = nearest.length === 1 ? 'restorable state is' : 'restorable states are'
  return nearest.length === 0
    ? problem
    : `${problem}; the nearest ${subject} ${nearest.join(' and ')}`
}

/** Returns the names of the revision in the earlier histories that can restore it. */
function otherHistoriesWith(chain: Chain, { path, history, revision }: RevisionRef): string[] {
  const contains = (range: BackupRange): boolean =>
    isRestorable(range) && range.from <= revision && revision <= range.to
  return chain.histories
    .filter(({ number, ranges }) => number < history.number && ranges.some(contains))
    .map(({ number }) => `${path}@h${number}:${revision}`)
}

function describeOtherHistories(chain: Chain, ref: RevisionRef): string[] {
  const names = otherHistoriesWith(chain, ref)
  if (names.length === 0) return []
  return [
    `reading revision ${ref.revision} from after ${describeBreak(ref.history)}; ` +
      `to read revision ${ref.revision} from before that, use ${names.join(' or ')}`,
  ]
}

/** Returns a sentence that names the history before this one, if there is any. */
export function describeEarlierHistory(
  { histories }: Chain,
  { path, history, writeRefusal }: HistoryRef,
): string[] {
  // The notice of such a moment has already named the earlier histories.
  if (writeRefusal instanceof AmbiguousSourceError) return []
  const earlier = histories.findLast(
    ({ number, ranges }) => number < history.number && ranges.some(isRestorable),
  )
  const last = earlier && findLastState({ path, history: earlier })
  if (last === undefined) return []
  return [
    `reading only the data from after ${describeBreak(history)}; ` +
      `to read the data from before that (up to ${last.time}), use ${last.name}`,
  ]
}

/** Returns sentences that name the changes before `revision` that a key's history leaves out. */
export function describeMissingChanges(chain: Chain, ref: RevisionRef): string[] {
  const { path, history, revision } = ref
  const gaps = findMissingChanges(history.coverages, revision).map((missing) => {
    const { cause = 'compacted' } = history.ranges.find(({ from }) => from === missing.from) ?? {}
    return `${path} has a gap: the changes of ${formatRevisions(missing)} are missing (${cause})`
  })
  return [...describeEarlierHistory(chain, ref), ...gaps]
}
