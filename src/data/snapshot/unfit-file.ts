// unfit-file.ts: why a file is no snapshot, as far as its first bytes and its size tell.
import type { FileHandle } from '../../platform/files.js'
import { hasDigest } from './digest.js'

const gzipMagic = Buffer.of(0x1f, 0x8b)
const zstdMagic = Buffer.of(0x28, 0xb5, 0x2f, 0xfd)

/** Where the first page of a database says how large it is: page size, and count of pages. */
const magicAt = 16
const databaseMagic = 0xed0cdaed
const pageSizeAt = 24
const pageCountAt = 56
const headBytes = 64

/** A line for a person where a part of a database is there. */
export async function cutFile(file: string, handle: FileHandle): Promise<string | undefined> {
  const head = Buffer.alloc(headBytes)
  await handle.read(head, 0)
  if (head.readUInt32LE(magicAt) !== databaseMagic) return undefined
  const wholeBytes = head.readUInt32LE(pageSizeAt) * Number(head.readBigUInt64LE(pageCountAt))
  const size = await handle.size()
  if (size >= wholeBytes) return undefined
  const lost = `${size} of at least ${wholeBytes} bytes are there`
  return `${file} is cut off: ${lost}, and the rest cannot be made up; take another backup`
}

/** A line for a person; undefined: nothing is known. */
export async function unfitFile(file: string, handle: FileHandle): Promise<string | undefined> {
  const head = Buffer.alloc(headBytes)
  await handle.read(head, 0)
  if (head.subarray(0, gzipMagic.length).equals(gzipMagic)) {
    return `${file} is compressed; unpack it first, with gunzip`
  }
  if (head.subarray(0, zstdMagic.length).equals(zstdMagic)) {
    return `${file} is compressed; unpack it first, with unzstd`
  }
  if (head.readUInt32LE(magicAt) !== databaseMagic) return `${file} is not a snapshot of etcd`
  const cut = await cutFile(file, handle)
  if (cut !== undefined || hasDigest(await handle.size())) return cut
  const kind = `has no digest, as a copy of a member's database`
  return `${file} ${kind}; --skip-hash-check takes it as it is`
}
