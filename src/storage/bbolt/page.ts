// This module defines the byte layout of a bbolt page. A block is a page together with its overflow
// pages, which follow it directly and share its header.
//
//     offset   0        8      10     12        16               16 + 16 × count
//     field    id u64   flags  count  overflow  element records  keys and values, in order
//
//     branch record   pos u32, key size u32, child page id u64
//     leaf record     flags u32, pos u32, key size u32, value size u32
//
// `pos` is the distance from the start of the record to its key. In a leaf, the value follows the
// key. bbolt uses the byte order of the machine; only little-endian files are supported here.
//
// The key of a branch record must be exactly the first key of its child. A file that breaks this
// rule passes most checks, but crashes etcd at its next compaction. A bucket with one small leaf is
// stored inline in its parent's value, as the root ID 0 followed by a page without an ID.
import assert from 'node:assert'

export const pageHeaderSize = 16
export const recordSize = 16
export const bucketHeaderSize = 16

export const pageFlag = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 } as const

/** The flag that marks a leaf record whose value is a bucket. */
export const bucketFlag = 0x01

export const keySizeMax = 32768
export const valueSizeMax = 2 ** 31 - 2

/** The exclusive upper limit for the count field of a branch or leaf page. */
export const elementCountLimit = 0xffff

export const pageSizeMin = 1024
export const pageSizeMax = 65536
export const defaultPageSize = 4096

export interface PageHeader {
  id: number
  flags: number
  count: number
  /** The number of overflow pages that follow this page. */
  overflow: number
}

export interface Item {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** A branch's reference to a child page: the first key in the child, and its page ID. */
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

/**
 * Reads a 64-bit page ID. A value above 2^53 is rounded, but it is far outside the valid range
 * anyway.
 */
export function readPageId(data: Buffer, offset: number): number {
  return data.readUInt32LE(offset + 4) * 2 ** 32 + data.readUInt32LE(offset)
}

export function writePageId(data: Buffer, id: number, offset: number): void {
  data.writeUInt32LE(id >>> 0, offset)
  data.writeUInt32LE(Math.floor(id / 2 ** 32), offset + 4)
}

/** The items of a leaf in their stored form, with each key followed directly by its value. */
export interface PackedItems {
  /** The key size and the value size of each item, alternating. */
  readonly sizes: readonly number[]
  /** The bytes of all keys and values in order, split at arbitrary positions. */
  readonly buffers: readonly Uint8Array[]
}

/**
 * Writes the records and data of a leaf and zero-fills the rest of `page`. It does not write the
 * page header.
 */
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

/** Writes the records and keys of a branch and zero-fills the rest of `page`. */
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
