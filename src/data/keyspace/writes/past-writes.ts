// This module counts the writes in a past period from the changes in a continuous backup. A period
// that reaches beyond what the backup knows is shortened, so that the rates stay correct.
import type { Clock } from '../../../platform/time/clock.js'
import { estimateSteadyTime, hasInexactPause } from '../../backup/chain/elapsed-time.js'
import { type History, segmentsOf } from '../../backup/chain/ranges.js'
import { type TimedPosition, timeOfRevision } from '../../backup/read/timeline.js'
import {
  type MomentDeps,
  type MomentSpec,
  type ResolvedMoment,
  readMomentTime,
  withMoment,
} from '../backups/backup-moment.js'
import { describeMissingTime, historyNumberOf, lookUpTime } from '../backups/time-lookup.js'
import { readBackupHistory } from '../deleted/backup-history.js'
import { directoryRanges } from '../key-directory.js'
import { futureRevisionMessage, SourceError } from '../sources/source.js'
import type { MomentSuffix } from '../sources/source-spec.js'
import { formatLocalTime } from '../sources/time-spec.js'
import { parseAgeMs } from '../sources/time-syntax.js'
import { WriteCounter, type WriteGrouping } from './write-counter.js'
import type { WriteTally } from './write-tally.js'

export interface PastWritesQuery extends WriteGrouping {
  /** The first revision or time. The default is the beginning of the backup. */
  readonly since: MomentSuffix | undefined
  /** The last revision or time. The default is the moment that the backup was opened at. */
  readonly until: MomentSuffix | undefined
}

export interface PastWrites {
  readonly tally: WriteTally
  /** The end of the period that was counted, in milliseconds since the Unix epoch. */
  readonly toTime: number
  /** The length of the period, corrected for jumps of the clock. */
  readonly durationMs: number
  /** Sentences that say where the result differs from what was requested. */
  readonly notices: readonly string[]
}

interface Backup extends ResolvedMoment {
  readonly path: string
  readonly clock: Clock
}

/** One end of the period. Its revision is the one that the cluster had at its time. */
interface Bound extends TimedPosition {
  /** For a relative time, `time` on the clock of the backup's end. */
  readonly steadyTime?: number
  readonly notice?: string
}

/** Throws SourceError if the backup has nothing of the period. */
export const countPastWrites = (
  deps: MomentDeps,
  spec: MomentSpec,
  query: PastWritesQuery,
): Promise<PastWrites> =>
  withMoment(deps, spec, (resolved) =>
    countInBackup({ ...resolved, path: spec.path, clock: deps.clock }, query),
  )

async function countInBackup(opened: Backup, query: PastWritesQuery): Promise<PastWrites> {
  const end = await findEnd(opened, query.until)
  const history = opened.chain.histories.find(({ id }) => id === end.history) ?? opened.history
  const backup = { ...opened, history }
  const start = await findStart(backup, query.since)
  const notices = [...opened.warnings, ...[start, end].flatMap(({ notice }) => notice ?? [])]
  const segments = segmentsOf(opened.chain.runs)
  const steadyTimeOf = (bound: Bound): number =>
    bound.steadyTime ?? estimateSteadyTime(segments, bound)
  const period = { from: steadyTimeOf(start), to: steadyTimeOf(end) }
  const durationMs = period.to - period.from
  if (durationMs <= 0 || start.revision > end.revision) {
    const [from, to] = [start, end].map(({ time }) => formatLocalTime(time))
    const reason = notices.at(-1) ?? `it would begin at ${from} and end at ${to}`
    throw new SourceError(`the period is empty: ${reason}`)
  }
  if (hasInexactPause(segments, period)) {
    const cause = "the backup agent's clock was set or its machine was suspended"
    notices.push(`the length of the period is not known, because ${cause}; rates may be too high`)
  }
  const counter = new WriteCounter(query)
  const { spans } = readBackupHistory(backup, { revision: end.revision, clock: backup.clock })
  let countedRevision = start.revision
  const skipTo = async (revision: number): Promise<void> => {
    if (revision <= countedRevision) return
    const revisions = `revisions ${countedRevision + 1} to ${revision}`
    const when = await describeGapTime(backup, countedRevision, revision + 1)
    notices.push(
      `the backup lacks the changes of ${revisions}${when}, so the rates shown are underestimates`,
    )
    countedRevision = revision
  }
  for (const span of spans.filter(({ to }) => to > start.revision)) {
    await skipTo(span.after)
    const part = { after: countedRevision, to: span.to }
    for (const range of part.after < part.to ? directoryRanges(query.directory) : []) {
      for await (const changes of span.changes(range, part, () => true)) {
        for (const change of changes) counter.add(change)
      }
    }
    countedRevision = span.to
  }
  await skipTo(end.revision)
  return { tally: counter.take(), toTime: end.time, durationMs, notices }
}

