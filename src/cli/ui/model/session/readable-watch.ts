// `ReadableWatch` watches all the keys of a cluster that the user may read. That takes one watch if
// the user may read everything. Otherwise it takes one for each range that the user's roles grant,
// and for each other range that a UI has read: a role may be granted later, and the roles of a user
// with a token are unknown.

import { isAccessRefused, isPermissionDenied } from '../../../../connection/auth/login.js'
import type { Connection } from '../../../../connection/connect.js'
import { cancellationError } from '../../../../connection/errors.js'
import { followRange, type Loss } from '../../../../connection/watch/live/follow-range.js'
import type { KeyRange } from '../../../../protocol/etcd/key-range.js'
import type { Change } from '../../../../protocol/etcd/key-value-view.js'
import { LazyEvent } from '../../../../protocol/etcd/watch-response.js'
import { rangeContains } from './readable-paths.js'

/** The maximum number of ranges to remember as read. The oldest one is forgotten first. */
const maxReadRanges = 100

/** etcd checks permissions before revisions, so a read at this revision tests only those. */
const futureRevision = String(Number.MAX_SAFE_INTEGER)

const probeTimeoutMs = 5000

/** `rangesChanged` means that a UI has read an unwatched range, or may not read a watched one. */
export type WatchEnd = Loss['cause'] | 'rangesChanged' | 'closed'

export interface WatchedCluster {
  readonly connection: Connection
  /** The keys to watch if the user may read all of them. */
  readonly range: KeyRange
  findReadableRanges(): Promise<readonly KeyRange[]>
}

interface WatchListener {
  onChange(change: Change): void
  /** Receives undefined each time that the server responds while all watches are running. */
  onState(problem: 'interrupted' | 'watchDenied' | undefined): void
}

/** The watches that run together, and end together. */
interface WatchGroup {
  readonly connection: Connection
  readonly ranges: readonly KeyRange[]
  /** The ranges whose watch is not established. */
  readonly waiting: Set<KeyRange>
  readonly signal: AbortSignal
  end(end: WatchEnd): void
}

export class ReadableWatch {
  readonly #listener: WatchListener
  #readRanges: readonly KeyRange[] = []
  #group: WatchGroup | undefined
  #isClosed = false

  constructor(listener: WatchListener) {
    this.#listener = listener
  }

  /** Reports the changes after `revision`. Throws if the server rejects a watch. */
  async run(cluster: WatchedCluster, revision: number): Promise<WatchEnd> {
    const { connection } = cluster
    try {
      return await this.#runGroup(connection, [cluster.range], revision)
    } catch (error) {
      if (!isPermissionDenied(error)) throw error
    }
    const granted = await cluster.findReadableRanges()
    const others = this.#readRanges.filter((range) => !isCovered(range, granted))
    return this.#runGroup(connection, [...granted, ...others], revision)
  }

  /** Records that a UI has read `range`. If it is not watched, `run()` returns `rangesChanged`. */
  include(range: KeyRange): void {
    if (!isCovered(range, this.#readRanges)) {
      const others = this.#readRanges.filter((other) => !rangeContains(range, other))
      this.#readRanges = [...others, range].slice(-maxReadRanges)
    }
    if (this.#group && !isCovered(range, this.#group.ranges)) this.#group.end('rangesChanged')
  }

  /** Ends the watches if one is no longer permitted, because etcd lets it continue. */
  async checkPermissions(): Promise<void> {
    const group = this.#group
    if (group === undefined) return
    for (const range of group.ranges) {
      const request = { ...range, revision: futureRevision, serializable: true }
      const probe = group.connection.kv.range(request, { deadlineMs: probeTimeoutMs })
      if (!(await probe.then(() => false, isAccessRefused))) continue
      this.#readRanges = this.#readRanges.filter((other) => !rangeContains(range, other))
      return group.end('rangesChanged')
    }
  }

  close(): void {
    this.#isClosed = true
    this.#group?.end('closed')
  }

  async #runGroup(
    connection: Connection,
    ranges: readonly KeyRange[],
    revision: number,
  ): Promise<WatchEnd> {
    if (this.#isClosed) return 'closed'
    if (ranges.length === 0) this.#listener.onState('watchDenied')
    const controller = new AbortController()
    const { signal } = controller
    try {
      return await new Promise<WatchEnd>((end, reject) => {
        const group = { connection, ranges, waiting: new Set(ranges), signal, end }
        this.#group = group
        for (const range of ranges) this.#watchRange(group, range, revision).then(end, reject)
      })
    } finally {
      this.#group = undefined
      controller.abort()
    }
  }

  async #watchRange(
    { connection, waiting, signal }: WatchGroup,
    range: KeyRange,
    revision: number,
  ): Promise<WatchEnd> {
    const onRunning = (): void => {
      waiting.delete(range)
      if (waiting.size === 0) this.#listener.onState(undefined)
    }
    const updates = followRange(connection, {
      request: range,
      checkpoint: { revision: BigInt(revision), extraEvents: 0 },
      // The UIs read keys only as they show them, so there is no listing for a baseline.
      samplesStart: true,
      signal,
      waitsForLeader: true,
      decodesLate: true,
      onResponse: onRunning,
      onInterrupt: () => {
        waiting.add(range)
        this.#listener.onState('interrupted')
      },
    })
    for await (const update of updates) {
      if (update.kind === 'lost') return update.cause
      if (update.kind !== 'response') continue
      const { response } = update
      if (response.canceled) {
        const error = cancellationError(response)
        if (isPermissionDenied(error))
          this.#readRanges = this.#readRanges.filter((other) => other !== range)
        throw error
      }
      for (const event of response.events) {
        if (event instanceof LazyEvent) this.#listener.onChange(event.change)
      }
    }
    return 'closed'
  }
}

const isCovered = (range: KeyRange, ranges: readonly KeyRange[]): boolean =>
  ranges.some((outer) => rangeContains(outer, range))
