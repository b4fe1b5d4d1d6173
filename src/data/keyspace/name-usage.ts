// name-usage.ts: what the names on a level take, and those on the levels below it down to a depth:
// a sum over all their keys. Keys come in order, so that a name is done with when a key lies behind
// it.
import { prefixRange } from '../../connection/key-range.js'
import { basis, type Level, nameEnd, startsWith } from './level.js'
import type { Source, Usage } from './source.js'

export interface NameUsage {
  /** From the level on; it ends with the separator when there is more below. */
  readonly path: Buffer
  keyCount: number
  bytes: number
  /** Of older revisions and deleted keys; undefined where only the present is known. */
  pastBytes: number | undefined
}

interface LevelUsage {
  /** The largest first. */
  readonly names: readonly NameUsage[]
  /** Smaller names that found no place among them. */
  readonly leftOutCount: number
  readonly total: NameUsage
}

/** More names than anybody reads. A level may have millions, and each takes memory here. */
const namesMaxDefault = 100_000

export async function usageOfNames(
  source: Pick<Source, 'usage'>,
  level: Level,
  { depthMax, namesMax = namesMaxDefault }: { depthMax: number; namesMax?: number },
): Promise<LevelUsage> {
  const base = basis(level)
  const total = empty(base)
  const largest = new Largest(namesMax)
  /** What the last key lies below, outermost first, and where that begins in its keys. */
  const open: { name: NameUsage; below: Buffer }[] = []
  for await (const keys of source.usage(prefixRange(base))) {
    for (let from = 0; from < keys.length; ) {
      const key = keys[from]?.key ?? base
      for (let last = open.at(-1); last && !startsWith(key, last.below); last = open.at(-1)) {
        largest.add(last.name)
        open.pop()
      }
      let to = from + 1
      let at = open.at(-1)?.below.length ?? base.length
      while (open.length < depthMax) {
        const end = nameEnd(key, at, level.separator)
        const name = empty(Buffer.from(key.subarray(base.length, end)))
        if (end === undefined) {
          largest.add(add(name, keys, from, to))
          break
        }
        open.push({ name, below: Buffer.from(key.subarray(0, end)) })
        at = end
      }
      const deepest = open[depthMax - 1]
      if (deepest !== undefined) to = endBelow(keys, from, deepest.below)
      for (const { name } of open) add(name, keys, from, to)
      add(total, keys, from, to)
      from = to
    }
  }
  for (const { name } of open) largest.add(name)
  return { ...largest.sorted(), total }
}

/**
 * Where the keys end that lie below it; the first one does. They are in order: steps that grow as
 * long as they stay below find the end without a look at most of them.
 */
function endBelow(keys: readonly Usage[], first: number, below: Buffer): number {
  let end = first + 1
  for (let step = 1; step > 0; ) {
    const last = keys[end + step - 1]
    const isBelow = last !== undefined && startsWith(last.key, below)
    if (isBelow) end += step
    step = isBelow ? step * 2 : step >> 1
  }
  return end
}

const empty = (path: Buffer): NameUsage => ({ path, keyCount: 0, bytes: 0, pastBytes: undefined })

function add(name: NameUsage, keys: readonly Usage[], from: number, to: number): NameUsage {
  for (let at = from; at < to; at++) {
    const one = keys[at]
    if (one === undefined) break
    if (one.isDeleted !== true) name.keyCount++
    name.bytes += one.sizeBytes
    if (one.pastBytes !== undefined) name.pastBytes = (name.pastBytes ?? 0) + one.pastBytes
  }
  return name
}

/** Keeps the largest names; twice as many as wanted are held before the smaller half goes. */
class Largest {
  readonly #max: number
  #names: NameUsage[] = []
  #leftOutCount = 0

  constructor(max: number) {
    this.#max = max
  }

  add(name: NameUsage): void {
    this.#names.push(name)
    if (this.#names.length >= 2 * this.#max) this.sorted()
  }

  sorted(): Pick<LevelUsage, 'names' | 'leftOutCount'> {
    const size = ({ bytes, pastBytes = 0 }: NameUsage): number => bytes + pastBytes
    this.#names.sort((a, b) => size(b) - size(a) || Buffer.compare(a.path, b.path))
    this.#leftOutCount += Math.max(0, this.#names.length - this.#max)
    this.#names = this.#names.slice(0, this.#max)
    return { names: this.#names, leftOutCount: this.#leftOutCount }
  }
}
