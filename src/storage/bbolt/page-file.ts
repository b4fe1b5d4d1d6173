// `PageFile` reads pages from an open bbolt file. The children of a branch are fetched in batches,
// and pages that are close together in the file are merged into one read, regardless of their order
// in the tree. A sequential file is therefore read in large chunks, and a fragmented one still
// takes few rounds of I/O.
//
// The file is never mapped into memory, so that reading needs the same memory for any file size.
import type { FileHandle } from '../../platform/files/files.js'
import { CorruptionError } from '../errors.js'
import type { CorruptionErrorFactory } from './leaf.js'
import type { Meta } from './meta.js'
import { elementCountLimit, type PageHeader, pageFlag, readPageHeader } from './page.js'

/** A page together with its overflow pages. `offset` is its position in the file. */
export interface PageBlock {
  readonly header: PageHeader
  readonly data: Buffer
  readonly offset: number
}

/** The maximum size of one read, unless a single block is larger. */
const readSizeMax = 384 * 1024

/**
 * The largest gap between two requested pages that is read along with them instead of splitting the
 * read.
 */
const gapSizeMax = 16 * 1024

/**
 * The maximum size of a `PageBlock`. bbolt cannot produce larger ones, because its values are
 * limited to 2 GiB.
 */
const blockSizeMax = 2 ** 31

/**
 * The total size of the pages in one fetch batch, excluding the gaps between them. A branch of the
 * `key` bucket has about 124 children of 4 KiB, which makes two batches; the second is read while
 * the first is processed.
 */
export const fetchBatchBytes = 256 * 1024

/** A contiguous range of the file that has been read into memory. `from` is its file offset. */
interface Extent {
  readonly from: number
  readonly data: Buffer
}

interface PageFileOptions {
  /**
   * If true, memory that is returned with `release()` is reused for other pages. This suits scans
   * that keep no page data. If false, a scan makes the operating system allocate and zero memory
   * for the whole file.
   */
  reusesMemory: boolean
}

export class PageFile {
  readonly file: string
  readonly meta: Meta
  readonly #handle: FileHandle
  readonly #reusesMemory: boolean
  readonly #freeBuffers: Buffer[] = []

  constructor(file: string, handle: FileHandle, meta: Meta, options: PageFileOptions) {
    this.file = file
    this.meta = meta
    this.#handle = handle
    this.#reusesMemory = options.reusesMemory
  }

  offsetOf(id: number): number {
    return id * this.meta.pageSizeBytes
  }

  /**
   * Fetches the pages `ids`, which must all be in range. Their contents are validated later, by
   * `readBlock()`.
   */
  async fetch(ids: readonly number[]): Promise<FetchedPages> {
    const { pageSizeBytes } = this.meta
    const sortedIds = [...ids].sort((a, b) => a - b)
    const spans: { from: number; end: number }[] = []
    for (const id of sortedIds) {
      const from = this.offsetOf(id)
      const end = from + pageSizeBytes
      const last = spans.at(-1)
      const canMerge = last && from - last.end <= gapSizeMax && end - last.from <= readSizeMax
      if (canMerge) last.end = Math.max(last.end, end)
      else spans.push({ from, end })
    }
    if (!this.#reusesMemory) {
      const extents = spans.map(({ from, end }) =>
        this.#readExtent(from, Buffer.allocUnsafeSlow(end - from)),
      )
      return new FetchedPages(await Promise.all(extents))
    }
    // Use one buffer for the whole batch, because in a fragmented file nearly every page is a
    // separate extent.
    const memory = this.#acquireBuffer(spans.reduce((size, { from, end }) => size + end - from, 0))
    let position = 0
    const extents = spans.map(({ from, end }) => {
      const start = position
      position += end - from
      return this.#readExtent(from, memory.subarray(start, position))
    })
    return new FetchedPages(await Promise.all(extents), memory)
  }

  /** Releases the memory of a batch for reuse. The caller must no longer use its pages. */
  release({ memory }: FetchedPages): void {
    if (memory !== undefined) this.#freeBuffers.push(memory)
  }

