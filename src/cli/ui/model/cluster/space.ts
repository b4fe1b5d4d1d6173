// This module computes the data of the space view: how much space each entry of a directory uses,
// together with the largest children of each entry, for drawing a treemap.

import {
  type EntryUsage,
  measureDirectory,
} from '../../../../data/keyspace/listing/directory-usage.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { bytesToArg } from '../../../command-line/arguments/argument.js'
import { toDirectory } from '../keys/locate.js'
import type { SpaceUsage, Usage } from '../protocol.js'

/** The maximum number of top-level entries. Smaller ones would be too small to see. */
const maxEntries = 300
const maxChildren = 80

/**
 * The number of directory levels to measure. The treemap shows only two, but `pruneTree` skips
 * directories whose only entry is a subdirectory, so it needs the deeper ones.
 */
const maxDepth = 5

/** The maximum number of entries of all depths together. The smallest ones are dropped. */
const maxMeasuredEntries = 50_000

type UsageTree = Usage & { children: UsageTree[] }

export async function loadSpaceUsage(
  source: Pick<Source, 'usage' | 'revision'>,
  prefix: string,
): Promise<Omit<SpaceUsage, 'isFromCopy'>> {
  const measured = await measureDirectory(source, toDirectory(prefix), {
    depthMax: maxDepth,
    entriesMax: maxMeasuredEntries,
  })
  const trees = buildTrees(measured.entries, prefix)
  const entries = trees.slice(0, maxEntries).map(pruneTree)
  const total = { ...toUsage(measured.total, ''), name: prefix }
  return { entries, rest: remainingUsage(total, entries), total, revision: await source.revision() }
}

/** Puts each entry below its directory, and returns the top-level entries in their given order. */
function buildTrees(entries: readonly EntryUsage[], base: string): UsageTree[] {
  const childrenByDirectory = new Map<string, UsageTree[]>()
  const childrenOf = (path: Buffer): UsageTree[] => {
    const id = path.toString('latin1')
    const children = childrenByDirectory.get(id) ?? []
    childrenByDirectory.set(id, children)
    return children
  }
  for (const entry of entries) {
    const { path, nameOffset, isDirectory } = entry
    const children = isDirectory ? childrenOf(path) : []
    childrenOf(path.subarray(0, nameOffset)).push({ ...toUsage(entry, base), children })
  }
  return childrenOf(Buffer.alloc(0))
}

function toUsage({ path, nameOffset, ...figures }: EntryUsage, base: string): Usage {
  const name = base + bytesToArg(path)
  return { ...figures, name, label: bytesToArg(path.subarray(nameOffset)) || name }
}

/** Returns the usage that remains of `total` after subtracting `entries`. */
function remainingUsage(total: Usage, entries: readonly Usage[]): Usage {
  const remainder = (metric: (usage: Usage) => number): number =>
    entries.reduce((sum, entry) => sum - metric(entry), metric(total))
  return {
    name: '',
    label: '',
    isDirectory: false,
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
