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
import { basis, type Level, nameEnd, startsWith } from './level.js'
import { isAboutOne, type NameOf, NameSearch } from './name-search.js'
import type { FirstKeys, Source } from './source.js'

export interface Name {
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
const firstMax = 64

/** With `from`, only the names of keys from there on. */
export async function* namesOf(
  source: Pick<Source, 'pairs' | 'firstKeys'>,
  level: Level,
  { depthMax, from }: { depthMax: number; from?: Buffer },
): AsyncGenerator<readonly Name[], void, undefined> {
  const base = basis(level)
  const all = prefixRange(base)
  const nameOf = deepestName(base.length, level.separator, depthMax)
  const namer = new Namer(base.length, level.separator, depthMax)
  const search = new NameSearch(from === undefined ? all : { ...all, key: from }, {
    nameOf,
    isCut: source.firstKeys !== undefined,
  })
  for (let asked = search.next(); asked !== undefined; asked = search.next()) {
    let answers: readonly FirstKeys[] = [{ keys: [], hasMore: false }]
    if ('read' in asked) {
      for await (const pairs of source.pairs(asked.read, { firstMax })) {
        const keys = pairs.map(({ key }) => key)
        if (isAboutOne(keys, nameOf)) {
          answers = [{ keys, hasMore: true }]
          break
        }
        yield* namer.newNames(keys)
      }
    } else if (source.firstKeys !== undefined) {
      answers = await source.firstKeys(asked.ranges, asked.keysMax)
    }
    yield* namer.newNames(search.answer(answers))
  }
}

const deepestName =
  (base: number, separator: Buffer, depth: number): NameOf =>
  (key) => {
    let end: number | undefined = base
    for (let at = 0; at < depth && end !== undefined; at++) end = nameEnd(key, end, separator)
    return end === undefined
      ? undefined
      : { path: key.subarray(0, end), nameTo: end - separator.length }
  }

/** Makes names of keys that come in order, each name once. */
class Namer {
  readonly #base: number
  readonly #separator: Buffer
  readonly #depthMax: number
  /** What the last key lies below, outermost first. */
  #open: Buffer[] = []

  constructor(base: number, separator: Buffer, depthMax: number) {
    this.#base = base
    this.#separator = separator
    this.#depthMax = depthMax
  }

  /** All in one batch, if there are any. */
  *newNames(keys: readonly Buffer[]): Generator<readonly Name[], void, undefined> {
    const names: Name[] = []
    for (const key of keys) if (!this.#knows(key)) names.push(...this.#namesOf(key))
    if (names.length > 0) yield names
  }

  /** Whether a key lies below a name of the greatest depth that was told already. */
  #knows(key: Buffer): boolean {
    const deepest = this.#open[this.#depthMax - 1]
    return deepest !== undefined && startsWith(key, deepest)
  }

  #namesOf(key: Buffer): Name[] {
    const names: Name[] = []
    const common = this.#open.findIndex((one) => !startsWith(key, one))
    if (common >= 0) this.#open.length = common
    let at = this.#open.at(-1)?.length ?? this.#base
    while (this.#open.length < this.#depthMax) {
      const end = nameEnd(key, at, this.#separator)
      const path = Buffer.from(key.subarray(this.#base, end))
      const named = { path, start: at - this.#base, depth: this.#open.length + 1 }
      if (end === undefined) {
        const range = { key: Buffer.from(key), range_end: Buffer.alloc(0) }
        names.push({ ...named, hasMore: false, range })
        break
      }
      const below = Buffer.from(key.subarray(0, end))
      names.push({ ...named, hasMore: true, range: prefixRange(below) })
      this.#open.push(below)
      at = end
    }
    return names
  }
}
