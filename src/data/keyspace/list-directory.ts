// names.ts: which names there are on a level, and on the levels below it down to a depth, without a
// look at most of the keys below them. After a name with many keys the reading goes on behind them:
//
//     /pods/a/1   /pods/a/2   /pods/a/3  …           /pods/b/1  …
//     read ──────────────────► `a/` is known: on to  /pods/b ──►
//
// A source that is far away is asked for the first keys of many places behind them at once
// (name-search.ts). Where names have few keys each, the pages that were read have most of them
// anyway, and reading on takes fewer calls.
import { type KeyRange, prefixRange } from '../../connection/key-range.js'
import { childPrefix, type KeyDirectory, segmentEnd, startsWith } from './key-directory.js'
import {
  type FindSubdirectory,
  isMostlyOneSubdirectory,
  ListingPlanner,
} from './listing-planner.js'
import type { FirstKeys, Source } from './source.js'

export interface DirectoryEntry {
  /** From the level on; it ends with the separator when there is more below. */
  readonly path: Buffer
  /** Where in the path the name itself begins. */
  readonly start: number
  /** 1 for the names of the level itself. */
  readonly depth: number
  readonly hasMore: boolean
  /** The key of this name, or all keys below it. */
  readonly range: KeyRange
}

/** Of a first page. A name with more keys than that is cheaper to jump over than to read. */
const firstPageSize = 64

/** With `from`, only the names of keys from there on. */
export async function* listDirectory(
  source: Pick<Source, 'pairs' | 'firstKeys'>,
  directory: KeyDirectory,
  { depthMax, from }: { depthMax: number; from?: Buffer },
): AsyncGenerator<readonly DirectoryEntry[], void, undefined> {
  const base = childPrefix(directory)
  const allKeys = prefixRange(base)
  const findSubdirectory = subdirectoryFinder(base.length, directory.separator, depthMax)
  const builder = new EntryBuilder(base.length, directory.separator, depthMax)
  const planner = new ListingPlanner(from === undefined ? allKeys : { ...allKeys, key: from }, {
    findSubdirectory,
    canSplit: source.firstKeys !== undefined,
  })
  for (let query = planner.next(); query !== undefined; query = planner.next()) {
    let results: readonly FirstKeys[] = [{ keys: [], hasMore: false }]
    if ('read' in query) {
      for await (const kvs of source.pairs(query.read, { firstMax: firstPageSize })) {
        const keys = kvs.map(({ key }) => key)
        if (isMostlyOneSubdirectory(keys, findSubdirectory)) {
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

/** Makes names of keys that come in order, each name once. */
class EntryBuilder {
  readonly #baseLength: number
  readonly #separator: Buffer
  readonly #depthMax: number
  /** What the last key lies below, outermost first. */
  #ancestors: Buffer[] = []

  constructor(baseLength: number, separator: Buffer, depthMax: number) {
    this.#baseLength = baseLength
    this.#separator = separator
    this.#depthMax = depthMax
  }

  /** All in one batch, if there are any. */
  *newEntries(keys: readonly Buffer[]): Generator<readonly DirectoryEntry[], void, undefined> {
    const entries: DirectoryEntry[] = []
    for (const key of keys) if (!this.#isListed(key)) entries.push(...this.#entriesFor(key))
    if (entries.length > 0) yield entries
  }

  /** Whether a key lies below a name of the greatest depth that was told already. */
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
      const entry = { path, start: at - this.#baseLength, depth: this.#ancestors.length + 1 }
      if (end === undefined) {
        const range = { key: Buffer.from(key), range_end: Buffer.alloc(0) }
        entries.push({ ...entry, hasMore: false, range })
        break
      }
      const prefix = Buffer.from(key.subarray(0, end))
      entries.push({ ...entry, hasMore: true, range: prefixRange(prefix) })
      this.#ancestors.push(prefix)
      at = end
    }
    return entries
  }
}
