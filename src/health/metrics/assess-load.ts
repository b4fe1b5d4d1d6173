// This module finds load that changes no key, and that a table of writes therefore cannot show:
// too many calls of one kind, large reads, and events that go to many watchers. It does no I/O.
import type { Observation, Symptom } from '../../connection/diagnosis/diagnosis.js'
import { countCalls, readMethods } from './call-counts.js'
import type { MemberCounts } from './member-metrics.js'
import type { MemberPeriod } from './member-period.js'

interface CallLimit {
  readonly symptom: Symptom
  /** The limit for all members together. */
  readonly perSecond: number
}

const wholeDatabaseLimit: CallLimit = { symptom: 'manyMaintenanceCalls', perSecond: 0.5 }
const readLimit: CallLimit = { symptom: 'manyReads', perSecond: 10_000 }

/** The more a call costs the members, the lower its limit is. */
const callLimits: ReadonlyMap<string, CallLimit> = new Map([
  // bcrypt takes 50 to 100 ms of processor time for each login.
  ['Authenticate', { symptom: 'manyLogins', perSecond: 3 }],
  // A lease takes an entry in the log when it is granted, and another one when it ends.
  ['LeaseGrant', { symptom: 'manyLeaseGrants', perSecond: 50 }],
  ['LeaseKeepAlive', { symptom: 'manyKeepAlives', perSecond: 2000 }],
  ['Watch', { symptom: 'manyWatchRequests', perSecond: 200 }],
  ['Range', readLimit],
  ['RangeStream', readLimit],
  ['Compact', { symptom: 'manyMaintenanceCalls', perSecond: 5 }],
  ['Defragment', wholeDatabaseLimit],
  ['Hash', wholeDatabaseLimit],
  ['HashKV', wholeDatabaseLimit],
  ['Snapshot', wholeDatabaseLimit],
])

const otherCallLimit: CallLimit = { symptom: 'manyCalls', perSecond: 200 }

const writeMethods = ['Put', 'DeleteRange', 'Txn']

/** The writes of these calls are assessed by their keys, and not by their number. */
const keyChangingMethods = [...writeMethods, 'Lock', 'Unlock', 'Campaign', 'Proclaim', 'Resign']

const ineffectiveWritesPerSecondMax = 1000

/** A few clients that start together, or a script that visits each member, make fewer calls. */
const callCountMin = 10

/** A shorter period gives no usable rate. */
export const loadPeriodMsMin = 900

/** Returns the kinds of load that are above their limits. */
export function assessLoad(allPeriods: readonly MemberPeriod[]): Observation[] {
  const periods = allPeriods.filter(({ measuredMs }) => measuredMs >= loadPeriodMsMin)
  return [
    ...callRates(periods)
      .filter((rate) => !isAddingWatchers(rate, periods))
      .flatMap(assessCallRate),
    ...assessIneffectiveWrites(periods),
    ...periods.flatMap((period) => assessSentBytes(period, periods)),
  ]
}

/**
 * Returns whether a moment that is too short for `assessLoad` suggests measuring for longer. A
 * moment can miss rare but expensive calls, so their average since the member's start counts too.
 */
export function looksLoaded(period: MemberPeriod, uptimeMs: number): boolean {
  const sinceStart = { ...period, counts: period.sample?.metrics.counts, measuredMs: uptimeMs }
  const { calls, sentBytes = 0 } = period.counts ?? {}
  return (
    assessLoad([sinceStart]).length > 0 ||
    sentBytes >= largeRead.bytes ||
    countCalls(calls, ['Authenticate']) > 0 ||
    countCalls(calls, ['LeaseGrant']) > 1 ||
    callRates([period]).some((rate) => assessCallRate(rate).length > 0)
  )
}

export interface CallRate {
  readonly method: string
  readonly count: number
  /** The sum of the rates of all members. */
  readonly perSecond: number
  /** The member that serves the most of these calls. */
  readonly busiest: { readonly name: string; readonly perSecond: number }
}

/** Returns the methods that were called, the most frequent first. */
export function callRates(periods: readonly MemberPeriod[]): CallRate[] {
  const rates = new Map<string, CallRate>()
  for (const period of periods) {
    for (const [method, count] of period.counts?.calls ?? []) {
      const member = { name: period.name, perSecond: rateOf(count, period) }
      const sum = rates.get(method) ?? { count: 0, perSecond: 0, busiest: member }
      rates.set(method, {
        method,
        count: sum.count + count,
        perSecond: sum.perSecond + member.perSecond,
        busiest: member.perSecond > sum.busiest.perSecond ? member : sum.busiest,
      })
    }
  }
  return [...rates.values()].sort(
    (a, b) => b.perSecond - a.perSecond || (a.method < b.method ? -1 : 1),
  )
}

