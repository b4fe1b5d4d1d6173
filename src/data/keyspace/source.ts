// source.ts: what can say which keys there are, whatever they are kept in. Commands that browse,
// compare and copy keys read from a source and do not know which.
//
//     cluster.ts     a cluster, now or at an older revision
//     file.ts        a snapshot file or the data directory of a stopped member
//     backup.ts      a backup that follows a cluster, at any moment
//     exported.ts    what `export` wrote: a file or a folder
//
// Everything that one source says is of one revision: other people's writes never show in half of a
// listing. Memory does not grow with the number of keys: pairs come in batches, and who keeps one
// for long keeps a copy.

import type { Connection } from '../../connection/connection.js'
import type { KeyRange } from '../../connection/key-range.js'
import type { Change, KeyValueView } from '../../protocol/etcd/key-value-view.js'
import type { KeyUsage } from '../snapshot/key-reader.js'

export type { KeyUsage } from '../snapshot/key-reader.js'

/**
 * What is wanted of each pair beside its key, its revisions and its version: nothing more, the size
 * of the value and the lease, or the value, too. Files know sizes without reading the values.
 */
export type ReadDetail = 'keys' | 'sizes' | 'values'

export interface ReadOptions {
  /** `keys` if it is left out. */
  detail?: ReadDetail
  /**
   * Leaves out pairs for which it is false, and with them the cost of an object for each. A pair
   * that it is asked about changes afterwards, unless it is one of those that are wanted.
   */
  isWanted?: (kv: KeyValueView) => boolean
  /** Pairs that are surely needed. Not more are read before the first ones are handed on. */
  firstMax?: number
}

export interface LookupOptions {
  /** Revisions are wanted, and no values. */
  keysOnly?: boolean
}

/** In the order of their keys; undefined: no such key. */
export type LookupResults = readonly (KeyValueView | undefined)[]

/** What a range begins with. */
export interface FirstKeys {
  readonly keys: readonly Buffer[]
  readonly hasMore: boolean
}

/** A level of names: see level.ts. */
export interface KeyDirectory {
  /** As typed; empty: all keys. */
  readonly prefix: Buffer
  /** At least one byte. */
  readonly separator: Buffer
}

export interface Source {
  /** What a message calls it: `backup.db`, `http://10.0.0.7:2379`. */
  readonly name: string
  /**
   * The history that its revisions are of. Where two sources share it, a key with the same
   * modRevision has the same value, which then need not be read.
   */
  readonly timeline: object | string
  /** Of an export: the keys that it was made of. Its pairs come without revisions. */
  readonly directory?: KeyDirectory
  /** The revision that everything is read at; 0 where there are none. */
  revision(): Promise<number>
  /** The first revision at which the same keys can be read. Absent where there is only one. */
  oldestRevision?(): Promise<number>
  /** The pairs of a range, in key order. */
  pairs(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly KeyValueView[]>
  /** The same in one object, which changes with each pair; absent where that spares nothing. */
  transientPairs?(range: KeyRange, options?: ReadOptions): AsyncIterable<Iterable<KeyValueView>>
  /** The first keys of many ranges, at most `max` of each, in one call; only for clusters. */
  firstKeys?(ranges: readonly KeyRange[], max: number): Promise<readonly FirstKeys[]>
  /**
   * Every change that is left of the keys of a range, oldest first, up to the revision. What was
   * there before the oldest revision that is left counts as put when it was changed last.
   */
  changes(range: KeyRange): AsyncIterable<readonly Change[]>
  /** Whether changes come with their times, as far as somebody has written them down. */
  readonly hasTimes?: boolean
  /** What each key of a range takes, in key order; a file tells of its past, too. */
  usage(range: KeyRange): AsyncIterable<readonly KeyUsage[]>
  /** The pairs of these keys, with their values, in the same order; undefined: no such key. */
  get(keys: readonly Buffer[]): Promise<(KeyValueView | undefined)[]>
  /** The same for any number of keys: see eachOf(). */
  each?(keys: readonly Buffer[], options?: LookupOptions): AsyncIterable<LookupResults>
  /**
   * The keys of a range that were changed between this source and another one of its history, in
   * order, and maybe others. Undefined: it takes less to compare all, or nothing is known of them.
   */
  touched?(range: KeyRange, other: ComparableSource): Promise<Latin1Keys | undefined>
  /** Of a backup: the changes behind its revision, up to `to`. Undefined: it lacks some of them. */
  changesUntil?(range: KeyRange, to: number): AsyncIterable<readonly Change[]> | undefined
  /** Of a cluster that runs: a backup of it asks whether it is the one. */
  readonly running?: LiveCluster
  /** Seconds that a lease was granted for; undefined: it is gone. */
  ttlOf(lease: bigint): Promise<number | undefined>
  counts(ranges: readonly KeyRange[]): Promise<number[]>
  /** Gives files free. Connections belong to whoever opened them. */
  close(): Promise<void>
}

/** Keys in order, with a character for each byte: as Buffers they take several times the memory. */
export type Latin1Keys = readonly string[]

/** What a comparison asks of a side. */
export type ComparableSource = Pick<Source, 'timeline' | 'pairs' | 'get' | 'touched' | 'running'>

export interface LiveCluster extends Pick<Source, 'revision' | 'counts'> {
  readonly connection: Connection
}

/** Nothing is there, or not at that revision. */
export class SourceError extends Error {
  override readonly name = 'SourceError'
}

export const compactedRevisionMessage = (
  name: string,
  revision: number,
  oldest: number | undefined,
): string => {
  const oldestNote = oldest === undefined ? '' : `; the oldest that is left is ${oldest}`
  return `${name}: revision ${revision} was compacted${oldestNote}`
}

export const futureRevisionMessage = (name: string, revision: number, newest: number): string =>
  `${name}: revision ${revision} lies ahead; the newest is ${newest}`
