// This module computes the data of the space view: how much space each entry of a directory uses,
// together with the largest children of each entry, for drawing a treemap.

import { childPrefix } from '../../../../data/keyspace/key-directory.js'
import {
  type EntryUsage,
  measureDirectory,
} from '../../../../data/keyspace/listing/directory-usage.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { argToBytes, bytesToArg } from '../../../framework/arguments/argument.js'
import { splitKey } from '../format.js'
import type { SpaceUsage, Usage } from '../protocol.js'

/** The maximum number of top-level entries. Smaller ones would be too small to see. */
const maxEntries = 300
const maxChildren = 80

/**
 * The number of directory levels to measure. The treemap shows only two, but `pruneTree` skips
 * directories whose only entry is a subdirectory, so it needs the deeper ones.
 */
const maxDepth = 5

type UsageTree = Usage & { children: UsageTree[] }

export async function loadSpaceUsage(
  source: Pick<Source, 'usage'>,
  prefix: string,
): Promise<SpaceUsage> {
  const directory = { prefix: argToBytes(prefix), separator: Buffer.from('/') }
  const base = bytesToArg(childPrefix(directory))
  const measured = await measureDirectory(source, directory, {
    depthMax: maxDepth,
    entriesMax: 50_000,
  })
  const toTree = ({ path, ...sizes }: EntryUsage): UsageTree => {
    const { keyCount, bytes: size, pastBytes } = sizes
    return { name: base + bytesToArg(path), keyCount, bytes: size, pastBytes, children: [] }
  }
  const trees = new Map(
    measured.entries.map((entry) => [base + bytesToArg(entry.path), toTree(entry)]),
  )
  const topLevel: UsageTree[] = []
  for (const tree of trees.values()) {
    const parent = trees.get(splitKey(tree.name)[0])
    ;(parent?.children ?? topLevel).push(tree)
  }
  const names = topLevel.slice(0, maxEntries).map(pruneTree)
  const total = { ...toTree(measured.total), name: prefix }
  return { entries: names, rest: remainingUsage(total, names), total }
}

/** Returns the usage that remains of `total` after subtracting `entries`. */
function remainingUsage(total: Usage, entries: readonly Usage[]): Usage {
  const remainder = (metric: (usage: Usage) => number): number =>
    entries.reduce((sum, entry) => sum - metric(entry), metric(total))
  return {
    name: '',
    keyCount: remainder(({ keyCount }) => keyCount),
    bytes: remainder(({ bytes: size }) => size),
    pastBytes: total.pastBytes && remainder(({ pastBytes = 0 }) => pastBytes),
  }
}

/**
 * Reduces a tree to one level of children, taken from the first depth that has more than one entry.
 */
function pruneTree(tree: UsageTree): Usage {
  let node = tree
  for (
    let [firstChild, secondChild] = node.children;
    firstChild !== undefined && !secondChild && firstChild.children.length > 0;
  ) {
    node = firstChild
    ;[firstChild, secondChild] = node.children
  }
  const children = node.children.slice(0, maxChildren).map((entry) => ({ ...entry, children: [] }))
  return {
    ...tree,
    children: children.length === 0 ? [] : [...children, remainingUsage(node, children)],
  }
}
