// This module reads every page of a damaged database once, without following any reference. A page
// is recognized by its header, which contains the page's own ID.
import type { FileHandle } from '../../../platform/files/files.js'
import { ReadWindow } from '../../../platform/files/read-window.js'
import { type Meta, metaSize, readMeta } from '../../../storage/bbolt/meta.js'
import {
  bucketFlag,
  defaultPageSize,
  pageFlag,
  pageHeaderSize,
  pageSizeMax,
  pageSizeMin,
  readPageHeader,
  readPageId,
} from '../../../storage/bbolt/page.js'
import { describeKeyLeaf, type KeyLeaf, tryParseLeaf } from './key-leaf.js'
import { SuspectValues } from './suspect-values.js'

export interface PageScan {
  readonly handle: FileHandle
  readonly pageSizeBytes: number
  readonly pageCount: number
  /** The valid meta pages, newest first. */
  readonly metas: readonly Meta[]
  /** The intact leaves of the `key` bucket by page ID, whether they are in use or free. */
  readonly keyLeaves: readonly (KeyLeaf | undefined)[]
  /** The IDs of the pages that list buckets. Each was the root of a commit. */
  readonly rootIds: readonly number[]
  readonly branchIds: readonly number[]
  /** The IDs of the leaves that are damaged, or belong to another bucket. */
  readonly otherLeafIds: readonly number[]
  readonly suspects: SuspectValues
}

/**
 * A larger block counts as damaged. A leaf has at most four large values, of 1.5 MiB by default.
 */
const blockBytesMax = 128 * 1024 * 1024

/** The part of the file that decides the page size if both meta pages are lost. */
const sampleBytes = 4 * 1024 * 1024

export async function scanPages(handle: FileHandle): Promise<PageScan> {
  const size = await handle.size()
  const window = new ReadWindow(handle)
  const sample = await window.load(0, Math.min(size, sampleBytes))
  const metas = findMetas(sample)
  const pageSizeBytes = metas[0]?.pageSizeBytes ?? findPageSize(sample)
  const pageCount = Math.floor(size / pageSizeBytes)
  const geometry = { pageSizeBytes, pageCount }
  const keyLeaves = new Array<KeyLeaf | undefined>(pageCount)
  const rootIds: number[] = []
  const branchIds: number[] = []
  const otherLeafIds: number[] = []
  const suspects = new SuspectValues()
  for (let id = 2; id < pageCount; id++) {
    const offset = id * pageSizeBytes
    const page = window.peek(offset, pageSizeBytes) ?? (await window.load(offset, pageSizeBytes))
    const blockBytes = blockSizeOf(page, id, geometry)
    if (blockBytes === undefined) continue
    if (page.readUInt16LE(8) === pageFlag.branch) {
      branchIds.push(id)
      continue
    }
    if (page.readUInt32LE(pageHeaderSize) === bucketFlag) {
      rootIds.push(id)
      continue
    }
    const data = window.peek(offset, blockBytes) ?? (await window.load(offset, blockBytes))
    const leaf = isOverwritten(data, id, pageSizeBytes) ? undefined : tryParseLeaf(data, { offset })
    keyLeaves[id] = leaf && describeKeyLeaf(leaf, offset)
    if (leaf !== undefined && keyLeaves[id] !== undefined) suspects.addZeroed(leaf)
    else otherLeafIds.push(id)
  }
  return { handle, ...geometry, metas, keyLeaves, rootIds, branchIds, otherLeafIds, suspects }
}

/** Reads a branch or a leaf with its overflow pages. Returns undefined if there is none at `id`. */
export async function readBlock(scan: PageScan, id: number): Promise<Buffer | undefined> {
  const { handle, pageSizeBytes, pageCount } = scan
  if (id >= pageCount) return undefined
  const header = Buffer.alloc(pageHeaderSize)
  await handle.read(header, id * pageSizeBytes)
  const blockBytes = blockSizeOf(header, id, scan)
  if (blockBytes === undefined) return undefined
  const data = Buffer.allocUnsafeSlow(blockBytes)
  await handle.read(data, id * pageSizeBytes)
  return isOverwritten(data, id, pageSizeBytes) ? undefined : data
}

function blockSizeOf(
  page: Buffer,
  id: number,
  { pageSizeBytes, pageCount }: Pick<PageScan, 'pageSizeBytes' | 'pageCount'>,
): number | undefined {
  if (!isTreePage(page, 0, id)) return undefined
  const { overflow } = readPageHeader(page)
  const blockBytes = (overflow + 1) * pageSizeBytes
  return id + overflow < pageCount && blockBytes <= blockBytesMax ? blockBytes : undefined
}

function isTreePage(bytes: Buffer, offset: number, id: number): boolean {
  const flags = bytes.readUInt16LE(offset + 8)
  return readPageId(bytes, offset) === id && (flags === pageFlag.leaf || flags === pageFlag.branch)
}

/** Returns whether one of the block's overflow pages is the start of another block. */
function isOverwritten(data: Buffer, id: number, pageSizeBytes: number): boolean {
  for (let offset = pageSizeBytes; offset < data.length; offset += pageSizeBytes) {
    if (isTreePage(data, offset, id + offset / pageSizeBytes)) return true
  }
  return false
}

function* pageSizes(): Generator<number> {
  for (let size = pageSizeMin; size <= pageSizeMax; size *= 2) yield size
}

function findMetas(sample: Buffer): Meta[] {
  const metas = [0, ...pageSizes()].flatMap((offset) => {
    if (offset + metaSize > sample.length) return []
    const result = readMeta(sample.subarray(offset))
    const isInPlace = 'meta' in result && (offset === 0 || offset === result.meta.pageSizeBytes)
    return isInPlace ? [result.meta] : []
  })
  return metas.sort((a, b) => Number(b.txid - a.txid))
}

/** Returns the page size at which the most pages have their own ID. */
function findPageSize(sample: Buffer): number {
  let best = { size: defaultPageSize, count: 0 }
  for (const size of pageSizes()) {
    let count = 0
    for (let id = 2; (id + 1) * size <= sample.length; id++) {
      if (isTreePage(sample, id * size, id)) count++
    }
    if (count > best.count) best = { size, count }
  }
  return best.size
}
