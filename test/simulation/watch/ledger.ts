// A `Ledger` records what one consumer has reported, over all of its runs, and checks that against
// the true history, in both directions:
//
// - The consumer has every event once and in order, or has been told that it may have missed some.
//   `exceptions.ts` has the restores that it may miss.
// - That includes the deletion of every key that it has listed, even in a listing that was stopped.
// - After --initial, a consumer that has caught up has the cluster's keys, despite any message.
// - No restore or compaction is reported that did not happen.
import { WatchCreateRequest_FilterType } from '../../../src/protocol/etcd/gen/rpc.js'
import { keyAfter } from '../../../src/protocol/etcd/key-order.js'
import type { KeyRange } from '../../../src/protocol/etcd/key-range.js'
import type { ModelCluster } from '../etcd-model/cluster.js'
import {
  areSame,
  describeEvent,
  type History,
  isPut,
  type ModelEvent,
} from '../etcd-model/history.js'
import type { Traffic } from '../etcd-model/watch-stream.js'
import { findException, type Resumption } from './exceptions.js'

export interface LedgerDeps {
  readonly cluster: ModelCluster
  log(line: string): void
  fail(problem: string): void
  count(outcome: string): void
}

/** A key or event as a consumer has reported it. `make-mirror` reports no revisions. */
export interface Report {
  readonly key: string
  readonly value: string | undefined
  readonly revision?: number | undefined
}

interface Start {
  readonly history: History
  readonly revision: number
  readonly hasListed: boolean
  /** Whether the consumer requests the events of `revision` until it has received them. */
  readonly isSampled?: boolean
}

export class Ledger implements Traffic {
  /** Set once nothing more is expected of the consumer. */
  isClosed = false
  hasWatched = false
  readonly #deps: LedgerDeps
  readonly #range: KeyRange
  readonly #only: 'put' | 'delete' | undefined
  /** The consumer's last listing, or else the revision after which its first watch began. */
  #start: Start | undefined
  /** Where the consumer has first continued in another history than that of `#start`. */
  #resumption: Omit<Resumption, 'wasKilledBeforeSaving' | 'hasOnlyPosition'> | undefined
  /** The last event that the consumer has reported since `#start`. */
  #last: { history: History; event: ModelEvent } | undefined
  /** The last put of each key that the consumer has reported. */
  readonly #puts = new Map<string, ModelEvent>()
  /** The keys that the consumer has listed since its last loss, and not reported as deleted. */
  readonly #listedKeys = new Set<string>()
  /** The value of each key, as a consumer has it that applies all reports and reads no messages. */
  readonly #values = new Map<string, string | undefined>()
  /** The keys of the current listing: those that were sent, and those that were reported. */
  #listing: { sent: ModelEvent[]; reported: string[] } = { sent: [], reported: [] }
  readonly #sent: { history: History; event: ModelEvent }[] = []
  /** The revisions at which the consumer may renew a listing that ended in its first batch. */
  readonly #keysOnlyReads: { history: History; revision: number }[] = []
  /** The events that the consumer may report again, because it was killed before it saved them. */
  #unsaved: ModelEvent[] = []
  #wasKilled = false
  /** Whether the last watch was for the deletions that precede a renewed listing. */
  #isRenewing = false
  /** The revision of the last listing, or the one after which the last watch began. */
  #requestedRevision = 0
  #hasOnlyPosition = false
  /** Whether it was told of a restore only as a compaction, and may list only the newer keys. */
  #mayLackOldValues = false
  readonly #firstHistory: History

  constructor(deps: LedgerDeps, range: KeyRange, only?: 'put' | 'delete') {
    this.#deps = deps
    this.#range = range
    this.#only = only
    this.#firstHistory = deps.cluster.history
  }

  /** Records that the consumer knows the keys at this revision, and nothing else so far. */
  startAt(start: Start): void {
    this.#start = start
    this.#resumption = undefined
    this.#last = undefined
    this.#listing = { sent: [], reported: [] }
  }

