// save.ts: stores a snapshot stream as a file. It is written beside the target as FILE.part,
// checked against the digest at its own end, synced and renamed, so that FILE is always a whole
// snapshot.
import path from 'node:path'
import type { FileHandle, Files } from '../../platform/files.js'
import { formatSystemError, originalError } from '../../platform/system-error.js'
import { digestMismatchMessage, StreamingDigest } from './digest.js'
import { SnapshotError } from './errors.js'

/** The part of Maintenance.Snapshot's answer that counts here. */
export interface SnapshotBlob {
  blob: Uint8Array
  /** Bytes still to come after this blob, as the server says; decimal. */
  remaining_bytes: string
  /** Storage version of the server; empty before 3.6. */
  version: string
}

export interface SaveProgress {
  receivedBytes: number
  remainingBytes: number
}

export interface SavedSnapshot {
  /** Of the file, digest included. */
  sizeBytes: number
  /** Storage version the server named, or the empty string. */
  version: string
}

/** Where a snapshot goes that is not to become a file: `-` on the command line. */
export interface SnapshotTarget {
  write(data: Uint8Array): Promise<void>
}

export interface SaveOptions {
  files: Files
  progress?: (progress: SaveProgress) => void
}

/** Blobs have 32 KiB at most; a write should be worth its call. */
const writeBytes = 1024 * 1024

/**
 * Stores the stream in a file, or hands it to a target as it comes. An error of the stream itself
 * is passed on; all others are SnapshotErrors. Either way nothing is left of the file.
 */
export async function saveSnapshot(
  blobs: AsyncIterable<SnapshotBlob>,
  target: string | SnapshotTarget,
  options: SaveOptions,
): Promise<SavedSnapshot> {
  if (typeof target !== 'string') return receiveSnapshot(blobs, target, options)
  const { files } = options
  const partFile = `${target}.part`
  const handle = await openPartFile(files, partFile)
  try {
    const result = await receiveToFile(handle, partFile, blobs, options)
    await wrapErrors(files.rename(partFile, target), (error) => {
      const reason = formatSystemError('rename', `${partFile} ${target}`, error)
      return `could not rename ${partFile} to ${target} (${reason})`
    })
    await files.syncDir(path.dirname(target))
    return result
  } catch (error) {
    await files.remove(partFile)
    throw originalError(error)
  }
}

/** What a failed attempt left behind is written over, never anything but a file. */
async function openPartFile(files: Files, partFile: string): Promise<FileHandle> {
  const opened = files.open(partFile, 'create').catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
    const handle = await files.open(partFile, 'write')
    await handle.truncate(0)
    return handle
  })
  return wrapErrors(
    opened,
    (error) => `could not open ${partFile} (${formatSystemError('open', partFile, error)})`,
  )
}

async function receiveToFile(
  opened: FileHandle,
  partFile: string,
  blobs: AsyncIterable<SnapshotBlob>,
  options: SaveOptions,
): Promise<SavedSnapshot> {
  await using handle = opened
  const writer = new BatchWriter(handle, partFile)
  try {
    const result = await receiveSnapshot(blobs, writer, options)
    await writer.flush()
    const formatError = (error: unknown) =>
      `could not fsync snapshot: ${formatSystemError('sync', partFile, error)}`
    await wrapErrors(handle.sync(), formatError)
    return result
  } finally {
    await writer.idle()
  }
}

/** Hands a stream on and checks it against the digest at its end. */
export async function receiveSnapshot(
  blobs: AsyncIterable<SnapshotBlob>,
  target: SnapshotTarget,
  { progress }: Pick<SaveOptions, 'progress'> = {},
): Promise<SavedSnapshot> {
  const digest = new StreamingDigest()
  let version = ''
  for await (const { blob, remaining_bytes, version: blobVersion } of blobs) {
    digest.update(blob)
    await target.write(blob)
    if (blobVersion !== '') version = blobVersion
    progress?.({ receivedBytes: digest.sizeBytes, remainingBytes: Number(remaining_bytes) })
  }
  const { computed, stored } = digest.end()
  if (stored === undefined) {
    throw new SnapshotError(`sha256 checksum not found [bytes: ${digest.sizeBytes}]`)
  }
  if (!stored.equals(computed)) throw new SnapshotError(digestMismatchMessage(stored, computed))
  return { sizeBytes: digest.sizeBytes, version }
}

/** Copies blobs together and keeps one write under way while the next ones arrive. */
class BatchWriter implements SnapshotTarget {
  readonly #handle: FileHandle
  readonly #file: string
  #batch = Buffer.allocUnsafeSlow(writeBytes)
  #batchBytes = 0
  /** Is being written, or was. */
  #spareBatch = Buffer.allocUnsafeSlow(writeBytes)
  #position = 0
  #writing: Promise<void> = Promise.resolve()

  constructor(handle: FileHandle, file: string) {
    this.#handle = handle
    this.#file = file
  }

  async write(data: Uint8Array): Promise<void> {
    for (let at = 0; at < data.length; ) {
      const chunk = data.subarray(at, at + writeBytes - this.#batchBytes)
      this.#batch.set(chunk, this.#batchBytes)
      this.#batchBytes += chunk.length
      at += chunk.length
      if (this.#batchBytes === writeBytes) await this.#startWrite()
    }
  }

  /** Returns when everything is written. */
  async flush(): Promise<void> {
    await this.#startWrite()
    await this.#writing
  }

  /** Returns when no write is under way, whatever became of it. */
  async idle(): Promise<void> {
    await this.#writing.catch(() => {})
  }

  async #startWrite(): Promise<void> {
    await this.#writing
    const [batch, position] = [this.#batch.subarray(0, this.#batchBytes), this.#position]
    ;[this.#batch, this.#spareBatch] = [this.#spareBatch, this.#batch]
    this.#position += this.#batchBytes
    this.#batchBytes = 0
    const formatError = (error: unknown) =>
      `could not write snapshot: ${formatSystemError('write', this.#file, error)}`
    this.#writing = wrapErrors(this.#handle.write([batch], position), formatError)
    this.#writing.catch(() => {}) // Seen by the next await of it.
  }
}

async function wrapErrors<T>(
  operation: Promise<T>,
  message: (error: unknown) => string,
): Promise<T> {
  try {
    return await operation
  } catch (error) {
    throw new SnapshotError(message(error), { cause: error })
  }
}
