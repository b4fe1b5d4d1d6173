// This module lists the entries of a key directory, and of its subdirectories down to a given
// depth, without reading most of the keys below them. When a subdirectory has many keys, the read
// skips past them:
//
//     keys    /pods/a/1   /pods/a/2   /pods/a/3  …      /pods/b/1  …
//     read    ────────────────────►   (rest skipped)    ─────────►
//     entry   a/                                        b/
//
// A cluster is queried for the first keys of many ranges at once, which `ListingPlanner` chooses.
// If the subdirectories have less than some hundred keys each, the keys are read sequentially
// instead, because one page then covers many subdirectories.
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import { childPrefix, type KeyDirectory, segmentEnd, startsWith } from '../key-directory.js'
import type { FirstKeys, Source } from '../sources/source.js'
import {
  type FindSubdirectory,
  isMostlyOneSubdirectory,
  ListingPlanner,
} from './listing-planner.js'

/** An entry of a directory listing: a key or a subdirectory. */
export interface DirectoryEntry {
  /**
   * The path relative to the listed directory. It ends with the separator if the entry is a
   * subdirectory.
   */
  readonly path: Buffer
  /** The offset in `path` at which the entry's own name starts. */
  readonly nameOffset: number
  /** The depth, which is 1 for direct entries of the listed directory. */
  readonly depth: number
  /** Whether the entry is a subdirectory, that is, has keys below it. */
  readonly isDirectory: boolean
  /** The entry's key, or all keys below it if it is a subdirectory. */
  readonly range: KeyRange
}

/**
 * A subdirectory is skipped once it has filled most of this many keys. The limit of a cluster is
 * higher, because etcd counts the skipped keys several times, and reading a key costs it only as
 * much as counting it three to five times.
 */
const keysBeforeSkip = { file: 64, cluster: 1000 }

/**
 * Yields the entries of `directory` in key order. If `from` is set, the listing starts at that key.
 */
export async function* listDirectory(
  source: Pick<Source, 'keyValues' | 'firstKeys'>,
  directory: KeyDirectory,
  { depthMax, from }: { depthMax: number; from?: Buffer },
): AsyncGenerator<readonly DirectoryEntry[], void, undefined> {
  const base = childPrefix(directory)
  const allKeys = prefixRange(base)
  const findSubdirectory = subdirectoryFinder(base.length, directory.separator, depthMax)
  const builder = new EntryBuilder(base.length, directory.separator, depthMax)
  const canSplit = source.firstKeys !== undefined
  const planner = new ListingPlanner(from === undefined ? allKeys : { ...allKeys, key: from }, {
    findSubdirectory,
    canSplit,
  })
  for (let query = planner.nextQuery(); query !== undefined; query = planner.nextQuery()) {
    let results: readonly FirstKeys[] = [{ keys: [], hasMore: false }]
    if ('read' in query) {
      const firstBatchMax = canSplit ? keysBeforeSkip.cluster : keysBeforeSkip.file
      let skippableCount = 0
      for await (const kvs of source.keyValues(query.read, { firstBatchMax })) {
        const keys = kvs.map(({ key }) => key)
        // A batch can be short, such as the last one of a page, and then shows too little alone.
        const isSkippable = isMostlyOneSubdirectory(keys, findSubdirectory)
        skippableCount = isSkippable ? skippableCount + keys.length : 0
        if (skippableCount >= firstBatchMax) {
          results = [{ keys, hasMore: true }]
          break
        }
        yield* builder.newEntries(keys)
      }
    } else if (source.firstKeys !== undefined) {
      results = await source.firstKeys(query.ranges, query.keysMax)
    }
    yield* builder.newEntries(planner.addResults(results))
  }
}

const subdirectoryFinder =
  (baseLength: number, separator: Buffer, depth: number): FindSubdirectory =>
  (key) => {
    let end: number | undefined = baseLength
    for (let at = 0; at < depth && end !== undefined; at++) end = segmentEnd(key, end, separator)
    return end === undefined
      ? undefined
      : { path: key.subarray(0, end), nameEnd: end - separator.length }
  }

/** Turns sorted keys into directory entries, producing each entry once. */
class EntryBuilder {
  readonly #baseLength: number
  readonly #separator: Buffer
  readonly #depthMax: number
  /** The prefixes of the subdirectories that contain the last key, outermost first. */
  #ancestors: Buffer[] = []

  constructor(baseLength: number, separator: Buffer, depthMax: number) {
    this.#baseLength = baseLength
    this.#separator = separator
    this.#depthMax = depthMax
  }

  /** Yields the entries that `keys` add, as one batch, or nothing if there are none. */
  *newEntries(keys: readonly Buffer[]): Generator<readonly DirectoryEntry[], void, undefined> {
    const entries: DirectoryEntry[] = []
    for (const key of keys) if (!this.#isListed(key)) entries.push(...this.#entriesFor(key))
    if (entries.length > 0) yield entries
  }

  /**
   * Returns whether `key` is in a subdirectory of the maximum depth that has already been listed.
   */
  #isListed(key: Buffer): boolean {
    const deepest = this.#ancestors[this.#depthMax - 1]
    return deepest !== undefined && startsWith(key, deepest)
  }

  #entriesFor(key: Buffer): DirectoryEntry[] {
    const entries: DirectoryEntry[] = []
    const commonDepth = this.#ancestors.findIndex((ancestor) => !startsWith(key, ancestor))
    if (commonDepth >= 0) this.#ancestors.length = commonDepth
    let at = this.#ancestors.at(-1)?.length ?? this.#baseLength
    while (this.#ancestors.length < this.#depthMax) {
      const end = segmentEnd(key, at, this.#separator)
      const path = Buffer.from(key.subarray(this.#baseLength, end))
      const entry = { path, nameOffset: at - this.#baseLength, depth: this.#ancestors.length + 1 }
      if (end === undefined) {
        const range = { key: Buffer.from(key), range_end: Buffer.alloc(0) }
        entries.push({ ...entry, isDirectory: false, range })
        break
      }
      const prefix = Buffer.from(key.subarray(0, end))
      entries.push({ ...entry, isDirectory: true, range: prefixRange(prefix) })
      this.#ancestors.push(prefix)
      at = end
    }
    return entries
  }
}
