// names.ts: what stands on a level: names with more below them for a tree, or everything in order
// for a list, a page at a time.

import { openEnd, prefixEnd, prefixRange } from '../../../connection/key-range.js'
import { namesOf } from '../../../data/keyspace/names.js'
import type { Source } from '../../../data/keyspace/source.js'
import { argument, bytes } from '../../framework/argument.js'
import { inOrder } from './listing.js'
import { placeOf } from './place.js'
import type { Name, Names, Questions } from './protocol.js'

const separator = Buffer.from('/')

/** Names on one level of a tree. */
const levelsMax = 2000

/**
 * Keys and names that are looked at for those. In a level of a million keys there are none as a
 * rule, and to be sure of that would take seconds.
 */
const lookedMax = 10_000

interface Levels {
  names: string[]
  /** There may be more. */
  isCut: boolean
}

export async function levelsBelow(sources: readonly Source[], prefix: string): Promise<Levels> {
  const found = await Promise.all(sources.map((source) => levelsIn(source, prefix)))
  const names = [...new Set(found.flatMap((one) => one.names))].sort()
  const isCut = names.length > levelsMax || found.some((one) => one.isCut)
  return { names: names.slice(0, levelsMax), isCut }
}

async function levelsIn(source: Source, prefix: string): Promise<Levels> {
  const names: string[] = []
  const level = { prefix: bytes(prefix), separator }
  let looked = 0
  for await (const found of namesOf(source, level, { depthMax: 1 })) {
    for (const { hasMore, path } of found) if (hasMore) names.push(prefix + argument(path))
    looked += found.length
    if (names.length > levelsMax || looked > lookedMax) return { names, isCut: true }
  }
  return { names, isCut: false }
}

/** Of a list. The next page comes before somebody has scrolled there. */
const pageMax = 1000

/** Of a terminal. */
const screenMax = 60

export async function namesBelow(
  source: Source,
  { prefix, after, before, isShort }: Questions['names']['ask'],
): Promise<Names> {
  if (before !== undefined) return namesBefore(source, prefix, before)
  const max = isShort ? screenMax : pageMax
  const names: Name[] = []
  for await (const some of namesFrom(source, prefix, after && behind(bytes(after)))) {
    names.push(...some)
    if (names.length > max) return { names: names.slice(0, pageMax), hasMore: true }
  }
  return { names, hasMore: false }
}

/** Those of the last keys there. If one name has all of these below it, others before it, too. */
async function namesBefore(source: Source, prefix: string, before: string): Promise<Names> {
  const all = prefixRange(bytes(prefix))
  let range = before === '' ? all : { ...all, range_end: bytes(before) }
  for (;;) {
    const [count = 0] = await source.counts([range])
    const { key } = (await placeOf(source, { range, skip: count - pageMax })).range
    const names: Name[] = []
    for await (const some of namesFrom(source, prefix, key)) {
      const own = some.filter(({ path }) => before === '' || inOrder(path, before) < 0)
      names.push(...own)
      if (own.length < some.length) break
    }
    const [first] = names
    const hasMore = count > pageMax && first !== undefined
    if (!hasMore || names.length >= screenMax) return { names, hasMore }
    range = { ...range, range_end: bytes(first.path) }
  }
}

async function* namesFrom(
  source: Source,
  prefix: string,
  from: Buffer | '' | undefined,
): AsyncGenerator<Name[]> {
  const options = { depthMax: 1, ...(from && { from }) }
  for await (const found of namesOf(source, { prefix: bytes(prefix), separator }, options)) {
    yield found.map(({ hasMore, path }) => ({ path: prefix + argument(path), isLevel: hasMore }))
  }
}

/** The first key that may stand behind a name: behind all that is below it, or the next key. */
const behind = (name: Buffer): Buffer =>
  name.at(-1) === separator[0] ? prefixEnd(name) : Buffer.concat([name, openEnd])
