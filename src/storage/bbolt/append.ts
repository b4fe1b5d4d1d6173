// This module updates a bbolt file by appending pages to it. One bucket, whose new keys are greater
// than all existing ones, gets new leaves and new branches above them. All other buckets are
// rewritten in full, so they should be small. The new pages are synced first. Then the inactive
// meta page is overwritten with a higher transaction ID, which commits them. The file looks like
// this:
//
//     meta 0 | meta 1 | existing pages, live and obsolete | new pages
//
// No page that is reachable from either meta page is ever overwritten. A crash therefore leaves
// either the old or the new state, and a concurrent reader, even one that copies the file, sees a
// consistent state. The cost is disk space: obsolete pages remain until the whole file is
// rewritten.
//
// Because pages are never reused, there is no freelist to maintain and no reader to wait for.
import type { FileHandle, Files } from '../../platform/files/files.js'
import { PageBuilder } from './builder.js'
import { readEdge } from './edge.js'
import { type Meta, writeMeta } from './meta.js'
import { PageFile } from './page-file.js'
import { type ActiveMeta, listBuckets, readActiveMeta } from './reader.js'
import { PageSet } from './walk.js'
import { type Bucket, type WriteOptions, writePages } from './writer.js'

interface AppendOptions extends Pick<WriteOptions, 'pause' | 'syncBytes'> {
  files: Files
  /**
   * The name of the bucket that is appended to. For this bucket the caller passes only the new
   * items.
   */
  appendedBucket: string
}

/**
 * Durably makes `buckets` the contents of the database. They must be all of its buckets, in
 * ascending order of name. If this function throws, the file holds either the new or the old
 * contents and can be appended to again.
 */
export async function appendDatabase(
  file: string,
  buckets: readonly Bucket[],
  { files, appendedBucket, ...writeOptions }: AppendOptions,
): Promise<{ sizeBytes: number }> {
  await using handle = await files.open(file, 'write')
  const activeMeta = await readActiveMeta(file, handle)
  const edge = await readBucketEdge(
    new PageFile(file, handle, activeMeta, { reusesMemory: false }),
    appendedBucket,
  )
  const builder = new PageBuilder(activeMeta.pageSizeBytes, activeMeta.highWaterMark)
  const bucketsToWrite = buckets.map((bucket) =>
    bucket.name === appendedBucket ? { ...bucket, ...edge } : bucket,
  )
  const sizeBytes = await writePages(handle, builder, bucketsToWrite, writeOptions)
  await handle.sync()
  await writeNextMeta(handle, activeMeta, builder.meta)
  await handle.sync()
  return { sizeBytes }
}

/**
 * Reads the right edge of a bucket's tree, which is the path from its root to its last leaf. A
 * bucket that does not exist has no edge and will contain only the new items.
 */
async function readBucketEdge(pages: PageFile, name: string): Promise<Pick<Bucket, 'edge'>> {
  const walkOptions = { visitedPages: new PageSet(pages.meta.highWaterMark) }
  const bucket = (await listBuckets(pages, walkOptions)).find(
    (entry) => entry.name.toString() === name,
  )
  return bucket === undefined ? {} : { edge: await readEdge(pages, bucket) }
}

/**
 * Writes `meta` to the inactive meta page. bbolt writes to page 0 for an even transaction ID and to
 * page 1 for an odd one, and assumes that the active meta is on the other page. The parity of the
 * ID must therefore match the page.
 */
async function writeNextMeta(
  handle: FileHandle,
  activeMeta: ActiveMeta,
  meta: Meta,
): Promise<void> {
  const pageId = 1 - activeMeta.pageId
  const nextTxid = activeMeta.txid + 1n
  const txid = nextTxid % 2n === BigInt(pageId) ? nextTxid : nextTxid + 1n
  const page = Buffer.alloc(activeMeta.pageSizeBytes)
  writeMeta(page, pageId, { ...meta, txid })
  await handle.write([page], pageId * activeMeta.pageSizeBytes)
}
