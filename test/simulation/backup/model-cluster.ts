// `ModelCluster` is the cluster of the backup simulation. It remembers every state that it ever
// had, and when, so that the checks know what a read must return. It also serves the calls of a
// backup agent.
import type { ChangeStream } from '../../../src/connection/change-stream.js'
import { CompactedError } from '../../../src/connection/errors.js'
import type { BackupConnection } from '../../../src/data/backup/cluster-queries.js'
import { RangeResponse, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { encodeRevision, metaKey } from '../../../src/storage/schema.js'
import { change } from '../../data/backup/changes.js'
import { blobsOf, database, record, snapshotOf } from '../../data/snapshot/snapshot-files.js'
import type { VirtualTime } from '../virtual-time.js'
import type { SimulatedProcess } from './process.js'

/** A put, or a deletion if `value` is undefined. */
export interface Write {
  readonly revision: number
  readonly key: string
  readonly value: string | undefined
}

/** A revision of one history of the model. The histories are numbered from 0. */
export interface ModelPosition {
  readonly history: number
  readonly revision: number
}

const keyCount = 6
/** A cluster that was restored is unreachable for this long. */
const downtimeMs = 500

export class ModelCluster {
  readonly #time: VirtualTime
  readonly #random: (limit: number) => number
  /** The writes of each history. The first has revision 2. */
  readonly #histories: Write[][] = [[]]
  /** Each position with the time at which it became the current one. */
  readonly #timeline: (ModelPosition & { since: number })[] = [
    { history: 0, revision: 1, since: Number.NEGATIVE_INFINITY },
  ]
  #compactRevision = -1
  readonly #listeners = new Set<() => void>()

  constructor(time: VirtualTime, random: (limit: number) => number) {
    this.#time = time
    this.#random = random
  }

  get position(): ModelPosition {
    return { history: this.#histories.length - 1, revision: this.#writes.length + 1 }
  }

  get #writes(): Write[] {
    return this.#histories.at(-1) ?? []
  }

  write(): void {
    const { history, revision: last } = this.position
    const key = `k${this.#random(keyCount)}`
    const isDeletion =
      this.#random(4) === 0 && liveWrites(this.#writes).some((one) => one.key === key)
    // Values fill much of a snapshot, so that a flipped bit often hits one.
    const value = isDeletion ? undefined : `${history}-${last + 1}`.padEnd(this.#random(400), '.')
    this.#writes.push({ revision: last + 1, key, value })
    this.#advance()
  }

  /** Changes a value without a new revision, as a member with a bad disk would. */
  corruptLastWrite(): void {
    const last = this.#writes.pop()
    if (last !== undefined) this.#writes.push({ ...last, value: 'corrupt' })
  }

  compact(): void {
    const revision = this.position.revision - this.#random(3)
    if (revision > 1) this.#compactRevision = Math.max(this.#compactRevision, revision)
  }

  /** Starts a new history from an earlier state, or from an empty store if `revision` is 1. */
  restore(revision: number): void {
    this.#histories.push(this.#writes.slice(0, revision - 1))
    this.#compactRevision = -1
    this.#advance()
  }

  #advance(): void {
    this.#timeline.push({ ...this.position, since: this.#time.now })
    for (const listener of this.#listeners) listener()
  }

  /** Returns the writes up to a position, or undefined if the cluster never reached it. */
  writesUntil({ history, revision }: ModelPosition): Write[] | undefined {
    const writes = this.#histories[history] ?? []
    return revision > writes.length + 1 ? undefined : writes.slice(0, revision - 1)
  }

  /** Returns whether the position was the current one at some time from `from` to `to`. */
  wasCurrent(
    { history, revision }: ModelPosition,
    { from, to }: { from: number; to: number },
  ): boolean {
    return this.#timeline.some((entry, index) => {
      const until = this.#timeline[index + 1]?.since ?? Number.POSITIVE_INFINITY
      const isSame = entry.history === history && entry.revision === revision
      return isSame && entry.since <= to && until >= from
    })
  }

  /** Returns the connection of one process. It fails for a while after each restore. */
  connect(process: SimulatedProcess): BackupConnection {
    let known = { history: this.position.history, upAt: 0 }
    const call = async (): Promise<void> => {
      await process.delay()
      const { history } = this.position
      if (history !== known.history) known = { history, upAt: this.#time.now + downtimeMs }
      if (this.#time.now < known.upAt) throw new Error('connection refused')
    }
    const header = () => ({ cluster_id: '1', revision: String(this.position.revision) })
    const model = this
    const connection = {
      async rangeRaw({ revision }: { revision?: string }) {
        await call()
        if (Number(revision) < model.#compactRevision) throw new EtcdError('compacted')
        return Buffer.from(
          RangeResponse.encode(RangeResponse.create({ header: header() })).finish(),
        )
      },
      async *watch() {
        await call()
        yield { canceled: true, compact_revision: String(model.#compactRevision) }
      },
      async changeStream({ signal }: { signal: AbortSignal }) {
        await call()
        return model.#openStream(process, signal)
      },
      async *snapshot() {
        await call()
        const content = await model.#takeSnapshot()
        await process.sleep(model.#random(3) === 0 ? model.#random(1500) : 0)
        for await (const blob of blobsOf(content)) {
          await call()
          yield blob
        }
      },
      maintenance: {
        async status() {
          await call()
          // A restore starts a new log, so the index falls relative to the revision.
          const { history, revision } = model.position
          return { header: header(), raftAppliedIndex: String(revision + 1000 - history) }
        },
      },
      auth: { authStatus: async () => ({ enabled: false, authRevision: '0' }) },
    }
    // The agent uses only these methods, and only these fields of their results.
    return connection as unknown as BackupConnection
  }

  #openStream(process: SimulatedProcess, signal: AbortSignal): ChangeStream {
    const { history } = this.position
    const model = this
    let next = 0
    const waitForChange = (): Promise<void> =>
      new Promise((resolve) => {
        const wake = (): void => {
          this.#listeners.delete(wake)
          signal.removeEventListener('abort', wake)
          resolve()
        }
        this.#listeners.add(wake)
        signal.addEventListener('abort', wake)
      })
    return {
      watch(_id, from) {
        next = from
      },
      cancel() {},
      async *answers() {
        for (;;) {
          await process.delay()
          signal.throwIfAborted()
          if (model.position.history !== history) throw new Error('connection reset')
          if (next < model.#compactRevision) throw new CompactedError(model.#compactRevision)
          const writes = model.#writes.filter(({ revision }) => revision >= next)
          if (writes.length === 0) await waitForChange()
          else {
            const { revision } = model.position
            next = revision + 1
            yield {
              rest: WatchResponse.create({ watch_id: '1', header: { revision: String(revision) } }),
              changes: writes.map((write) => change(write.revision, write.key, write.value)),
            }
          }
        }
      },
    }
  }

  #takeSnapshot(): Promise<Buffer> {
    const compacted = this.#compactRevision
    const kept = [
      ...liveWrites(this.#writes.filter(({ revision }) => revision <= compacted)),
      ...this.#writes.filter(({ revision }) => revision > compacted),
    ].sort((a, b) => a.revision - b.revision)
    const meta =
      compacted < 0
        ? []
        : [{ key: metaKey.finishedCompactRevision, value: encodeRevision(compacted, 0) }]
    const records = kept.map(({ revision, key, value }) => record(revision, key, value))
    return snapshotOf(database(records, meta))
  }
}

/** Returns the last put of each key that exists after `writes`, in key order. */
export function liveWrites(writes: readonly Write[]): Write[] {
  const latest = new Map(writes.map((write) => [write.key, write]))
  return [...latest.values()]
    .filter(({ value }) => value !== undefined)
    .sort((a, b) => a.key.localeCompare(b.key))
}
