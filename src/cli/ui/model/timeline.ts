// timeline.ts: every moment that can be gone to, as one thing: the revisions that the cluster still
// has, those that its backup has, and when they were. The backup is looked at again after a while,
// as it goes on.

import { CompactedError } from '../../../connection/errors.js'
import { openEnd } from '../../../connection/key-range.js'
import type { BackupTimes } from '../../../data/keyspace/backup-times.js'
import type { Source } from '../../../data/keyspace/source.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { bytes } from '../../framework/argument.js'
import type { CommandContext } from '../../framework/context.js'
import type { Live } from './live.js'
import type { Timeline as Answer } from './protocol.js'
import { addReading, type Reading, type Span, thinned, timeOf } from './readings.js'

/** More than the widest ruler has places. */
const readingsMax = 2000

const restMs = 10_000

interface TimelineParts {
  readonly isCluster: boolean
  /** What may be a backup; undefined: there is none. */
  readonly folder: string | undefined
  readonly live: Pick<Live, 'readings'>
  /** A key or a prefix that this user may read. */
  readonly path: string
}

interface Known {
  readonly past: BackupTimes
  readonly readings: readonly Reading[]
  readonly problem: string | undefined
}

const nothing: BackupTimes = { covered: [], snapshots: [], heard: [] }

export class Timeline {
  readonly #ctx: CommandContext
  readonly #parts: TimelineParts
  #known: { lookedMs: number; found: Promise<Known> } | undefined

  constructor(ctx: CommandContext, parts: TimelineParts) {
    this.#ctx = ctx
    this.#parts = parts
  }

  async answer(now: Source): Promise<Answer> {
    const { past, problem } = await this.#backup()
    const newest = await now.revision()
    const own = { from: await this.#oldest(now), to: newest }
    const spans = together([...past.covered, own])
    const gaps = spans.slice(1).map(({ from }, at) => ({ from: spans[at]?.to ?? 0, to: from }))
    return {
      oldest: Math.max(1, spans[0]?.from ?? newest),
      newest,
      gaps: gaps.map(({ from, to }) => ({ from: from + 1, to: to - 1 })),
      snapshots: [...past.snapshots],
      readings: [...thinned(await this.#readings(), readingsMax)],
      problem,
    }
  }

  /** The first revision that the source itself has. */
  async #oldest(now: Source): Promise<number> {
    if (!this.#parts.isCluster) return (await now.oldestRevision?.()) ?? now.revision()
    const connection = await this.#ctx.connect()
    const call = { deadlineMs: this.#ctx.globals.commandTimeoutMs }
    const { path } = this.#parts
    const key = path === '' ? openEnd : bytes(path)
    try {
      // A look at one key costs nothing; a watch from the beginning may read the whole history.
      await connection.kv.range({ key, count_only: true, revision: '1' }, call)
      return 1
    } catch (error) {
      if (!(error instanceof EtcdError && error.code === 'compacted')) throw error
    }
    const range = { key, range_end: Buffer.alloc(0) }
    try {
      for await (const _ of connection.pastEvents({ range, from: 1, to: 1 }, call)) break
    } catch (error) {
      if (error instanceof CompactedError) return error.compactRevision
      throw error
    }
    return now.revision()
  }

  async timeOf(revision: number): Promise<Span | undefined> {
    return timeOf(await this.#readings(), revision)
  }

  async #readings(): Promise<readonly Reading[]> {
    const { readings } = await this.#backup()
    const all = readings.map((one) => ({ ...one }))
    for (const { revision, from, to } of this.#parts.live.readings) {
      addReading(all, revision, from)
      addReading(all, revision, to)
    }
    return all
  }

  #backup(): Promise<Known> {
    const lookedMs = this.#ctx.clock.now()
    if (this.#known === undefined || lookedMs - this.#known.lookedMs > restMs) {
      this.#known = { lookedMs, found: this.#look() }
    }
    return this.#known.found
  }

  async #look(): Promise<Known> {
    const readings: Reading[] = []
    const { folder, isCluster } = this.#parts
    const none = { past: nothing, readings, problem: undefined }
    if (folder === undefined) return none
    // Most clusters have none, and the first keys do not wait for it.
    const [{ isBackup }, { backupTimes }] = await Promise.all([
      import('../../../data/keyspace/backup.js'),
      import('../../../data/keyspace/backup-times.js'),
    ])
    try {
      if (!(await isBackup(folder, this.#ctx.files))) {
        // A snapshot file, or the directory of a member, is no backup and complete without one.
        if (!isCluster) return none
        throw new Error('it is not there')
      }
      const past = await backupTimes(folder, this.#ctx)
      for (const { revision, time } of past.heard) addReading(readings, revision, time)
      return { past, readings, problem: undefined }
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error)
      return { past: nothing, readings, problem: `${folder} cannot be read: ${reason}` }
    }
  }
}

/** The oldest first; what touches is one. */
function together(spans: readonly Span[]): Span[] {
  const joined: Span[] = []
  for (const span of [...spans].sort((one, other) => one.from - other.from)) {
    const last = joined.at(-1)
    if (last === undefined || span.from > last.to + 1) joined.push(span)
    else joined.splice(-1, 1, { from: last.from, to: Math.max(last.to, span.to) })
  }
  return joined
}