  onListing({ history, revision, puts }: Parameters<Traffic['onListing']>[0]): void {
    this.#requestedRevision = revision
    const start = this.#start
    const lastKey = this.#listing.reported.at(-1) ?? this.#listing.sent.at(-1)?.key
    const isNew = !start || revision !== start.revision || puts.some(({ key }) => key <= lastKey)
    const isRepeated = this.#wasKilled && revision === start?.revision
    // The process has missed a restore, and reads the unsaved keys again in another history.
    if (isRepeated && history !== start.history) {
      this.#listedKeys.clear()
      this.#resume(history, revision, this.#range)
    }
    // A consumer that lists again without a message keeps its keys, even those of a lost history.
    const keepsKeys = isNew && start !== undefined && (this.#values.size > 0 || start.hasListed)
    if (keepsKeys && history !== start.history) this.#resume(history, start.revision, this.#range)
    const resumption = this.#resumption
    if (isNew && !(this.#listing.reported.length > 0 && revision === start?.revision))
      this.startAt({ history, revision, hasListed: true })
    else if (history !== start?.history && lastKey !== undefined)
      this.#resume(history, revision, { ...this.#range, range_end: keyAfter(Buffer.from(lastKey)) })
    // The keys that it had saved are still those of the lost history.
    if (isRepeated || keepsKeys) this.#resumption = resumption
    this.#listing.sent.push(...puts)
  }

  onKeysOnly(read: Parameters<Traffic['onKeysOnly']>[0]): void {
    this.#keysOnlyReads.push(read)
  }

  onWatch({ history, range, afterRevision }: Parameters<Traffic['onWatch']>[0]): void {
    if (range.filters.includes(WatchCreateRequest_FilterType.NOPUT) && this.#only !== 'delete') {
      this.#isRenewing = true
      return
    }
    if (!range.range_end.equals(this.#range.range_end)) return
    this.#isRenewing = false
    this.hasWatched = true
    this.#requestedRevision = afterRevision
    this.#recordEmptyRenewal(afterRevision)
    if (this.#start === undefined)
      this.startAt({ history, revision: afterRevision, hasListed: false })
    else if (history !== this.#start.history) this.#resume(history, afterRevision, this.#range)
  }

  /** Only the start of the watch shows that the listing of a single key was renewed without it. */
  #recordEmptyRenewal(revision: number): void {
    const read = this.#keysOnlyReads.find((it) => it.revision === revision)
    if (!read || !this.#start || revision <= this.#start.revision) return
    // After an event, only a compaction allows a new listing.
    if (this.#last && read.history.compactRevision <= this.#last.event.revision) return
    if (this.#range.range_end.length > 0) return
    if (read.history.keysAt(this.#range, revision).length === 0)
      this.startAt({ ...read, hasListed: true })
  }

  #resume(restored: History, revision: number, range: KeyRange): void {
    const { history: lost, revision: startRevision, hasListed, isSampled } = this.#start
    this.#resumption ??= {
      lost,
      restored,
      range,
      hasListed,
      only: this.#only,
      startRevision: isSampled && revision >= startRevision ? startRevision - 1 : startRevision,
      revision: Math.max(revision, this.#last?.event.revision ?? startRevision),
    }
  }

  onEvents(history: History, events: readonly ModelEvent[]): void {
    this.#sent.push(...events.map((event) => ({ history, event })))
  }

  /** Records a new process, which may continue at an earlier revision than the last one had. */
  recordProcess(): void {
    this.#requestedRevision = 0
  }

  /** Records that the consumer was killed, perhaps before it had saved its last response. */
  recordKill(): void {
    const { history } = this.#deps.cluster
    this.#wasKilled = true
    // The state file may still be that of the lost history.
    if (this.#start && !this.#last && history !== this.#firstHistory)
      this.#resume(history, this.#start.revision, this.#range)
    this.#listing.reported = []
  }

  /** Records that the consumer resumes from a position, and has forgotten all else. */
  recordStoredPosition(): void {
    this.#hasOnlyPosition = true
  }

  reportListed(reports: readonly Report[]): void {
    for (const report of reports) {
      if (this.#range.range_end.length === 0) this.#recordReadOfSingleKey(report)
      this.#deps.log(`listed ${report.key}=${report.value}`)
      const { reported, sent } = this.#listing
      const put = sent.find((it) => matches(it, report))
      if (put === undefined)
        this.#fail(`it listed ${report.key}=${report.value}, which was not read`)
      else this.#puts.set(put.key, put)
      if (report.key <= reported.at(-1)) this.#fail(`it listed ${report.key} twice or out of order`)
      reported.push(report.key)
      this.#listedKeys.add(report.key)
      this.#values.set(report.key, report.value)
    }
  }

  /**
   * The model does not record the read of a single key at a given revision, which looks like a
   * check for a restore. A process makes it to repeat or to renew a listing that was not saved.
   */
  #recordReadOfSingleKey(report: Report): void {
    const withPuts = ({ history, revision }: { history: History; revision: number }) => ({
      history,
      revision,
      puts: history.keysAt(this.#range, revision),
    })
    const isReported = (put: ModelEvent): boolean => matches(put, report)
    const { history } = this.#deps.cluster
    if (this.#wasKilled && this.#start && history !== this.#start.history)
      this.onListing(withPuts({ history, revision: this.#start.revision }))
    if (this.#listing.sent.some(isReported)) return
    const renewed = this.#keysOnlyReads.map(withPuts).find(({ puts }) => puts.some(isReported))
    if (renewed) this.onListing(renewed)
  }

  reportEvents(reports: readonly Report[]): void {
    const repeatable = this.#wasKilled ? this.#unsaved : []
    this.#unsaved = [...repeatable]
    for (const report of reports) {
      if (report.value === undefined) this.#values.delete(report.key)
      else this.#values.set(report.key, report.value)
      if (repeatable.some((event) => matches(event, report))) continue
      const next = this.#findSent(report)
      if (next === undefined) {
        this.#fail(`it reported ${report.key}, which was not sent`)
        return
      }
      this.#deps.log(`event ${describeEvent(next.event)}`)
      if (this.#isRenewing) {
        this.#listedKeys.delete(report.key)
        this.#puts.delete(report.key)
        continue
      }
      this.#checkNothingBefore(next.history, next.event)
      if (isPut(next.event)) this.#puts.set(report.key, next.event)
      else this.#listedKeys.delete(report.key)
      this.#last = next
      this.#unsaved.push(next.event)
      this.#wasKilled = false
      if (isPut(next.event)) this.#hasOnlyPosition = false
    }
  }

  /** Returns the event that a report stands for. A transaction may delete a key twice. */
  #findSent(report: Report) {
    const last = this.#last
    const candidates = this.#sent.filter(({ event }) => matches(event, report))
    const isLater = ({ history, event }: (typeof candidates)[number]): boolean =>
      last === undefined
        ? event.revision > (this.#start?.revision ?? 0) || history !== this.#start?.history
        : history.events.indexOf(event) > history.events.indexOf(last.event)
    const later = candidates.filter(isLater)
    const isExact = report.revision !== undefined
    return (isExact ? later.at(-1) : later[0]) ?? candidates.at(-1)
  }

  /** Records a message that says that events may be missing. */
  reportLoss(cause: 'restore' | 'compaction'): void {
    const { history } = this.#deps.cluster
    this.#deps.log(`told of a ${cause}`)
    this.#deps.count(`${cause}s reported`)
    const wasRestored = history !== this.#firstHistory
    if (!wasRestored && (cause === 'restore' || history.compactRevision <= this.#requestedRevision))
      this.#fail(`it reported a ${cause} that did not happen`)
    if (wasRestored) this.#mayLackOldValues = cause === 'compaction'
    this.#start = undefined
    this.#listing = { sent: [], reported: [] }
    this.#listedKeys.clear()
  }

  /** Checks, once the cluster is quiet, that the consumer has reported all events. */
  checkComplete(): void {
    const { history } = this.#deps.cluster
    this.#checkNothingBefore(history, undefined)
    const existing = history.keysAt(this.#range, history.revision).map(({ key }) => key)
    const deleted = [...this.#listedKeys].find((key) => !existing.includes(key))
    if (deleted !== undefined && this.#only !== 'put')
      this.reportMismatch(`it listed ${deleted}, but never reported its deletion`)
  }

  /** Checks, once the cluster is quiet, that the consumer has exactly the cluster's keys. */
  checkKeys(): void {
    const { history } = this.#deps.cluster
    const format = (pairs: [string, string | undefined][]) =>
      pairs.map((pair) => pair.join('=')).sort()
    const puts = history.keysAt(this.#range, history.revision)
    const expected = format(puts.map(({ key, value }) => [key, value]))
    const actual = format([...this.#values])
    if (`${actual}` !== `${expected}`) this.reportMismatch(`it has ${actual}, and not ${expected}`)
    if (!this.isClosed) this.#deps.count('copies compared')
  }

  /** Fails unless the consumer may have missed the restore. In both cases, its checks end. */
  reportMismatch(problem: string): void {
    const resumption = this.#resumption
    const restarts = {
      wasKilledBeforeSaving: this.#wasKilled,
      hasOnlyPosition: this.#hasOnlyPosition,
    }
    const exception = resumption && findException({ ...resumption, ...restarts })
    if (exception === undefined)
      this.#fail(resumption ? `it missed a restore: ${problem}` : problem)
    else if (!this.isClosed) this.#deps.count(exception)
    this.isClosed = true
  }

  /** Checks that the consumer knows exactly what precedes `next` in `history`. */
  #checkNothingBefore(history: History, next: ModelEvent | undefined): void {
    const [start, last] = [this.#start, this.#last]
    if (start === undefined) {
      this.#fail('it neither follows the keys nor has ended')
      return
    }
    if (last === undefined && start.hasListed) this.#checkListing(start, history)
    const all = history.between(this.#range, start.revision, history.revision)
    const visible = all.filter((it) => this.#only !== (isPut(it) ? 'delete' : 'put'))
    const lastIndex = last === undefined ? -1 : visible.indexOf(last.event)
    const expected = visible[lastIndex + 1]
    if (last !== undefined && lastIndex < 0)
      this.reportMismatch(`it keeps ${describeEvent(last.event)}, which the cluster has lost`)
    else if (expected !== next) {
      const [a, b] = [expected, next].map((event) => (event ? describeEvent(event) : 'nothing'))
      this.reportMismatch(`the next event is ${a}, but it reported ${b}`)
    }
  }

  #checkListing({ revision }: Start, history: History): void {
    const keys = history.keysAt(this.#range, revision)
    const isKnown = (put: ModelEvent) => this.#mayLackOldValues || this.#puts.get(put.key) === put
    const { reported } = this.#listing
    const listed = reported.map((key) => this.#puts.get(key))
    const existing = keys.filter(({ key }) => reported.includes(key))
    if (!keys.every(isKnown) || !areSame(listed, existing))
      this.reportMismatch(`its listing differs from ${keys.map(describeEvent).join(' ')}`)
  }

  #fail(problem: string): void {
    if (!this.isClosed) this.#deps.fail(problem)
    this.isClosed = true
  }
}

const matches = (event: ModelEvent, { key, value, revision = event.revision }: Report): boolean =>
  event.key === key && event.value === value && event.revision === revision
