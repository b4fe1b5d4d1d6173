// names.ts: what stands on a level: names with more below them for a tree, or everything in order
// for a list, a page at a time.

import { openEnd, prefixEnd, prefixRange } from '../../../connection/key-range.js'
import { listDirectory } from '../../../data/keyspace/list-directory.js'
import type { Source } from '../../../data/keyspace/source.js'
import { argToBytes, bytesToArg } from '../../framework/argument.js'
import { compareKeys } from './listing.js'
import type { DirectoryEntry, EntryPage, Methods } from './protocol.js'
import { seekToOffset } from './seek.js'

const separator = Buffer.from('/')

/** Names on one level of a tree. */
const maxSubdirectories = 2000

/**
 * Keys and names that are looked at for those. In a level of a million keys there are none as a
 * rule, and to be sure of that would take seconds.
 */
const maxScannedEntries = 10_000

interface Subdirectories {
  names: string[]
  /** There may be more. */
  isTruncated: boolean
}

export async function listSubdirectories(
  sources: readonly Source[],
  prefix: string,
): Promise<Subdirectories> {
  const listings = await Promise.all(sources.map((source) => subdirectoriesIn(source, prefix)))
  const names = [...new Set(listings.flatMap((listing) => listing.names))].sort()
  const isTruncated =
    names.length > maxSubdirectories || listings.some((listing) => listing.isTruncated)
  return { names: names.slice(0, maxSubdirectories), isTruncated }
}

async function subdirectoriesIn(source: Source, prefix: string): Promise<Subdirectories> {
  const names: string[] = []
  const level = { prefix: argToBytes(prefix), separator }
  let scannedCount = 0
  for await (const batch of listDirectory(source, level, { depthMax: 1 })) {
    for (const { hasMore, path } of batch) if (hasMore) names.push(prefix + bytesToArg(path))
    scannedCount += batch.length
    if (names.length > maxSubdirectories || scannedCount > maxScannedEntries)
      return { names, isTruncated: true }
  }
  return { names, isTruncated: false }
}

/** Of a list. The next page comes before somebody has scrolled there. */
const maxPageEntries = 1000

/** Of a terminal. */
const terminalPageEntries = 60

export async function listEntries(
  source: Source,
  { prefix, after, before, isShort }: Methods['names']['params'],
): Promise<EntryPage> {
  if (before !== undefined) return listEntriesBefore(source, prefix, before)
  const max = isShort ? terminalPageEntries : maxPageEntries
  const names: DirectoryEntry[] = []
  for await (const batch of entriesFrom(
    source,
    prefix,
    after && firstKeyAfter(argToBytes(after)),
  )) {
    names.push(...batch)
    if (names.length > max) return { names: names.slice(0, maxPageEntries), hasMore: true }
  }
  return { names, hasMore: false }
}

/** Those of the last keys there. If one name has all of these below it, others before it, too. */
async function listEntriesBefore(
  source: Source,
  prefix: string,
  before: string,
): Promise<EntryPage> {
  const directoryRange = prefixRange(argToBytes(prefix))
  let range = before === '' ? directoryRange : { ...directoryRange, range_end: argToBytes(before) }
  for (;;) {
    const [count = 0] = await source.counts([range])
    const { key } = (await seekToOffset(source, { range, skip: count - maxPageEntries })).range
    const names: DirectoryEntry[] = []
    for await (const batch of entriesFrom(source, prefix, key)) {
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

async function* entriesFrom(
  source: Source,
  prefix: string,
  from: Buffer | '' | undefined,
): AsyncGenerator<DirectoryEntry[]> {
  const options = { depthMax: 1, ...(from && { from }) }
  for await (const batch of listDirectory(
    source,
    { prefix: argToBytes(prefix), separator },
    options,
  )) {
    yield batch.map(({ hasMore, path }) => ({
      path: prefix + bytesToArg(path),
      isDirectory: hasMore,
    }))
  }
}

/** The first key that may stand behind a name: behind all that is below it, or the next key. */
const firstKeyAfter = (name: Buffer): Buffer =>
  name.at(-1) === separator[0] ? prefixEnd(name) : Buffer.concat([name, openEnd])
