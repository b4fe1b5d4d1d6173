// This module opens a bbolt file of any size for reading. It supports the structure that etcd uses:
// top-level buckets without nested buckets. It never writes, does not need a freelist, and ignores
// any bytes after the last used page, such as a snapshot's digest or preallocated space.
import type { FileHandle, Files } from '../../platform/files/files.js'
import { CorruptionError } from '../errors.js'
import { Leaf } from './leaf.js'
import { type Meta, type MetaReadResult, metaSize, readMeta } from './meta.js'
import {
  bucketHeaderSize,
  pageFlag,
  pageHeaderSize,
  pageSizeMax,
  pageSizeMin,
  readPageHeader,
  readPageId,
} from './page.js'
import { PageFile } from './page-file.js'
import { PageSet, type WalkOptions, walkLeaves } from './walk.js'

export { Leaf } from './leaf.js'

export interface Database extends AsyncDisposable {
  readonly file: string
  readonly pageSizeBytes: number
  /**
   * The logical size of the database: the high-water mark times the page size. The file may be
   * longer but is never shorter.
   */
  readonly sizeBytes: number
  /** The names of the buckets, in ascending order. */
  readonly bucketNames: readonly string[]
  /** Yields the bucket's leaves in key order, or nothing if the bucket does not exist. */
  leaves(bucket: string): AsyncGenerator<Leaf, void, void>
  /**
   * Yields the bucket's leaves in batches, for full scans. Memory is reused, so each batch is valid
   * only until the next one is requested.
   */
  scanLeaves(bucket: string): AsyncIterable<readonly Leaf[]>
  /** Returns the bucket's last leaf without reading the others. */
  lastLeaf(bucket: string): Promise<Leaf | undefined>
  /** Reads `size` bytes at a file offset, such as one returned by `Leaf.offset`. */
  read(offset: number, size: number): Promise<Buffer>
  /** Returns the value of `key`. It scans the bucket linearly, so use it only for small buckets. */
  get(bucket: string, key: Uint8Array): Promise<Buffer | undefined>
  close(): Promise<void>
}

/** A bucket's entry in the root tree. */
export interface BucketEntry {
  readonly name: Buffer
  /** The bucket header, followed by the leaf if the bucket is inline. */
  readonly value: Buffer
  /** The file offset of `value`. */
  readonly offset: number
}

/**
 * The maximum number of buckets, which bounds the memory for their entries. etcd has only ten, so a
 * file that exceeds the limit is not an etcd database.
 */
const bucketsMax = 1024

/** Opens a database for reading. Throws CorruptionError if the file is not a usable database. */
export async function openDatabase(
  file: string,
  options: { files: Pick<Files, 'open'> },
): Promise<Database> {
  const handle = await options.files.open(file, 'read')
  try {
    const pages = new PageFile(file, handle, await readActiveMeta(file, handle), {
      reusesMemory: false,
    })
    const visitedPages = new PageSet(pages.meta.highWaterMark)
    const buckets = await listBuckets(pages, { visitedPages })
    return toDatabase(pages, buckets, handle)
  } catch (error) {
    await handle.close()
    throw error
  }
}

const scanOptions = { reusesMemory: true }

function toDatabase(
  pages: PageFile,
  buckets: readonly BucketEntry[],
  handle: FileHandle,
): Database {
  const { pageSizeBytes, highWaterMark } = pages.meta
  const bucketsByName = new Map(buckets.map((bucket) => [bucket.name.toString(), bucket]))
  async function* leafBatches(pageFile: PageFile, name: string, isLastOnly = false) {
    const bucket = bucketsByName.get(name)
    if (bucket === undefined) return
    yield* readBucketLeaves(pageFile, bucket, {
      visitedPages: new PageSet(highWaterMark),
      isLastOnly,
    })
  }
  async function* leaves(name: string, isLastOnly = false): AsyncGenerator<Leaf, void, void> {
    for await (const batch of leafBatches(pages, name, isLastOnly)) yield* batch
  }
  return {
    file: pages.file,
    pageSizeBytes,
    sizeBytes: highWaterMark * pageSizeBytes,
    bucketNames: [...bucketsByName.keys()],
    leaves: (name) => leaves(name),
    scanLeaves: (name) =>
      leafBatches(new PageFile(pages.file, handle, pages.meta, scanOptions), name),
    async lastLeaf(name) {
      for await (const leaf of leaves(name, true)) return leaf
      return undefined
    },
    async read(offset, size) {
      const data = Buffer.allocUnsafeSlow(size)
      const bytesRead = await handle.read(data, offset)
      if (bytesRead === size) return data
      throw pages.corruptionError(
        offset + bytesRead,
        `${size - bytesRead} more bytes`,
        'the end of the file',
      )
    },
    async get(name, key) {
      for await (const leaf of leaves(name)) {
        for (let index = 0; index < leaf.count; index++) {
          if (Buffer.compare(leaf.key(index), key) === 0) return leaf.value(index)
        }
      }
      return undefined
    },
    close: () => handle.close(),
    [Symbol.asyncDispose]: () => handle.close(),
  }
}

/** The `WalkOptions` that are shared by all tree walks over one file. */
type FileWalkOptions = Omit<WalkOptions, 'holdsBuckets'>

/** Returns the bucket entries of the root tree. */
export async function listBuckets(
  pages: PageFile,
  walkOptions: FileWalkOptions,
): Promise<BucketEntry[]> {
  const root = { id: pages.meta.root, referenceOffset: 32 }
  const buckets: BucketEntry[] = []
  for await (const leaves of walkLeaves(pages, root, { ...walkOptions, holdsBuckets: true })) {
    for (const leaf of leaves) {
      for (let index = 0; index < leaf.count; index++) {
        const name = leaf.key(index)
        buckets.push({ name, value: leaf.value(index), offset: leaf.offset(index) + name.length })
      }
      if (buckets.length > bucketsMax) {
        throw pages.corruptionError(leaf.offset(0), `at most ${bucketsMax} buckets`, 'more')
      }
    }
  }
  return buckets
}

