// This module writes a complete bbolt file in one sequential pass. The two meta pages come first in
// the file but depend on all other pages, so there are two ways to produce the same bytes.
// `writeDatabase` writes to a file and fills in the meta pages last. `planDatabase` is for a
// stream, such as a snapshot sent over the network: it computes the meta pages in advance, in an
// extra pass over the item sizes.
//
// Memory use is limited to one or two chunks of pages, the items of the current leaf, and the first
// keys of the pages that have no parent yet. The writer yields to the event loop between chunks and
// about every thousand items, so that a server keeps handling requests while it writes its state.
import assert from 'node:assert'
import { setImmediate } from 'node:timers/promises'
import type { FileHandle, Files } from '../../platform/files/files.js'
import { replaceFile } from '../../platform/files/replace-file.js'
import { createMeta, PageBuilder } from './builder.js'
import type { TreeEdge } from './edge.js'
import { PageIdAllocator, TreeLayout } from './layout.js'
import { Leaf } from './leaf.js'
import { type Meta, writeMeta } from './meta.js'
import { bucketHeaderSize, defaultPageSize, type Item } from './page.js'

export type { Item } from './page.js'

/**
 * A bucket whose items are in memory, in ascending key order. `planDatabase` iterates over the
 * items twice and must see the same ones both times; the other functions iterate once. Buckets must
 * be passed in ascending order of name.
 */
export interface Bucket {
  readonly name: string
  readonly items: Iterable<Item>
  /**
   * When appending to a file, the right edge of the bucket's existing tree (the path from its root
   * to its last leaf), after which `items` are added.
   */
  readonly edge?: TreeEdge
}

/**
 * A bucket whose items are streamed in batches, in ascending key order. A batch has to stay valid
 * only until the next one is requested. It may contain whole leaves of another file, which are
 * faster to copy than their individual items.
 */
export interface BucketStream {
  readonly name: string
  readonly batches: AsyncIterable<Iterable<Item | Leaf>>
}

export interface WriteOptions {
  /** The page size, 4096 by default. Other sizes are used only in tests. */
  pageSizeBytes?: number
  /**
   * Called about every millisecond to let other work run. If it throws, the write is aborted. By
   * default it waits for one turn of the event loop.
   */
  pause?: () => Promise<void>
  /**
   * The number of bytes to write between two syncs. A concurrent sync of another file on the same
   * disk may have to wait for this much data. The default of 16 MiB is large enough that the syncs
   * do not slow down the write.
   */
  syncBytes?: number
}

interface PlannedDatabase {
  readonly sizeBytes: number
  /**
   * Yields the file from start to end in chunks of whole pages, which the caller may keep. It can
   * be called only once.
   */
  chunks(): AsyncGenerator<Buffer, void, void>
}

/** The number of items between two pauses, which is about a millisecond of work for small items. */
const itemsPerPause = 1024

const defaultSyncBytes = 16 * 1024 * 1024

const nextTurn = async (): Promise<void> => setImmediate()

/**
 * Computes the layout from item sizes alone, so that the file size and the meta pages are known
 * before any page is built.
 */
export async function planDatabase(
  buckets: readonly Bucket[],
  options: WriteOptions = {},
): Promise<PlannedDatabase> {
  const { pageSizeBytes, pause } = withDefaults(options)
  const meta = await planMeta(buckets, pageSizeBytes, pause)
  return {
    sizeBytes: meta.highWaterMark * pageSizeBytes,
    async *chunks() {
      yield encodeMetaPages(meta)
      const builder = new PageBuilder(pageSizeBytes)
      yield* buildChunks(builder, buckets, pause)
      assert.deepStrictEqual(builder.meta, meta, 'the items changed between the two passes')
    },
  }
}

/** Writes a database into an empty file, with the meta pages last. It does not do a final sync. */
export async function writeDatabase(
  handle: FileHandle,
  buckets: readonly (Bucket | BucketStream)[],
  options: WriteOptions = {},
): Promise<{ sizeBytes: number }> {
  const builder = new PageBuilder(options.pageSizeBytes ?? defaultPageSize)
  const sizeBytes = await writePages(handle, builder, buckets, options)
  await handle.write([encodeMetaPages(builder.meta)], 0)
  return { sizeBytes }
}

/**
 * Builds the pages for `buckets`, writes them at their file offsets and returns the end offset. It
 * syncs periodically, so that the final sync is short, and so that a concurrent sync of another
 * file does not have to wait until this whole file is on disk.
 */
