// `SourceFeed` delivers the changes of the source prefix in whole revisions. It buffers them while
// a transaction is in flight, so that the next transaction can merge them.
//
// etcd sends a lagging watch 1,000 revisions every 100 ms. A backlog is therefore read by several
// watches (lanes) that start at different revisions. The responses of a lane wait until the feed
// has reached its start, and from then on it replaces the earlier lanes.
//
// While only other keys change, the feed advances by progress notifications. Old versions of etcd
// and its gRPC proxy send no reliable ones, so reads then show that the prefix is unchanged.
import type { Watch } from '../../../connection/connection.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { pause } from '../../../platform/time/pause.js'
import { Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { isUnchanged } from '../comparison.js'
import { InterruptedError, isMirroredKey, skipsLeasedKey } from '../mirror.js'
import type { RevisionChanges } from './batch-writer.js'
import type { SessionScope } from './session-scope.js'
import type { SourceMonitor } from './source-monitor.js'

/** The feed stops reading while its buffer is larger than this. */
const maxBufferedBytes = 4 * 1024 * 1024
/** The approximate memory of a buffered change, without its key and value. */
const changeOverheadBytes = 400
/** How long the feed waits for an event, and then for a progress notification. */
const idleIntervalMs = 1000
/** The pause after a search for changes, as a multiple of its duration. It limits the load. */
const searchPauseFactor = 10
/** A watch that withholds a change for this long is replaced. One response can be very large. */
const stallTimeoutMs = 5 * 60_000
/** The number of lanes for a backlog, and the most responses that a waiting lane reads ahead. */
const laneCount = 3
const responsesPerLane = 10
/** Lanes help only if responses have many events, and need too much memory if they are large. */
const minLaneResponseEvents = 10
const maxLaneResponseBytes = 1024 * 1024

interface Lane {
  readonly afterRevision: number
  readonly watch: Watch
  close(): void
}

export class SourceFeed {
  readonly #scope: SessionScope
  readonly #monitor: SourceMonitor
  readonly #buffer: RevisionChanges[] = []
  readonly #lanes: Lane[] = []
  /** The start of the last lane, which may still be opening. */
  #lastLaneRevision = 0
  /** etcd's gRPC proxy would merge the lanes, and lose changes. */
  #allowsLanes = false
  #bufferedBytes = 0
  /** All changes up to this revision have been buffered. */
  #revision: number
  #advancedAtMs: number

  constructor(scope: SessionScope, monitor: SourceMonitor, afterRevision: number) {
    this.#scope = scope
    this.#monitor = monitor
    this.#revision = afterRevision
    this.#advancedAtMs = scope.mirror.clock.now()
  }

  async open(): Promise<void> {
    await this.#openLane(this.#revision)
    this.#allowsLanes = !(await this.#lanes[0]?.watch.fetchServerBugs?.())?.isGrpcProxy
    this.#scope.start(() => this.#advanceWhileIdle())
  }

  /** Waits for at least one revision, and returns all that are buffered. */
  async take(): Promise<RevisionChanges[]> {
    await this.#scope.waitUntil(() => this.#buffer.length > 0)
    this.#bufferedBytes = 0
    this.#scope.notify()
    return this.#buffer.splice(0)
  }

  async #openLane(afterRevision: number): Promise<void> {
    const scope = this.#scope
    const controller = new LinkedAbortController(scope.signal)
    const request = { start_revision: String(afterRevision + 1), signal: controller.signal }
    const watch = await scope.watch('source', request, async (response) => {
      await scope.waitUntil(
        () => this.#revision >= afterRevision && this.#bufferedBytes <= maxBufferedBytes,
      )
      const before = { revision: this.#revision, bytes: this.#bufferedBytes }
      this.#receive(response)
      const isSmall = this.#bufferedBytes - before.bytes <= maxLaneResponseBytes
      if (isSmall && this.#allowsLanes)
        await this.#divideBacklog(response, this.#revision - before.revision)
    })
    this.#lanes.push({ afterRevision, watch, close: () => controller.abort() })
  }

  /** Adds lanes if the source is far ahead of a response that covered `span` revisions. */
  async #divideBacklog({ events, header }: WatchResponse, span: number): Promise<void> {
    if (this.#lastLaneRevision > this.#revision || events.length < minLaneResponseEvents) return
    const start = this.#revision
    const share = Math.floor((Number(header?.revision ?? 0) - start) / laneCount)
    if (span === 0 || share < span) return
    const spacing = Math.min(share, responsesPerLane * span)
    this.#lastLaneRevision = start + (laneCount - 1) * spacing
    for (let index = 1; index < laneCount; index++) await this.#openLane(start + index * spacing)
  }

  #receive({ events, header }: WatchResponse): void {
    const { mirror } = this.#scope
    const afterRevision = this.#revision
    if (events.length === 0) this.#advanceTo(Number(header?.revision ?? 0))
    for (const { kv, type } of events) {
      if (kv === undefined || Number(kv.mod_revision) <= afterRevision) continue
      this.#advanceTo(Number(kv.mod_revision))
      this.#bufferedBytes += kv.key.length + kv.value.length + changeOverheadBytes
      if (!isMirroredKey(mirror, kv.key)) continue
      // A key that gains a lease is deleted from the copy.
      const isAbsent =
        type === Event_EventType.DELETE || (kv.lease !== '0' && skipsLeasedKey(mirror))
      const suffix = kv.key.subarray(mirror.source.prefix.length)
      this.#buffer.at(-1)?.changes.push({ suffix, value: isAbsent ? undefined : kv.value })
    }
  }

  #advanceTo(revision: number): void {
    if (revision <= this.#revision) return
    this.#revision = revision
    this.#buffer.push({ revision, changes: [] })
    while (this.#lanes[1] && this.#lanes[1].afterRevision <= revision) this.#lanes.shift()?.close()
    this.#monitor.observe(revision)
    this.#scope.notify()
  }

  async #advanceWhileIdle(): Promise<never> {
    const { mirror } = this.#scope
    for (;;) {
      const span = { from: this.#revision, to: this.#monitor.identity.seenRevision }
      if (!(await this.#staysBehind(span))) continue
      await this.#lanes[0]?.watch.requestProgress()
      if (!(await this.#staysBehind(span))) continue
      const startMs = mirror.clock.now()
      await this.#searchForChanges(span.from)
      await pause(mirror, searchPauseFactor * (mirror.clock.now() - startMs), mirror.call)
    }
  }

  /** Waits, and returns whether the feed is idle at `from` although the source has reached `to`. */
  async #staysBehind({ from, to }: { from: number; to: number }): Promise<boolean> {
    const { mirror } = this.#scope
    await pause(mirror, idleIntervalMs, mirror.call)
    const isBehind = from < to && this.#revision === from && this.#buffer.length === 0
    if (!isBehind) this.#advancedAtMs = mirror.clock.now()
    return isBehind
  }

  async #searchForChanges(from: number): Promise<void> {
    const { mirror } = this.#scope
    const to = this.#monitor.identity.seenRevision
    const isIdle = await isUnchanged(mirror, mirror.source, { from, to })
    await this.#monitor.sample()
    // An event that arrived meanwhile may have created a key that a later event deletes.
    if (this.#revision !== from) return
    if (isIdle === undefined) throw new InterruptedError(`the source compacted revision ${from}`)
    if (isIdle) {
      this.#advanceTo(to)
      this.#advancedAtMs = mirror.clock.now()
    } else if (mirror.clock.now() - this.#advancedAtMs > stallTimeoutMs) {
      throw new InterruptedError('the watch of the source does not deliver its changes')
    }
  }
}
