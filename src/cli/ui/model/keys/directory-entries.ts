// This module lists a directory, which is a key prefix. It returns either only
// the subdirectories, for a tree, or all entries in order and a page at a time, for a list.

import { listDirectory } from '../../../../data/keyspace/listing/list-directory.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { keyAfter, prefixEnd } from '../../../../protocol/etcd/key-order.js'
import { prefixRange } from '../../../../protocol/etcd/key-range.js'
import { argToBytes, bytesToArg } from '../../../command-line/arguments/argument.js'
import type { DirectoryEntry, EntryPage, Methods } from '../protocol.js'
import { compareKeys } from './listing.js'
import { toDirectory } from './locate.js'
import { seekToOffset } from './seek.js'

const slash = '/'.charCodeAt(0)

/** The maximum number of subdirectories to return for one directory. */
const maxSubdirectories = 2000

/**
 * The maximum number of entries to scan for subdirectories. A directory with a million keys usually
 * has none, and confirming that would take seconds.
 */
const maxScannedEntries = 10_000

interface Subdirectories {
  names: string[]
  /** Whether a limit was reached, so that there may be more subdirectories. */
  isTruncated: boolean
}

/** Returns the sorted union of the subdirectories that `prefix` has in `sources`. */
export async function listSubdirectories(
  sources: readonly Source[],
  prefix: string,
): Promise<Subdirectories> {
  const listings = await Promise.all(sources.map((source) => scanSubdirectories(source, prefix)))
  const names = [...new Set(listings.flatMap((listing) => listing.names))].sort()
  const isTruncated =
    names.length > maxSubdirectories || listings.some((listing) => listing.isTruncated)
  return { names: names.slice(0, maxSubdirectories), isTruncated }
}

async function scanSubdirectories(source: Source, prefix: string): Promise<Subdirectories> {
  const names: string[] = []
  const directory = toDirectory(prefix)
  let scannedCount = 0
  for await (const batch of listDirectory(source, directory, { depthMax: 1 })) {
    for (const { isDirectory, path } of batch)
      if (isDirectory) names.push(prefix + bytesToArg(path))
    scannedCount += batch.length
    if (names.length > maxSubdirectories || scannedCount > maxScannedEntries)
      return { names, isTruncated: true }
  }
  return { names, isTruncated: false }
}

/**
 * The maximum number of entries in a page. It is large enough that the next page arrives before the
 * user has scrolled through this one.
 */
const maxPageEntries = 1000

/** The number of entries that fill a terminal. */
const terminalPageEntries = 60

/**
 * Returns one page of the keys and subdirectories directly below `prefix`. The page starts after
 * the path `after`, or ends before the path `before`.
 */
export async function listEntries(
  source: Source,
  { prefix, after, before, isShort }: Methods['names']['params'],
): Promise<EntryPage> {
  if (before !== undefined) return listEntriesBefore(source, prefix, before)
  const max = isShort ? terminalPageEntries : maxPageEntries
  const names: DirectoryEntry[] = []
  for await (const batch of listEntriesFrom(
    source,
    prefix,
    after && firstKeyAfter(argToBytes(after)),
  )) {
    names.push(...batch)
    if (names.length > max) return { names: names.slice(0, maxPageEntries), hasMore: true }
  }
  return { names, hasMore: false }
}

/**
 * Returns the page of entries that ends before the path `before`, or the last page if `before` is
 * ''. Keys cannot be read backward, so the function seeks to `maxPageEntries` keys before the end
 * of the page and lists forward. Those keys may form too few entries to fill a terminal, as when
 * all are in one subdirectory. In that case it tries again with the keys that precede them.
 */
async function listEntriesBefore(
  source: Source,
  prefix: string,
  before: string,
): Promise<EntryPage> {
  const directoryRange = prefixRange(argToBytes(prefix))
  let range = before === '' ? directoryRange : { ...directoryRange, range_end: argToBytes(before) }
  for (;;) {
    const [count = 0] = await source.countKeys([range])
    const { key } = (await seekToOffset(source, { range, skip: count - maxPageEntries })).range
    const names: DirectoryEntry[] = []
    for await (const batch of listEntriesFrom(source, prefix, key)) {
      const earlierEntries = batch.filter(
        ({ path }) => before === '' || compareKeys(path, before) < 0,
      )
      names.push(...earlierEntries)
      if (earlierEntries.length < batch.length) break
    }
    const [first] = names
    const hasMore = count > maxPageEntries && first !== undefined
    if (!hasMore || names.length >= terminalPageEntries) return { names, hasMore }
    range = { ...range, range_end: argToBytes(first.path) }
  }
}

async function* listEntriesFrom(
  source: Source,
  prefix: string,
  from: Buffer | '' | undefined,
): AsyncGenerator<DirectoryEntry[]> {
  const options = { depthMax: 1, ...(from && { from }) }
  for await (const batch of listDirectory(source, toDirectory(prefix), options)) {
    yield batch.map(({ isDirectory, path }) => ({
      path: prefix + bytesToArg(path),
      isDirectory,
    }))
  }
}

/**
 * Returns the first key that can follow an entry: the end of the prefix range for a directory, or
 * the next possible key for a key.
 */
const firstKeyAfter = (entryPath: Buffer): Buffer =>
  entryPath.at(-1) === slash ? prefixEnd(entryPath) : keyAfter(entryPath)
