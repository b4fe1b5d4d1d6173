// space.ts: what the names on a level take, with the largest names below each, for a picture.

import { basis } from '../../../data/keyspace/level.js'
import { type NameUsage, usageOfNames } from '../../../data/keyspace/name-usage.js'
import type { Source } from '../../../data/keyspace/source.js'
import { argument, bytes } from '../../framework/argument.js'
import type { Space, Usage } from './protocol.js'

/** On one level of the picture. Smaller names could not be seen. */
const namesMax = 300
const belowMax = 80

/** A lone name in a name is no level of its own, so some more are read than are shown. */
const depthMax = 5

type Tree = Usage & { below: Tree[] }

export async function spaceOf(source: Pick<Source, 'usage'>, prefix: string): Promise<Space> {
  const level = { prefix: bytes(prefix), separator: Buffer.from('/') }
  const base = argument(basis(level))
  const found = await usageOfNames(source, level, { depthMax, namesMax: 50_000 })
  const usage = ({ path, ...sizes }: NameUsage): Tree => {
    const { keyCount, bytes: size, pastBytes } = sizes
    return { name: base + argument(path), keyCount, bytes: size, pastBytes, below: [] }
  }
  const trees = new Map(found.names.map((one) => [base + argument(one.path), usage(one)]))
  const top: Tree[] = []
  for (const tree of trees.values()) {
    const parent = trees.get(above(tree.name))
    ;(parent?.below ?? top).push(tree)
  }
  const names = top.slice(0, namesMax).map(shown)
  const total = { ...usage(found.total), name: prefix }
  return { names, rest: restOf(total, names), total }
}

/** What is left of a sum. */
function restOf(total: Usage, names: readonly Usage[]): Usage {
  const left = (of: (usage: Usage) => number): number =>
    names.reduce((sum, one) => sum - of(one), of(total))
  return {
    name: '',
    keyCount: left(({ keyCount }) => keyCount),
    bytes: left(({ bytes: size }) => size),
    pastBytes: total.pastBytes && left(({ pastBytes = 0 }) => pastBytes),
  }
}

const above = (name: string): string => name.slice(0, name.replace(/\/$/, '').lastIndexOf('/') + 1)

/** With one level below it: the first that has more than one name. */
function shown(tree: Tree): Usage {
  let level = tree
  for (let [only, other] = level.below; only !== undefined && !other && only.below.length > 0; ) {
    level = only
    ;[only, other] = level.below
  }
  const below = level.below.slice(0, belowMax).map((one) => ({ ...one, below: [] }))
  return { ...tree, below: below.length === 0 ? [] : [...below, restOf(level, below)] }
}