export async function writePages(
  handle: FileHandle,
  builder: PageBuilder,
  buckets: readonly (Bucket | BucketStream)[],
  { pause = nextTurn, syncBytes = defaultSyncBytes }: Pick<WriteOptions, 'pause' | 'syncBytes'>,
): Promise<number> {
  let position = builder.startOffset
  let syncedPosition = position
  // One write and one sync can be in flight while the next chunk is being filled.
  let pendingWrite: Promise<void> = Promise.resolve()
  let pendingSync = pendingWrite
  try {
    for await (const chunk of buildChunks(builder, buckets, pause)) {
      await pendingWrite
      if (position - syncedPosition >= syncBytes) {
        await pendingSync
        pendingSync = handle.sync()
        // Prevent an unhandled rejection. A failure is reported at the next await, which may be
        // much later.
        pendingSync.catch(() => {})
        syncedPosition = position
      }
      pendingWrite = handle.write([chunk], position).then(() => builder.reuse(chunk))
      pendingWrite.catch(() => {})
      position += chunk.length
    }
  } finally {
    // Wait for pending I/O, because the caller may close the file next.
    await Promise.allSettled([pendingWrite, pendingSync])
  }
  await pendingWrite
  await pendingSync
  return position
}

export interface SaveOptions extends WriteOptions {
  files: Files
  /**
   * The file is renamed into place only after this promise resolves, and not at all if it rejects.
   */
  renameAfter?: Promise<unknown>
}

/**
 * Atomically and durably replaces `file` with a new database, by syncing a temporary file and
 * renaming it.
 */
export async function saveDatabase(
  file: string,
  buckets: readonly (Bucket | BucketStream)[],
  { renameAfter, ...options }: SaveOptions,
): Promise<{ sizeBytes: number }> {
  const { files } = options
  // etcd removes files with this name at startup, so a crash leaves no permanent garbage.
  const tempFile = `${file}.tmp.1`
  return await replaceFile(file, { files, tempFile }, async () => {
    const result = await createDatabase(tempFile, buckets, options)
    await renameAfter
    return result
  })
}

/** Writes a database to a new file and syncs it. The file must not exist yet. */
export async function createDatabase(
  file: string,
  buckets: readonly (Bucket | BucketStream)[],
  options: WriteOptions & { files: Files },
): Promise<{ sizeBytes: number }> {
  await using handle = await options.files.open(file, 'create')
  const result = await writeDatabase(handle, buckets, options)
  await handle.sync()
  return result
}

function withDefaults(options: WriteOptions): Required<Omit<WriteOptions, 'syncBytes'>> {
  return { pageSizeBytes: defaultPageSize, pause: nextTurn, ...options }
}

/** Computes the meta that `PageBuilder` would produce, using only the item sizes. */
async function planMeta(
  buckets: readonly Bucket[],
  pageSizeBytes: number,
  pause: () => Promise<void>,
): Promise<Meta> {
  const ids = new PageIdAllocator()
  const root = new TreeLayout(pageSizeBytes, ids, () => {})
  let count = 0
  for (const { name, items } of buckets) {
    const layout = new TreeLayout(pageSizeBytes, ids, () => {})
    for (const { key, value } of items) {
      layout.add(key.length, value.length)
      if (++count % itemsPerPause === 0) await pause()
    }
    const tree = layout.end({ mayInline: true })
    const inlineSizeBytes = 'root' in tree ? 0 : tree.inlineSizeBytes
    root.add(Buffer.byteLength(name), bucketHeaderSize + inlineSizeBytes)
  }
  const tree = root.end({ mayInline: false })
  assert('root' in tree)
  return createMeta(pageSizeBytes, tree.root, ids.nextId)
}

/**
 * Feeds all buckets to `builder` and yields its chunks, which make up the file after the meta
 * pages.
 */
async function* buildChunks(
  builder: PageBuilder,
  buckets: readonly (Bucket | BucketStream)[],
  pause: () => Promise<void>,
): AsyncGenerator<Buffer, void, void> {
  let count = 0
  for (const bucket of buckets) {
    const isStream = 'batches' in bucket
    builder.beginBucket(bucket.name, isStream ? undefined : bucket.edge)
    for await (const batch of isStream ? bucket.batches : [bucket.items]) {
      for (const item of batch) {
        if (item instanceof Leaf) builder.addLeaf(item)
        else builder.add(item)
        count += item instanceof Leaf ? item.count : 1
        if (builder.readyChunks.length > 0) yield* builder.readyChunks.splice(0)
        else if (count < itemsPerPause) continue
        count = 0
        await pause()
      }
      if (isStream) builder.copyPending()
    }
    builder.endBucket()
  }
  builder.end()
  yield* builder.readyChunks.splice(0)
}

function encodeMetaPages(meta: Meta): Buffer {
  const pages = Buffer.alloc(2 * meta.pageSizeBytes)
  writeMeta(pages, 0, meta)
  writeMeta(pages.subarray(meta.pageSizeBytes), 1, { ...meta, txid: meta.txid - 1n })
  return pages
}
