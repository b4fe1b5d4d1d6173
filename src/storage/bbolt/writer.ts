// writer.ts: writes a whole bbolt file in one pass, front to back but for the two metas. What goes
// where is layout.ts's decision and depends on lengths alone. So a reader that can only be fed from
// the front (a snapshot on the wire) gets the metas first, after a pass over the lengths, and a
// file gets them last; the bytes are the same.
//
// Memory: a chunk or two, the items of the leaf that is being filled, and the first keys of pages
// that have no parent yet. Other work runs between chunks and every thousand items, so that a
// server goes on serving while it writes its state.
import assert from 'node:assert'
import path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { FileHandle, Files } from '../../platform/files.js'
import { newMeta, PageBuilder } from './builder.js'
import type { TreeEdge } from './edge.js'
import { PageIdAllocator, TreeLayout } from './layout.js'
import { Leaf } from './leaf.js'
import { type Meta, writeMeta } from './meta.js'
import { bucketHeaderSize, defaultPageSize, type Item } from './page.js'

export type { Item } from './page.js'

/**
 * Items in ascending key order, held in memory. planDatabase() iterates them twice and both times
 * must see the same; the other functions iterate once. Buckets come in ascending order of name.
 */
export interface Bucket {
  readonly name: string
  readonly items: Iterable<Item>
  /** In a file that is added to: what the bucket has there already, in front of `items`. */
  readonly edge?: TreeEdge
}

/**
 * Items in ascending key order, read from elsewhere in batches, each of which has to be good only
 * until the next one is asked for. Whole leaves of another file are copied faster than their items.
 */
export interface BucketStream {
  readonly name: string
  readonly batches: AsyncIterable<Iterable<Item | Leaf>>
}

export interface WriteOptions {
  /** Default 4096. Other sizes are for tests. */
  pageSizeBytes?: number
  /**
   * Lets other work run, every millisecond or so. What it throws ends the writing. Default: a turn
   * of the event loop.
   */
  pause?: () => Promise<void>
  /**
   * Written between two syncs. Who syncs another file of the disk meanwhile waits for so much.
   * Default: 16 MiB, which costs no time.
   */
  syncBytes?: number
}

interface PlannedDatabase {
  readonly sizeBytes: number
  /** The file front to back, in chunks of whole pages; each may be kept. Once only. */
  chunks(): AsyncGenerator<Buffer, void, void>
}

/** Items between two pauses: about a millisecond of work when they are small. */
const itemsPerPause = 1024

const defaultSyncBytes = 16 * 1024 * 1024

const nextTurn = async (): Promise<void> => setImmediate()

/** Computes the layout from lengths alone, so that size and metas are known before any page. */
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

/** Writes a database into an empty file, metas last. Does not sync. */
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
 * Writes what the builder makes of the buckets to its place in the file; returns where that ends.
 * What has gathered goes to the disk now and then: the sync at the end is short, and whoever syncs
 * another file meanwhile does not wait for all of this one.
 */
export async function writePages(
  handle: FileHandle,
  builder: PageBuilder,
  buckets: readonly (Bucket | BucketStream)[],
  { pause = nextTurn, syncBytes = defaultSyncBytes }: Pick<WriteOptions, 'pause' | 'syncBytes'>,
): Promise<number> {
  let position = builder.startBytes
  let syncedPosition = position
  // One write and one sync are under way while the next chunk is being filled.
  let pendingWrite: Promise<void> = Promise.resolve()
  let pendingSync = pendingWrite
  try {
    for await (const chunk of buildChunks(builder, buckets, pause)) {
      await pendingWrite
      if (position - syncedPosition >= syncBytes) {
        await pendingSync
        pendingSync = handle.sync()
        pendingSync.catch(() => {}) // A failure is seen at the next await, which may be a while.
        syncedPosition = position
      }
      pendingWrite = handle.write([chunk], position).then(() => builder.reuse(chunk))
      pendingWrite.catch(() => {})
      position += chunk.length
    }
  } finally {
    // The caller may close the file next.
    await Promise.allSettled([pendingWrite, pendingSync])
  }
  await pendingWrite
  await pendingSync
  return position
}

export interface SaveOptions extends WriteOptions {
  files: Files
  /** The file takes its place only after this, and not at all if it fails. */
  after?: Promise<unknown>
}

/** Writes a database beside `file`, syncs it and renames it into place, lastingly. */
export async function saveDatabase(
  file: string,
  buckets: readonly (Bucket | BucketStream)[],
  { after, ...options }: SaveOptions,
): Promise<{ sizeBytes: number }> {
  const { files } = options
  // etcd removes files of this name when it starts, so nothing is left behind for good.
  const tempFile = `${file}.tmp.1`
  await files.remove(tempFile)
  try {
    const result = await createDatabase(tempFile, buckets, options)
    await after
    await files.rename(tempFile, file)
    await files.syncDir(path.dirname(file))
    return result
  } catch (error) {
    await files.remove(tempFile)
    throw error
  }
}

/** Writes a database into a file that must not exist, and syncs it. */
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

/** The same decisions as PageBuilder takes, from lengths. */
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
  return newMeta(pageSizeBytes, tree.root, ids.next)
}

/** Drives the builder to its end and yields its chunks: the file from page 2 on. */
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
