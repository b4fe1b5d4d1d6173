// This module computes the statistics of `snapshot status`, checking every page of the file as it
// goes. It makes one pass over the file, and its memory grows only with the number of user keys, by
// 13 to 19 bytes each.
import type { Files } from '../../../platform/files/files.js'
import { formatSystemError } from '../../../platform/system-error.js'
import { checkDatabase, type DatabaseCheckResult } from '../../../storage/bbolt/check.js'
import type { Leaf } from '../../../storage/bbolt/reader.js'
import { crc32c } from '../../../storage/crc32c.js'
import { decodeRevision, metaKey } from '../../../storage/schema.js'
import { SnapshotError } from '../errors.js'
import { diagnoseFile } from '../file/diagnose-file.js'
import { undecodableRecordError } from '../keys/key-bucket.js'
import { KeyTable } from '../keys/key-table.js'
import { findUserKey } from '../keys/record.js'
import { createLeafCounter, type Progress } from '../progress.js'

export interface SnapshotStatus {
  /** The CRC-32C of the names, keys and values of all buckets. */
  hash: number
  /** The revision of the last record in the `key` bucket, or 0 if there is none. */
  revision: number
  /** The number of live user keys, as etcd 3.6 and later count them. */
  totalKey: number
  /** The number of used pages times the page size. The digest is not counted. */
  totalSize: number
  /** The storage version, or the empty string before etcd 3.6. */
  version: string
}

/**
 * Returns the statistics of a snapshot file. Throws CorruptionError or SnapshotError if the file is
 * damaged.
 */
export async function snapshotStatus(
  file: string,
  options: { files: Files; progress?: Progress },
): Promise<SnapshotStatus> {
  const { files } = options
  const exists = await files.exists(file).catch((error) => {
    throw new SnapshotError(formatSystemError('stat', file, error), { cause: error })
  })
  if (!exists) throw new SnapshotError(`stat ${file}: no such file or directory`)
  const collector = new StatusCollector()
  const countLeaf = await createLeafCounter(file, options)
  const check = await checkDatabase(file, {
    files,
    onBucket: (name) => collector.startBucket(name),
    onLeaf: (leaf) => {
      collector.addLeaf(leaf)
      countLeaf(leaf)
    },
  }).catch(async (error) => {
    if (error instanceof Error && 'syscall' in error) {
      throw new SnapshotError(formatSystemError('open', file, error), { cause: error })
    }
    const handle = await files.open(file, 'read')
    const hint = await diagnoseFile(file, handle).finally(() => handle.close())
    throw Object.assign(error, { hint })
  })
  if (check.findingCount > 0) throw integrityError(check)
  return { ...collector.statistics(), totalSize: check.sizeBytes }
}

function integrityError({ findings, findingCount }: DatabaseCheckResult): SnapshotError {
  const title = `snapshot file integrity check failed. ${findingCount} errors found.`
  return new SnapshotError([title, ...findings.map(({ message }) => message)].join('\n'))
}

/** Accumulates the statistics from the buckets and leaves that the integrity check visits. */
class StatusCollector {
  #hash = 0
  #revision = 0
  #version = ''
  #bucket = ''
  /**
   * Holds 1 for a key whose last record is a put, and 0 for one whose last record is a deletion.
   */
  readonly #isLive = new KeyTable((length) => new Uint8Array(length))

  startBucket(name: Buffer): void {
    this.#bucket = name.toString()
    this.#hash = crc32c(name, this.#hash)
  }

  addLeaf(leaf: Leaf): void {
    const packed = leaf.packedBytes()
    if (packed !== undefined) this.#hash = crc32c(packed, this.#hash)
    else for (const { key, value } of leaf) this.#hash = crc32c(value, crc32c(key, this.#hash))
    if (this.#bucket === 'key') this.#addRecords(leaf)
    if (this.#bucket === 'meta') this.#addMeta(leaf)
  }

  statistics(): Omit<SnapshotStatus, 'totalSize'> {
    return {
      hash: this.#hash,
      revision: this.#revision,
      totalKey: this.#isLive.countNonZero(),
      version: this.#version,
    }
  }

  #addRecords(leaf: Leaf): void {
    const { bytes } = leaf
    for (let index = 0; index < leaf.count; index++) {
      // Avoid valueStart() and valueEnd(), which would look up offsets that are already known here.
      const keyStart = leaf.keyStart(index)
      const valueStart = keyStart + leaf.keySize(index)
      const revision = decodeRevision(bytes, keyStart, valueStart)
      const key = findUserKey(bytes, valueStart, valueStart + leaf.valueSize(index))
      if (revision === undefined || key === undefined) {
        throw undecodableRecordError({ file: 'the snapshot' }, leaf, index)
      }
      this.#revision = revision.main
      this.#isLive.set(bytes, key.start, key.end, revision.tombstone ? 0 : 1)
    }
  }

  #addMeta(leaf: Leaf): void {
    for (const { key, value } of leaf) {
      if (metaKey.storageVersion.equals(key)) this.#version = value.toString()
    }
  }
}