  /**
   * Validates the header of page `id` and returns its block, or undefined if its overflow pages
   * were not fetched.
   */
  fetchedBlock(id: number, fetched: FetchedPages): PageBlock | undefined {
    const offset = this.offsetOf(id)
    const extent = fetched.extentAt(offset)
    const position = offset - extent.from
    const header = readPageHeader(extent.data, position)
    this.#checkHeader(header, id)
    const end = position + this.#blockSize(header)
    return end <= extent.data.length
      ? { header, data: extent.data.subarray(position, end), offset }
      : undefined
  }

  /**
   * Like `fetchedBlock`, but reads the whole block from the file if it was not fetched completely.
   */
  async readBlock(id: number, fetched: FetchedPages): Promise<PageBlock> {
    const block = this.fetchedBlock(id, fetched)
    if (block !== undefined) return block
    const offset = this.offsetOf(id)
    const extent = fetched.extentAt(offset)
    const header = readPageHeader(extent.data, offset - extent.from)
    // Bypass Node's buffer pool, so that a retained view of the block does not keep unrelated
    // memory alive.
    const { data } = await this.#readExtent(offset, Buffer.allocUnsafeSlow(this.#blockSize(header)))
    return { header, data, offset }
  }

  #blockSize({ overflow }: PageHeader): number {
    return (overflow + 1) * this.meta.pageSizeBytes
  }

  /**
   * Creates the error for damage at a file offset. It is a property so that it can be passed as a
   * callback.
   */
  readonly corruptionError: CorruptionErrorFactory = (offset, expected, found) =>
    new CorruptionError('database', { file: this.file, offset, expected, found })

  #checkHeader({ id, flags, count, overflow }: PageHeader, expectedId: number): void {
    const offset = this.offsetOf(expectedId)
    if (id !== expectedId) throw this.corruptionError(offset, `page ${expectedId}`, `page ${id}`)
    if (!knownFlags.has(flags)) {
      throw this.corruptionError(offset + 8, 'page flags 1, 2, 4 or 16', `page flags ${flags}`)
    }
    if (flags !== pageFlag.freelist && count >= elementCountLimit) {
      throw this.corruptionError(
        offset + 10,
        `fewer than ${elementCountLimit} elements`,
        `${count} elements`,
      )
    }
    const { highWaterMark, pageSizeBytes } = this.meta
    const isInBounds =
      id + overflow < highWaterMark && (overflow + 1) * pageSizeBytes <= blockSizeMax
    if (!isInBounds) {
      const overflowMax = Math.min(highWaterMark - id, blockSizeMax / pageSizeBytes) - 1
      throw this.corruptionError(
        offset + 12,
        `at most ${overflowMax} overflow pages`,
        `${overflow} overflow pages`,
      )
    }
  }

  async #readExtent(from: number, data: Buffer): Promise<Extent> {
    const size = await this.#handle.read(data, from)
    if (size < data.length) {
      throw this.corruptionError(
        from + size,
        `${data.length - size} more bytes`,
        'the end of the file',
      )
    }
    return { from, data }
  }

  /**
   * Returns a buffer of at least `size` bytes. A free buffer that is too small is dropped, so that
   * soon all buffers are large enough for a batch.
   */
  #acquireBuffer(size: number): Buffer {
    const spare = this.#freeBuffers.pop()
    return spare !== undefined && spare.length >= size
      ? spare
      : Buffer.allocUnsafeSlow(Math.max(size, readSizeMax))
  }
}

const knownFlags: ReadonlySet<number> = new Set(Object.values(pageFlag))

/** The extents of the file that one `PageFile.fetch` call has read into memory. */
export class FetchedPages {
  readonly #extents: readonly Extent[]
  /** The buffer that backs all extents, if it is to be reused. */
  readonly memory: Buffer | undefined

  constructor(extents: readonly Extent[], memory?: Buffer) {
    this.#extents = extents
    this.memory = memory
  }

  /** Returns the extent that contains the file offset `offset`, which must have been fetched. */
  extentAt(offset: number): Extent {
    let low = 0
    let high = this.#extents.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const extent = this.#extents[middle]
      if (extent === undefined) break
      if (offset < extent.from) high = middle
      else if (offset >= extent.from + extent.data.length) low = middle + 1
      else return extent
    }
    throw new Error(`internal error: offset ${offset} was not fetched`)
  }
}
