// This module explains why a file is not a usable snapshot, judging by its first bytes and its
// size.
import type { FileHandle } from '../../../platform/files/files.js'

const zstdMagic = Buffer.of(0x28, 0xb5, 0x2f, 0xfd)

/**
 * The offsets of the magic number, page size and page count in the first page of a bbolt database.
 */
const magicOffset = 16
const databaseMagic = 0xed0cdaed
const pageSizeOffset = 24
const pageCountOffset = 56
const headerBytes = 64

export async function hasDatabaseMagic(handle: FileHandle): Promise<boolean> {
  const header = Buffer.alloc(headerBytes)
  await handle.read(header, 0)
  return header.readUInt32LE(magicOffset) === databaseMagic
}

/** Returns a message for the user if the file is a truncated database, and otherwise undefined. */
export async function diagnoseTruncation(
  file: string,
  handle: FileHandle,
): Promise<string | undefined> {
  const header = Buffer.alloc(headerBytes)
  await handle.read(header, 0)
  if (header.readUInt32LE(magicOffset) !== databaseMagic) return undefined
  const expectedBytes =
    header.readUInt32LE(pageSizeOffset) * Number(header.readBigUInt64LE(pageCountOffset))
  const size = await handle.size()
  if (size >= expectedBytes) return undefined
  const sizeText = `it has ${size} bytes, but needs at least ${expectedBytes}`
  const advice = 'use another snapshot, or recover what is left with `snapshot save --salvage`'
  return `${file} is truncated: ${sizeText}; ${advice}`
}

/**
 * Returns a message for the user about what is wrong with the file, or undefined if no problem is
 * recognized.
 */
export async function diagnoseFile(file: string, handle: FileHandle): Promise<string | undefined> {
  const header = Buffer.alloc(headerBytes)
  await handle.read(header, 0)
  if (header.subarray(0, zstdMagic.length).equals(zstdMagic)) {
    return `${file} is compressed; unpack it first, with unzstd`
  }
  if (header.readUInt32LE(magicOffset) !== databaseMagic) return `${file} is not an etcd snapshot`
  return diagnoseTruncation(file, handle)
}
