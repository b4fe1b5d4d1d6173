// append.ts: brings a file up to date by adding to its end. One bucket, whose new keys are above
// all others, gets new leaves and new branches above them; the others are written anew, so they
// should be small. Then the meta page that does not count gets a higher transaction id:
//
//     meta 0 | meta 1 | pages in use, and some that no longer are | new pages → synced → meta
//
// No page that either meta can reach is ever written to. So a crash leaves the state of before or
// the new one, and a reader that is under way, even one that copies the file, keeps a whole state.
// The price is room: pages that nobody needs any more stay until the file is written anew.
import type { FileHandle, Files } from '../../platform/files.js'
import { PageBuilder } from './builder.js'
import { readEdge } from './edge.js'
import { type Meta, writeMeta } from './meta.js'
import { PageFile } from './page-file.js'
import { type ActiveMeta, listBuckets, readActiveMeta } from './reader.js'
import { PageSet } from './walk.js'
import { type Bucket, type WriteOptions, writePages } from './writer.js'

interface AppendOptions extends Pick<WriteOptions, 'pause' | 'syncBytes'> {
  files: Files
  /** The bucket of which only new items are given. */
  appendedBucket: string
}

/**
 * Makes `buckets` the contents of a database, lastingly. They are all there are, in ascending order
 * of name. When this throws, the file holds them or what it did before, and may be added to again.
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

/** Nothing for a bucket that is not there: then it begins with the new items. */
async function readBucketEdge(pages: PageFile, name: string): Promise<Pick<Bucket, 'edge'>> {
  const walkOptions = { visitedPages: new PageSet(pages.meta.highWaterMark) }
  const bucket = (await listBuckets(pages, walkOptions)).find(
    (entry) => entry.name.toString() === name,
  )
  return bucket === undefined ? {} : { edge: await readEdge(pages, bucket) }
}

/**
 * bbolt writes its next meta to page 0 when the transaction id is even, else to page 1, and trusts
 * that the one which counts is on the other. So the id has to fit the page.
 */
async function writeNextMeta(
  handle: FileHandle,
  activeMeta: ActiveMeta,
  meta: Meta,
): Promise<void> {
  const pageId = 1 - activeMeta.page
  const nextTxid = activeMeta.txid + 1n
  const txid = nextTxid % 2n === BigInt(pageId) ? nextTxid : nextTxid + 1n
  const page = Buffer.alloc(activeMeta.pageSizeBytes)
  writeMeta(page, pageId, { ...meta, txid })
  await handle.write([page], pageId * activeMeta.pageSizeBytes)
}
