// page.ts: the bytes of one page. A page block is one page or several in a row, with one header.
//
//     0        8      10     12        16               16 + 16 × count
//     id u64   flags  count  overflow  element records  keys and values, packed, in order
//
//     branch record   pos u32, key size u32, child page id u64
//     leaf record     flags u32, pos u32, key size u32, value size u32
//
// `pos` counts from the start of its own record to the key; in a leaf the value follows the key.
// All numbers are little-endian: no platform that etcd supports for this file writes others.
import assert from 'node:assert'

export const pageHeaderSize = 16
export const recordSize = 16
export const bucketHeaderSize = 16

export const pageFlag = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 } as const

/** Flag of a leaf record whose value is a bucket. */
export const bucketFlag = 0x01

export const keySizeMax = 32768
export const valueSizeMax = 2 ** 31 - 2

/** The count field of a branch or leaf page stays below this. */
export const elementCountLimit = 0xffff

export const pageSizeMin = 1024
export const pageSizeMax = 65536
export const defaultPageSize = 4096

export interface PageHeader {
  id: number
  flags: number
  count: number
  /** Further pages of the block. */
  overflow: number
}

export interface Item {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** A child page as its parent names it: by the first key in it. */
export interface ChildRef {
  readonly key: Uint8Array
  readonly id: number
}

export function readPageHeader(data: Buffer, offset = 0): PageHeader {
  return {
    id: readPageId(data, offset),
    flags: data.readUInt16LE(offset + 8),
    count: data.readUInt16LE(offset + 10),
    overflow: data.readUInt32LE(offset + 12),
  }
}

export function writePageHeader(page: Buffer, header: PageHeader): void {
  writePageId(page, header.id, 0)
  page.writeUInt16LE(header.flags, 8)
  page.writeUInt16LE(header.count, 10)
  page.writeUInt32LE(header.overflow, 12)
}

/** A page id. Above 2^53 the number is not exact, but far out of any range that is allowed. */
export function readPageId(data: Buffer, offset: number): number {
  return data.readUInt32LE(offset + 4) * 2 ** 32 + data.readUInt32LE(offset)
}

export function writePageId(data: Buffer, id: number, offset: number): void {
  data.writeUInt32LE(id >>> 0, offset)
  data.writeUInt32LE(Math.floor(id / 2 ** 32), offset + 4)
}

/** The items of a leaf as they stand in it: keys and values, each behind the other. */
export interface PackedItems {
  /** Of each item, the size of its key and that of its value. */
  readonly sizes: readonly number[]
  /** All bytes in order, cut anywhere. */
  readonly buffers: readonly Uint8Array[]
}

/** Writes the records and data of a leaf, and zeros to the end of `page`. The header is not its. */
export function writeLeafItems(page: Buffer, { sizes, buffers }: PackedItems, flags: number): void {
  let recordOffset = pageHeaderSize
  let dataOffset = pageHeaderSize + (recordSize / 2) * sizes.length
  let end = dataOffset
  for (let index = 0; index < sizes.length; index += 2) {
    const [keySize = 0, valueSize = 0] = [sizes[index], sizes[index + 1]]
    page.writeUInt32LE(flags, recordOffset)
    page.writeUInt32LE(end - recordOffset, recordOffset + 4)
    page.writeUInt32LE(keySize, recordOffset + 8)
    page.writeUInt32LE(valueSize, recordOffset + 12)
    recordOffset += recordSize
    end += keySize + valueSize
  }
  for (const buffer of buffers) {
    page.set(buffer, dataOffset)
    dataOffset += buffer.length
  }
  assert(dataOffset === end, `leaf data ends at ${dataOffset}, its last item at ${end}`)
  page.fill(0, end)
}

/** Writes the records and keys of a branch, and zeros to the end of `page`. */
export function writeBranchChildren(page: Buffer, children: readonly ChildRef[]): void {
  let recordOffset = pageHeaderSize
  let dataOffset = pageHeaderSize + recordSize * children.length
  for (const { key, id } of children) {
    page.writeUInt32LE(dataOffset - recordOffset, recordOffset)
    page.writeUInt32LE(key.length, recordOffset + 4)
    writePageId(page, id, recordOffset + 8)
    page.set(key, dataOffset)
    recordOffset += recordSize
    dataOffset += key.length
  }
  assert(dataOffset <= page.length, `branch data ends at ${dataOffset}, page at ${page.length}`)
  page.fill(0, dataOffset)
}
