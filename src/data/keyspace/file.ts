// file.ts: the keys of a snapshot file or of the data directory of a stopped member, now or at any
// revision that they keep, without a server.

import { type KeyRange, openEnd } from '../../connection/key-range.js'
import type { Files } from '../../platform/files.js'
import type { Change, Pair } from '../../protocol/etcd/pair.js'
import { changesIn } from '../snapshot/changes.js'
import type { Interval } from '../snapshot/interval.js'
import { KeyReader } from '../snapshot/key-reader.js'
import { openMemberRecords } from '../snapshot/member-records.js'
import { openRecords, type Records } from '../snapshot/records.js'
import { eachInRow } from './each-key.js'
import {
  type EachOptions,
  type Found,
  type ReadOptions,
  type Source,
  SourceError,
  tooNew,
  tooOld,
  type Usage,
} from './source.js'

interface FileOptions {
  path: string
  /** Absent: the newest that the file has. */
  revision?: number | undefined
}

/** Throws SourceError, SnapshotError or CorruptionError. */
export async function fileSource(
  { files }: { files: Files },
  { path, revision }: FileOptions,
): Promise<Source> {
  const isDirectory = (await files.stat(path))?.isDirectory === true
  const open = isDirectory ? openMemberRecords : openRecords
  const records = await open(path, { files }).catch((error) => {
    if (!(error instanceof Error) || error.name !== 'CorruptionError') throw error
    const what = isDirectory ? 'no data directory' : 'neither an export nor a snapshot'
    const problem = `${path} is ${what} of etcd, or a damaged one: ${error.message}`
    throw new SourceError(problem, { cause: error })
  })
  const { compactRevision, lastRevision } = records
  const isCompacted = revision !== undefined && revision < compactRevision
  if (isCompacted || (revision ?? 0) > lastRevision) {
    await records.close()
    const asked = revision ?? 0
    if (isCompacted) throw new SourceError(tooOld(path, asked, compactRevision))
    throw new SourceError(tooNew(path, asked, lastRevision))
  }
  return new File(path, records, revision ?? lastRevision)
}

/** The keys of records, wherever those are kept, as they were at a revision. */
export class RecordsSource implements Source {
  readonly name: string
  readonly #records: Records
  readonly #revision: number
  readonly #reader: KeyReader
  #ttls: Promise<ReadonlyMap<bigint, number>> | undefined

  /** Closes the records at its end. */
  constructor(name: string, records: Records, revision: number) {
    this.name = name
    this.#records = records
    this.#revision = revision
    this.#reader = new KeyReader(records, revision)
  }

  get timeline(): string {
    return this.name
  }

  async revision(): Promise<number> {
    return this.#revision
  }

  pairs(range: KeyRange, { detail, isWanted }: ReadOptions = {}): AsyncIterable<readonly Pair[]> {
    return this.#reader.pairs(intervalOf(range), { withValues: detail === 'values', isWanted })
  }

  changes(range: KeyRange): AsyncIterable<readonly Change[]> {
    return changesIn(this.#records, intervalOf(range), this.#revision)
  }

  usage(range: KeyRange): AsyncIterable<readonly Usage[]> {
    return this.#reader.usage(intervalOf(range))
  }

  async get(keys: readonly Buffer[]): Promise<(Pair | undefined)[]> {
    const pairs: (Pair | undefined)[] = []
    for (const key of keys) pairs.push(await this.#reader.get(key))
    return pairs
  }

  each(keys: readonly Buffer[], options?: EachOptions): AsyncIterable<Found> {
    return eachInRow(this, keys, options)
  }

  async counts(ranges: readonly KeyRange[]): Promise<number[]> {
    const counts: number[] = []
    for (const range of ranges) counts.push(await this.#reader.count(intervalOf(range)))
    return counts
  }

  async ttlOf(lease: bigint): Promise<number | undefined> {
    this.#ttls ??= this.#records.ttls()
    return (await this.#ttls).get(lease)
  }

  close(): Promise<void> {
    return this.#records.close()
  }
}

/** A range as etcd writes it, as an interval: see key-range.ts. */
export function intervalOf({ key, range_end: end }: KeyRange): Interval {
  if (end.length === 0) return { from: key, end: Buffer.concat([key, Buffer.of(0)]) }
  return { from: key, end: end.equals(openEnd) ? undefined : end }
}

class File extends RecordsSource {
  readonly #oldest: number

  constructor(name: string, records: Records, revision: number) {
    super(name, records, revision)
    this.#oldest = Math.max(1, records.compactRevision)
  }

  async oldestRevision(): Promise<number> {
    return this.#oldest
  }
}