/** Yields the leaves of one bucket in batches, whether the bucket is a tree or is inline. */
export async function* readBucketLeaves(
  pages: PageFile,
  { value, offset }: BucketEntry,
  walkOptions: FileWalkOptions,
): AsyncGenerator<readonly Leaf[], void, void> {
  if (value.length < bucketHeaderSize) {
    throw pages.corruptionError(
      offset,
      `a bucket of at least ${bucketHeaderSize} bytes`,
      `${value.length}`,
    )
  }
  const root = readPageId(value, 0)
  if (root === 0) {
    yield [parseInlineLeaf(pages, value.subarray(bucketHeaderSize), offset + bucketHeaderSize)]
  } else {
    yield* walkLeaves(
      pages,
      { id: root, referenceOffset: offset },
      { ...walkOptions, holdsBuckets: false },
    )
  }
}

/** Parses the leaf of an inline bucket. `offset` is the file offset of `data`. */
export function parseInlineLeaf(pages: PageFile, data: Buffer, offset: number): Leaf {
  if (data.length < pageHeaderSize) {
    throw pages.corruptionError(
      offset,
      `an inline page of at least ${pageHeaderSize} bytes`,
      `${data.length}`,
    )
  }
  const { id, flags, count, overflow } = readPageHeader(data)
  if (id !== 0 || flags !== pageFlag.leaf || overflow !== 0) {
    const found = `page ${id} with flags ${flags} and ${overflow} overflow pages`
    throw pages.corruptionError(offset, 'an inline leaf with id 0', found)
  }
  return new Leaf({ data, count, offset, holdsBuckets: false }, pages.corruptionError)
}

export interface ActiveMeta extends Meta {
  /** The ID of the page that holds this meta. */
  pageId: 0 | 1
}

/**
 * Returns the active meta, which is the valid one with the higher transaction ID, after checking it
 * against the file size.
 */
export async function readActiveMeta(file: string, handle: FileHandle): Promise<ActiveMeta> {
  const size = await handle.size()
  const first = await readMetaAt(handle, 0)
  const second =
    'meta' in first
      ? await readSecondMetaAt(handle, first.meta.pageSizeBytes)
      : await findSecondMeta(handle, size)
  const active = newerMeta(first, second)
  if (!('meta' in active)) throw new CorruptionError('database', { file, ...active })
  const { pageSizeBytes, root, highWaterMark } = active.meta
  const page = active === first ? 0 : 1
  const corruptionError = (offset: number, expected: string, found: string) => {
    const metaOffset = page * pageSizeBytes
    return new CorruptionError('database', { file, offset: metaOffset + offset, expected, found })
  }
  if (highWaterMark < 3) throw corruptionError(56, 'at least 3 pages', `${highWaterMark}`)
  if (highWaterMark * pageSizeBytes > size) {
    const found = `${highWaterMark} pages of ${pageSizeBytes} bytes`
    throw corruptionError(56, `no more than the ${size} bytes of the file`, found)
  }
  if (root < 2 || root >= highWaterMark) {
    throw corruptionError(32, `a root page from 2 to ${highWaterMark - 1}`, `page ${root}`)
  }
  return { ...active.meta, pageId: page }
}

/** Returns an error for each damaged meta page, even if the other one makes the file usable. */
export async function checkMetaPages(file: string, handle: FileHandle): Promise<CorruptionError[]> {
  const first = await readMetaAt(handle, 0)
  const second =
    'meta' in first
      ? await readSecondMetaAt(handle, first.meta.pageSizeBytes)
      : await findSecondMeta(handle, await handle.size())
  const secondOffset = 'meta' in first ? first.meta.pageSizeBytes : 0
  const damage: CorruptionError[] = []
  for (const [result, pageOffset] of [[first, 0] as const, [second, secondOffset] as const]) {
    if ('meta' in result) continue
    const offset = pageOffset + result.offset
    damage.push(new CorruptionError('database', { file, ...result, offset }))
  }
  return damage
}

function newerMeta(first: MetaReadResult, second: MetaReadResult): MetaReadResult {
  if (!('meta' in second)) return first
  if (!('meta' in first)) return second
  return second.meta.txid > first.meta.txid ? second : first
}

async function readMetaAt(handle: FileHandle, offset: number): Promise<MetaReadResult> {
  const page = Buffer.alloc(metaSize)
  const size = await handle.read(page, offset)
  if (size === metaSize) return readMeta(page)
  return { offset: size, expected: 'a bbolt database', found: 'the end of the file' }
}

/**
 * Reads the second meta page at `offset`. That page starts one page into the file, so it is valid
 * only if the page size that it records equals `offset`.
 */
async function readSecondMetaAt(handle: FileHandle, offset: number): Promise<MetaReadResult> {
  const result = await readMetaAt(handle, offset)
  if (!('meta' in result) || result.meta.pageSizeBytes === offset) return result
  return { offset: 24, expected: `${offset}`, found: `page size ${result.meta.pageSizeBytes}` }
}

/**
 * Searches for the second meta page by trying every valid page size. The page size is unknown when
 * the first meta is damaged.
 */
async function findSecondMeta(handle: FileHandle, size: number): Promise<MetaReadResult> {
  for (let offset = pageSizeMin; offset <= pageSizeMax && offset < size; offset *= 2) {
    const result = await readSecondMetaAt(handle, offset)
    if ('meta' in result) return result
  }
  return { offset: 0, expected: 'a meta page', found: 'none' }
}