/** Describes when a gap was, as far as the revisions on both sides of it have times. */
async function describeGapTime(backup: Backup, before: number, after: number): Promise<string> {
  const [from, to] = await Promise.all(
    [before, after].map(async (revision) => {
      const time = await timeOfRevision(backup.store, backup.history, revision)
      return time === undefined ? undefined : formatLocalTime(time)
    }),
  )
  const bounds = [from && `after ${from}`, to && `before ${to}`].filter((it) => it !== undefined)
  return bounds.length === 0 ? '' : ` (${bounds.join(' and ')})`
}

async function findEnd(backup: Backup, until: MomentSuffix | undefined): Promise<Bound> {
  if (until?.time !== undefined) return findTime(backup, until.time, 'until')
  const { history, moment } = backup
  if (until?.revision !== undefined) {
    return { history: history.id, revision: until.revision, time: await timeOf(backup, until) }
  }
  const time = (await readMomentTime(backup)) ?? (await timeOf(backup, moment))
  return { history: history.id, revision: moment.revision, time }
}

async function findStart(backup: Backup, since: MomentSuffix | undefined): Promise<Bound> {
  const beginning = beginningOf(backup.history)
  if (since?.time !== undefined) {
    const start = await findTime(backup, since.time, 'since')
    const isEarlier = historyNumberOf(backup.chain, start) < backup.history.number
    return isEarlier ? withRestoreNotice(beginning) : start
  }
  if (since === undefined && backup.chain.histories[0]?.id !== beginning.history) {
    return withRestoreNotice(beginning)
  }
  if (since?.revision === undefined || since.revision === beginning.revision + 1) return beginning
  if (since.revision <= beginning.revision) {
    const notice = `${backup.path} has only the changes after revision ${beginning.revision}`
    return { ...beginning, notice }
  }
  return { ...beginning, revision: since.revision - 1, time: await timeOf(backup, since) }
}

/** Returns the start of a period that was to begin in an earlier history. */
function withRestoreNotice(beginning: Bound): Bound {
  const time = formatLocalTime(beginning.time)
  const counted =
    `only the writes since ${time} are counted ` +
    '(to count the writes before the restore, pass an earlier time to --until)'
  return { ...beginning, notice: `the cluster was restored or replaced; ${counted}` }
}

function beginningOf({ id, runs, ranges }: History): Bound {
  const [first] = segmentsOf(runs)
  const time = first?.time ?? ranges[0]?.fromTime ?? 0
  return { history: id, revision: first?.header.after ?? ranges[0]?.from ?? 0, time }
}

async function timeOf(backup: Backup, { revision = 0 }: MomentSuffix): Promise<number> {
  const { path, store, history } = backup
  if (revision > history.highestRevision) {
    throw new SourceError(futureRevisionMessage(path, revision, history.highestRevision))
  }
  const time = await timeOfRevision(store, history, revision)
  if (time !== undefined) return time
  throw new SourceError(
    `${path} has no timestamp for revision ${revision}, so rates cannot be computed`,
  )
}

/** If the revision at a time is not known, returns the nearest known one inside the period. */
async function findTime(backup: Backup, text: string, role: 'since' | 'until'): Promise<Bound> {
  const { path, chain, history } = backup
  const result = await lookUpTime(backup, { path, text, role, history })
  const { lookup, time } = result
  const toBound = (position: TimedPosition): Bound =>
    parseAgeMs(text) === undefined
      ? position
      : { ...position, time: result.toShownTime(position.time), steadyTime: position.time }
  if (lookup.kind === 'found') return toBound({ ...lookup, time })
  const notice = describeMissingTime(backup, result)
  if (lookup.kind === 'unknown') {
    return { ...toBound(role === 'since' ? lookup.after : lookup.before), notice }
  }
  if (lookup.kind === 'tooLate' && role === 'until') return { ...toBound(lookup.last), notice }
  if (lookup.kind === 'tooEarly' && role === 'since') {
    return { ...beginningOf(chain.histories[0] ?? backup.history), notice }
  }
  throw new SourceError(notice)
}
