// This module handles the SHA-256 digest at the end of a snapshot file, which covers all bytes
// before it. A file has a digest if and only if its size modulo 512 is 32; a plain copy of a
// database has none.
import { createHash } from 'node:crypto'
import type { FileHandle, Files } from '../../../platform/files/files.js'
import { formatSystemError } from '../../../platform/system-error.js'
import { SnapshotError } from '../errors.js'
import { hashOnThread } from './hash-thread.js'

export const digestSize = 32
/**
 * The size of a database is always a multiple of this many bytes, which is how `hasDigest` detects
 * a digest.
 */
export const blockSize = 512
const chunkBytes = 1024 * 1024

export const hasDigest = (sizeBytes: number): boolean => sizeBytes % blockSize === digestSize

export interface DigestResult {
  /** The SHA-256 of the actual content. */
  computed: Buffer
  /** The digest stored in the file, or undefined if it has none. */
  stored: Buffer | undefined
  /** The number of bytes that the digest covers. */
  contentBytes: number
}

/**
 * The minimum size for hashing on a worker thread. For a smaller file, starting the thread takes
 * longer than hashing it.
 */
const threadBytesMin = 32 * 1024 * 1024

/** Reads the whole file in chunks, and returns the computed and the stored digest. */
export async function readDigest(
  handle: FileHandle,
  { signal }: { signal?: AbortSignal | undefined } = {},
): Promise<DigestResult> {
  const sizeBytes = await handle.size()
  const contentBytes = hasDigest(sizeBytes) ? sizeBytes - digestSize : sizeBytes
  const { descriptor } = handle
  const computed =
    descriptor === undefined || contentBytes < threadBytesMin
      ? await hashInline(handle, contentBytes, signal)
      : await hashOnThread(descriptor, contentBytes, signal)
  const stored = contentBytes < sizeBytes ? Buffer.alloc(digestSize) : undefined
  if (stored !== undefined) await handle.read(stored, contentBytes)
  return { computed, stored, contentBytes }
}

async function hashInline(handle: FileHandle, sizeBytes: number, signal: AbortSignal | undefined) {
  const hash = createHash('sha256')
  const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, sizeBytes))
  for (let offset = 0; offset < sizeBytes; offset += chunkBytes) {
    const size = await handle.read(chunk, offset)
    signal?.throwIfAborted()
    hash.update(chunk.subarray(0, Math.min(size, sizeBytes - offset)))
  }
  return hash.digest()
}

/** Opens a snapshot file as plain bytes. Throws SnapshotError if it cannot be opened. */
export const openForReading = (file: string, files: Pick<Files, 'open'>): Promise<FileHandle> =>
  files.open(file, 'read').catch((error) => {
    throw new SnapshotError(formatSystemError('open', file, error), { cause: error })
  })

/**
 * Returns an error message if the file's digest is wrong or was cut off. A file whose size is that
 * of a database needs no digest.
 */
export async function findDigestProblem(
  file: string,
  { files }: { files: Files },
): Promise<string | undefined> {
  await using handle = await openForReading(file, files)
  const sizeBytes = await handle.size()
  if (sizeBytes % blockSize === 0) return undefined
  if (!hasDigest(sizeBytes))
    return `the file is truncated or has extra bytes: no snapshot has ${sizeBytes} bytes`
  const { stored, computed } = await readDigest(handle)
  if (stored === undefined || stored.equals(computed)) return undefined
  return digestMismatchMessage(stored, computed)
}

/** Hashes a stream whose last 32 bytes are the digest of all bytes before them. */
export class StreamingDigest {
  readonly #hash = createHash('sha256')
  /**
   * The last bytes received, at most 32. They are not hashed yet, because they may be the digest.
   */
  #tail: Buffer = Buffer.alloc(0)
  #sizeBytes = 0

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  update(data: Uint8Array): void {
    this.#sizeBytes += data.length
    if (data.length >= digestSize) {
      this.#hash.update(this.#tail)
      this.#hash.update(data.subarray(0, data.length - digestSize))
      this.#tail = Buffer.from(data.subarray(data.length - digestSize))
      return
    }
    const joined = Buffer.concat([this.#tail, data])
    const contentBytes = Math.max(0, joined.length - digestSize)
    this.#hash.update(joined.subarray(0, contentBytes))
    this.#tail = joined.subarray(contentBytes)
  }

  /** Returns the computed and the stored digest. Call it once, at the end of the stream. */
  end(): { computed: Buffer; stored: Buffer | undefined } {
    const stored = hasDigest(this.#sizeBytes) ? this.#tail : undefined
    return { computed: this.#hash.digest(), stored }
  }
}

/** Formats a mismatch as etcd's tools do: `expected sha256 [99 202 …], got [122 192 …]`. */
export const digestMismatchMessage = (stored: Uint8Array, computed: Uint8Array): string =>
  `expected sha256 [${[...stored].join(' ')}], got [${[...computed].join(' ')}]`