/** Watches that stay open are not churn. `assessLeaks` decides whether they are too many. */
const isAddingWatchers = ({ method, count }: CallRate, periods: readonly MemberPeriod[]): boolean =>
  method === 'Watch' && 2 * sum(periods.map(({ trends }) => trends.watchers.change)) >= count

function assessCallRate({ method, count, perSecond, busiest }: CallRate): Observation[] {
  if (keyChangingMethods.includes(method)) return []
  const limit = callLimits.get(method) ?? otherCallLimit
  if (count < callCountMin || perSecond <= limit.perSecond) return []
  const facts = {
    method,
    rate: formatFigure(perSecond),
    limit: formatFigure(limit.perSecond),
    member: busiest.name,
  }
  return [{ symptom: limit.symptom, facts }]
}

/** A call that changes a key creates exactly one revision, so the other calls changed nothing. */
function assessIneffectiveWrites(periods: readonly MemberPeriod[]): Observation[] {
  if (periods.some(({ counts }) => counts?.revisions === undefined)) return []
  const calls = sum(ratesOf(periods, ({ calls }) => countCalls(calls, writeMethods)))
  const ineffective = calls - Math.max(0, ...ratesOf(periods, ({ revisions }) => revisions))
  if (ineffective <= ineffectiveWritesPerSecondMax || ineffective < calls / 2) return []
  const facts = {
    rate: formatFigure(ineffective),
    limit: formatFigure(ineffectiveWritesPerSecondMax),
  }
  return [{ symptom: 'ineffectiveWrites', facts }]
}

const sentBytesPerSecondMax = 10_000_000

/** A lower limit applies to responses of this average size, because each one holds up others. */
const largeRead = { bytes: 500_000, bytesPerSecondMax: 2_000_000, countMin: 3 }

/** Fewer watchers of each key are the normal use of watches, however much is written. */
const eventsPerWriteMax = 10

/**
 * etcd counts the sent bytes of all methods together. The share of the watch events is estimated
 * from their number and the average size of a write, and the rest is attributed to reads.
 */
function assessSentBytes(period: MemberPeriod, periods: readonly MemberPeriod[]): Observation[] {
  const { name: member, counts } = period
  const { calls, sentBytes = 0, watchEvents = 0, writes = 0 } = counts ?? {}
  // A snapshot is sent in chunks whose size is not reported.
  if ((counts?.snapshotChunks ?? 0) > 0) return []
  const receivedRate = sum(ratesOf(periods, ({ receivedBytes }) => receivedBytes))
  const writeBytes = writes === 0 ? 0 : receivedRate / rateOf(writes, period)
  // An event may contain the previous value too.
  const eventBytes = Math.min(sentBytes, 2 * watchEvents * (writeBytes + eventOverheadBytes))
  const readBytes = sentBytes - eventBytes
  const observations: Observation[] = []
  const reads = countCalls(calls, readMethods) + readTransactions(period)
  const limit =
    readBytes / reads >= largeRead.bytes ? largeRead.bytesPerSecondMax : sentBytesPerSecondMax
  if (reads >= largeRead.countMin && rateOf(readBytes, period) > limit) {
    const facts = {
      member,
      mb: formatFigure(rateOf(readBytes, period) / 1e6),
      rate: formatFigure(rateOf(reads, period)),
      kb: formatFigure(readBytes / reads / 1000),
    }
    observations.push({ symptom: 'largeReads', facts })
  }
  const isFanOut = writes > 0 && watchEvents > eventsPerWriteMax * writes
  if (isFanOut && rateOf(eventBytes, period) > sentBytesPerSecondMax) {
    const mb = formatFigure(rateOf(eventBytes, period) / 1e6)
    const facts = { member, mb, count: formatFigure(watchEvents / writes) }
    observations.push({ symptom: 'watchFanOut', facts })
  }
  return observations
}

/** The header of a watch response and the revisions of an event take about this much. */
const eventOverheadBytes = 50

/** Returns how many of a member's transactions were certainly reads, which bypass the log. */
const readTransactions = ({ counts }: MemberPeriod): number =>
  Math.max(0, countCalls(counts?.calls, ['Txn']) - (counts?.entries ?? 0))

const rateOf = (count: number, { measuredMs }: MemberPeriod): number =>
  measuredMs > 0 ? (1000 * count) / measuredMs : 0

const ratesOf = (
  periods: readonly MemberPeriod[],
  countOf: (counts: MemberCounts) => number | undefined,
): number[] =>
  periods.map((period) => rateOf((period.counts && countOf(period.counts)) ?? 0, period))

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

export const formatFigure = (value: number): string =>
  value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 })
