// This module checks the consistency of a whole bbolt file: every page must be referenced only
// once, be at the right position, have its keys in order, and be either in use or free. The check
// records each problem and continues past it. A caller that also needs the contents receives every
// intact leaf, so that one pass serves both purposes.
import type { FileHandle, Files } from '../../platform/files/files.js'
import { CorruptionError } from '../errors.js'
import type { Leaf } from './leaf.js'
import { pageFlag, pageHeaderSize, readPageId } from './page.js'
import { PageFile } from './page-file.js'
import { listBuckets, readActiveMeta, readBucketLeaves } from './reader.js'
import { PageSet } from './walk.js'

export interface DatabaseCheckResult {
  readonly pageSizeBytes: number
  /**
   * The logical size of the database: the high-water mark times the page size. This includes free
   * pages.
   */
  readonly sizeBytes: number
  /** The first `findingsMax` problems. A file full of garbage could have millions. */
  readonly findings: readonly CorruptionError[]
  /** The total number of problems, including those that are not in `findings`. */
  readonly findingCount: number
}

interface CheckOptions {
  files: Pick<Files, 'open'>
  /** Called for each bucket, in order, before its leaves. */
  onBucket?: (name: Buffer) => void
  /**
   * Called for each intact leaf of the current bucket. The leaf is valid only until the callback
   * returns.
   */
  onLeaf?: (leaf: Leaf) => void
}

const findingsMax = 100

/**
 * Checks the database in `file`. Throws CorruptionError only if neither meta page is usable; all
 * other damage is returned in `findings`.
 */
export async function checkDatabase(
  file: string,
  options: CheckOptions,
): Promise<DatabaseCheckResult> {
  await using handle = await options.files.open(file, 'read')
  return await checkOpenFile(file, handle, options)
}

async function checkOpenFile(
  file: string,
  handle: FileHandle,
  { onBucket, onLeaf }: CheckOptions,
): Promise<DatabaseCheckResult> {
  const meta = await readActiveMeta(file, handle)
  // Two readers are needed. The bucket entries must stay valid while the buckets are scanned, so
  // they are read through `pages`, which never reuses its buffers. The buckets' contents are read
  // through `scanPages`, which reuses them.
  const pages = new PageFile(file, handle, meta, { reusesMemory: false })
  const scanPages = new PageFile(file, handle, meta, { reusesMemory: true })
  const findings: CorruptionError[] = []
  let findingCount = 0
  const onDamage = (error: CorruptionError): void => {
    if (++findingCount <= findingsMax) findings.push(error)
  }
  const walkOptions = { visitedPages: new PageSet(meta.highWaterMark), isStrict: true, onDamage }
  const buckets = await listBuckets(pages, walkOptions)
  for (const bucket of buckets) {
    onBucket?.(bucket.name)
    await catchCorruption(onDamage, async () => {
      for await (const leaves of readBucketLeaves(scanPages, bucket, walkOptions)) {
        for (const leaf of leaves) onLeaf?.(leaf)
      }
    })
  }
  // A damaged page hides its whole subtree, whose pages would all be reported as leaked. The
  // freelist is therefore checked only if there is no damage.
  if (findingCount === 0 && meta.freelist !== undefined) {
    const freelist = meta.freelist
    await catchCorruption(onDamage, () =>
      checkFreelist(pages, freelist, walkOptions.visitedPages, onDamage),
    )
  }
  const { pageSizeBytes, highWaterMark } = meta
  return { pageSizeBytes, sizeBytes: highWaterMark * pageSizeBytes, findings, findingCount }
}

async function catchCorruption(
  onDamage: (error: CorruptionError) => void,
  work: () => Promise<void>,
) {
  try {
    await work()
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error
    onDamage(error)
  }
}

/** Checks that every page is either reachable or on the persisted freelist, but not both. */
async function checkFreelist(
  pages: PageFile,
  id: number,
  visitedPages: PageSet,
  onDamage: (error: CorruptionError) => void,
): Promise<void> {
  const { highWaterMark } = pages.meta
  if (id < 2 || id >= highWaterMark) {
    throw pages.corruptionError(48, `a freelist page from 2 to ${highWaterMark - 1}`, `page ${id}`)
  }
  const block = await pages.readBlock(id, await pages.fetch([id]))
  const { header, data, offset } = block
  if (header.flags !== pageFlag.freelist) {
    throw pages.corruptionError(offset + 8, 'a freelist page', `page flags ${header.flags}`)
  }
  for (let at = 0; at <= header.overflow; at++) markFree(id + at, offset)
  for (const { id: freeId, at } of readFreePageIds(pages, data, offset, header.count))
    markFree(freeId, at)
  for (let page = 2; page < highWaterMark; page++) {
    if (visitedPages.has(page)) continue
    onDamage(
      pages.corruptionError(pages.offsetOf(page), 'a page in use or free', `neither: page ${page}`),
    )
  }

  function markFree(page: number, at: number): void {
    if (page < 2 || page >= highWaterMark) {
      onDamage(
        pages.corruptionError(at, `a free page from 2 to ${highWaterMark - 1}`, `page ${page}`),
      )
    } else if (visitedPages.has(page)) {
      onDamage(pages.corruptionError(at, `page ${page} to be free`, 'it is used or listed already'))
    } else {
      visitedPages.add(page)
    }
  }
}

/**
 * Yields the page IDs on a freelist page. With 0xffff or more IDs, the count does not fit in the
 * header and is stored before the IDs.
 */
function* readFreePageIds(
  pages: PageFile,
  data: Buffer,
  offset: number,
  headerCount: number,
): Generator<{ id: number; at: number }> {
  const isLong = headerCount === 0xffff
  const start = isLong ? pageHeaderSize + 8 : pageHeaderSize
  const count = isLong ? readPageId(data, pageHeaderSize) : headerCount
  const capacity = Math.floor((data.length - start) / 8)
  if (count > capacity)
    throw pages.corruptionError(offset + 10, `at most ${capacity} free pages`, `${count}`)
  for (let at = start; at < start + 8 * count; at += 8) {
    yield { id: readPageId(data, at), at: offset + at }
  }
}
