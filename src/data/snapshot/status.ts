// status.ts: what a snapshot file holds, in figures, after a check of every page. One pass over the
// file; memory grows only with the number of user keys, by 13 to 19 bytes each.
import type { Files } from '../../platform/files.js'
import { formatSystemError } from '../../platform/system-error.js'
import { checkDatabase, type DatabaseCheckResult } from '../../storage/bbolt/check.js'
import type { Leaf } from '../../storage/bbolt/reader.js'
import { crc32c } from '../../storage/crc32c.js'
import { decodeRevision, metaKey } from '../../storage/schema.js'
import { diagnoseFile } from './diagnose-file.js'
import { SnapshotError } from './errors.js'
import { KeyTable } from './key-table.js'
import { createLeafCounter, type Progress } from './progress.js'
import { findUserKey } from './record.js'

export interface SnapshotStatus {
  /** CRC-32C over names, keys and values of all buckets. */
  hash: number
  /** Of the last record in `key`, 0 when there is none. */
  revision: number
  /** Live user keys, as etcd 3.6 and later count. */
  totalKey: number
  /** Used pages × page size; the digest is not counted. */
  totalSize: number
  /** Storage version, or the empty string before 3.6. */
  version: string
}

/** Throws CorruptionError or SnapshotError for a file that is not sound. */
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

/** Counts what the check passes by. */
class StatusCollector {
  #hash = 0
  #revision = 0
  #version = ''
  #bucket = ''
  /** 1 for a key whose last record is a put, 0 after a deletion. */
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
      // Not valueStart() and valueEnd(), which look up again what is known here.
      const keyStart = leaf.keyStart(index)
      const valueStart = keyStart + leaf.keySize(index)
      const revision = decodeRevision(bytes, keyStart, valueStart)
      const key = findUserKey(bytes, valueStart, valueStart + leaf.valueSize(index))
      if (revision === undefined || key === undefined) {
        const problem = revision === undefined ? 'key is no revision' : 'value is no key-value pair'
        throw new SnapshotError(`cannot read the record at ${leaf.offset(index)}: its ${problem}`)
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
