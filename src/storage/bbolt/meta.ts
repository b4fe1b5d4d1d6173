// This module encodes and decodes the two meta pages at the start of a bbolt file, which point to
// everything else. The valid one with the higher transaction ID is active. In a snapshot file, page
// 0 has the transaction ID 2 and page 1 has the ID 1, but in general either page can be the active
// one. The byte offsets of the fields are:
//
//     16 magic u32     20 version u32   24 page size u32      28 flags u32
//     32 root u64      40 sequence u64  48 freelist page u64  56 high-water mark u64
//     64 txid u64      72 checksum u64: FNV-1a of the bytes from 16 to 72
import {
  pageFlag,
  pageHeaderSize,
  pageSizeMax,
  pageSizeMin,
  readPageId,
  writePageHeader,
  writePageId,
} from './page.js'

export interface Meta {
  pageSizeBytes: number
  /** The page ID of the root bucket. Invariant: 2 <= root < highWaterMark. */
  root: number
  /** The page ID of the freelist, or undefined if the freelist is not persisted. */
  freelist: number | undefined
  /** The first page ID that has never been used, which is the logical file size in pages. */
  highWaterMark: number
  txid: bigint
}

/** The number of bytes that a meta occupies, counted from the start of its page. */
export const metaSize = 80
const magic = 0xed0cdaed
const swappedMagic = 0xedda0ced
const version = 2
const checksumOffset = 72
const noFreelist = 0xffffffffffffffffn

/** Writes `meta` into `page` as page `id` (0 or 1). `page` must be zero-filled. */
export function writeMeta(page: Buffer, id: number, meta: Meta): void {
  writePageHeader(page, { id, flags: pageFlag.meta, count: 0, overflow: 0 })
  page.writeUInt32LE(magic, 16)
  page.writeUInt32LE(version, 20)
  page.writeUInt32LE(meta.pageSizeBytes, 24)
  writePageId(page, meta.root, 32)
  page.writeBigUInt64LE(meta.freelist === undefined ? noFreelist : BigInt(meta.freelist), 48)
  writePageId(page, meta.highWaterMark, 56)
  page.writeBigUInt64LE(meta.txid, 64)
  page.writeBigUInt64LE(fnv1a64(page.subarray(pageHeaderSize, checksumOffset)), checksumOffset)
}

export type MetaReadResult =
  | { meta: Meta }
  /**
   * The reason why the bytes are not a valid meta. `offset` is relative to the start of the page.
   */
  | { offset: number; expected: string; found: string }

/** Reads a meta from the first `metaSize` bytes of a page. */
export function readMeta(page: Buffer): MetaReadResult {
  const foundMagic = page.readUInt32LE(16)
  if (foundMagic === swappedMagic) {
    return {
      offset: 16,
      expected: 'a little-endian database',
      found: 'a database written on a big-endian machine',
    }
  }
  if (foundMagic !== magic) return invalidMeta(16, hex(magic, 8), hex(foundMagic, 8), 'magic')
  const foundVersion = page.readUInt32LE(20)
  if (foundVersion !== version) return invalidMeta(20, `${version}`, `${foundVersion}`, 'version')
  const storedChecksum = page.readBigUInt64LE(checksumOffset)
  const expected = fnv1a64(page.subarray(pageHeaderSize, checksumOffset))
  if (storedChecksum !== expected)
    return invalidMeta(72, hex(expected, 16), hex(storedChecksum, 16), 'meta checksum')
  const pageSizeBytes = page.readUInt32LE(24)
  if (!isValidPageSize(pageSizeBytes)) {
    return invalidMeta(24, 'a power of two from 1024 to 65536', `${pageSizeBytes}`, 'page size')
  }
  const freelist = page.readBigUInt64LE(48)
  return {
    meta: {
      pageSizeBytes,
      root: readPageId(page, 32),
      freelist: freelist === noFreelist ? undefined : readPageId(page, 48),
      highWaterMark: readPageId(page, 56),
      txid: page.readBigUInt64LE(64),
    },
  }
}

export function isValidPageSize(size: number): boolean {
  return size >= pageSizeMin && size <= pageSizeMax && (size & (size - 1)) === 0
}

function invalidMeta(
  offset: number,
  expected: string,
  found: string,
  fieldName: string,
): MetaReadResult {
  return { offset, expected: `${fieldName} ${expected}`, found }
}

function hex(value: number | bigint, digits: number): string {
  return value.toString(16).padStart(digits, '0')
}

function fnv1a64(data: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n
  for (const byte of data) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  return hash
}
