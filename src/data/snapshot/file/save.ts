// This module saves a snapshot stream as a file. The stream is written to FILE.part, checked
// against the digest at its end, synced and renamed, so that FILE is always a complete snapshot.
import type { FileHandle, Files } from '../../../platform/files/files.js'
import { formatSystemError, originalError } from '../../../platform/system-error.js'
import { SnapshotError } from '../errors.js'
import { digestMismatchMessage, StreamingDigest } from './digest.js'
import { writeThroughPartFile } from './part-file.js'

/** The fields of a Maintenance.Snapshot response that are used here. */
export interface SnapshotBlob {
  blob: Uint8Array
  /** The number of bytes that follow this blob according to the server, in decimal. */
  remaining_bytes: string
  /** The storage version of the server; empty before etcd 3.6. */
  version: string
}

export interface SaveProgress {
  receivedBytes: number
  remainingBytes: number
}

export interface SavedSnapshot {
  /** The size of the file, including the digest. */
  sizeBytes: number
  /** The storage version that the server reported, or the empty string. */
  version: string
}

/** A destination other than a file, such as standard output (`-` on the command line). */
export interface SnapshotTarget {
  write(data: Uint8Array): Promise<void>
}

export interface SaveOptions {
  files: Files
  progress?: (progress: SaveProgress) => void
}

/** Blobs are at most 32 KiB, so they are combined into writes of this size to save system calls. */
const writeBytes = 1024 * 1024

/**
 * Saves the stream to a file, or passes it to a `SnapshotTarget` as it arrives. An error of the
 * stream itself is rethrown; all others are SnapshotErrors. In both cases the partial file is
 * removed.
 */
export async function saveSnapshot(
  blobs: AsyncIterable<SnapshotBlob>,
  target: string | SnapshotTarget,
  options: SaveOptions,
): Promise<SavedSnapshot> {
  if (typeof target !== 'string') return receiveSnapshot(blobs, target, options)
  return writeThroughPartFile(target, { files: options.files }, (handle, partFile) =>
    receiveToFile(handle, partFile, blobs, options),
  ).catch((error: unknown) => {
    throw originalError(error)
  })
}

/** Writes a stream to an open file, which the caller syncs and commits. */
export async function receiveToFile(
  handle: FileHandle,
  partFile: string,
  blobs: AsyncIterable<SnapshotBlob>,
  options: Pick<SaveOptions, 'progress'>,
): Promise<SavedSnapshot> {
  const writer = new BatchWriter(handle, partFile)
  try {
    const result = await receiveSnapshot(blobs, writer, options)
    await writer.flush()
    return result
  } finally {
    await writer.idle()
  }
}

/** Forwards a stream to `target` and checks it against the digest at its end. */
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

/** Copies blobs into larger buffers, and keeps one write in flight while the next blobs arrive. */
class BatchWriter implements SnapshotTarget {
  readonly #handle: FileHandle
  readonly #file: string
  #batch = Buffer.allocUnsafeSlow(writeBytes)
  #batchBytes = 0
  /** The buffer of the current or the last write. */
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

  /** Resolves when everything has been written. */
  async flush(): Promise<void> {
    await this.#startWrite()
    await this.#writing
  }

  /** Resolves when no write is in flight, whether or not the last one succeeded. */
  async idle(): Promise<void> {
    await this.#writing.catch(() => {})
  }

  async #startWrite(): Promise<void> {
    await this.#writing
    const [batch, position] = [this.#batch.subarray(0, this.#batchBytes), this.#position]
    ;[this.#batch, this.#spareBatch] = [this.#spareBatch, this.#batch]
    this.#position += this.#batchBytes
    this.#batchBytes = 0
    this.#writing = this.#handle.write([batch], position).catch((cause: unknown) => {
      const reason = formatSystemError('write', this.#file, cause)
      throw new SnapshotError(`could not write snapshot: ${reason}`, { cause })
    })
    this.#writing.catch(() => {}) // The rejection is handled by the next await of `#writing`.
  }
}
