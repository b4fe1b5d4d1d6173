// This module builds an ordinary snapshot file, which etcd and its tools accept, from the records
// of etcd's `key` bucket and the settings of a matching database (users, roles and the cluster
// version).
//
// The snapshot is compacted at the same revision as the original cluster. If it kept all the
// history of a backup, it could exceed the quota of the cluster that is restored from it. Alarms
// are omitted, since the new cluster has free space.
import type { Files } from '../../../platform/files/files.js'
import { readVarint64 } from '../../../protocol/etcd/varint.js'
import { keyValueTag, locateField } from '../../../protocol/etcd/wire.js'
import type { Database } from '../../../storage/bbolt/reader.js'
import type { Bucket, BucketStream, Item } from '../../../storage/bbolt/writer.js'
import { encodeAuthBuckets } from '../../../storage/bucket-items.js'
import {
  bucketNames,
  encodeLease,
  encodeLeaseKey,
  encodeRevision,
  metaKey,
} from '../../../storage/schema.js'
import { writeSnapshotFile } from '../../snapshot/file/write-file.js'
import { keyAt, type RecordBlock, revisionAt } from '../../snapshot/keys/key-bucket.js'
import { KeyTable } from '../../snapshot/keys/key-table.js'
import { type Records, readLeaseTtls } from '../../snapshot/keys/records.js'

export interface SnapshotContents {
  records: Records
  /** The last revision to include. */
  revision: number
  /** History before this revision is omitted. -1 keeps all history. */
  compactRevision: number
  /** The database from which users, roles and all other buckets are copied. */
  settingsDatabase: Database
  /** Checks the source while the snapshot is written. If it throws, nothing is saved. */
  checkSource?(): Promise<void>
}

/** The TTL for leases that ended before the backup agent could request their TTL. */
export const defaultTtlSeconds = 60

/**
 * Writes the snapshot atomically: `target` appears only after all of it is on disk. Returns the
 * number of leases that have keys and got `defaultTtlSeconds`.
 */
export async function saveRecords(
  target: string,
  contents: SnapshotContents,
  { files }: { files: Files },
): Promise<{ defaultTtlCount: number }> {
  const leases = new UsedLeases(await contents.records.leaseTtls())
  const checkSource = async (): Promise<void> => contents.checkSource?.()
  await writeSnapshotFile(target, bucketStreams(contents, leases), { files, checkSource })
  return { defaultTtlCount: leases.countWithoutTtl() }
}

/** Collects the leases of the records that are saved. */
class UsedLeases {
  readonly ids = new Set<bigint>()
  readonly ttls: ReadonlyMap<bigint, number>
  /** The existing keys whose lease has no TTL, as latin1 strings. */
  readonly #keysWithoutTtl = new Map<string, bigint>()

  constructor(ttls: ReadonlyMap<bigint, number>) {
    this.ttls = ttls
  }

  /** Takes note of the next record, whose key is at `start` to `end` of `bytes`. */
  add(lease: bigint, bytes: Buffer, { start, end }: { start: number; end: number }): void {
    if (lease !== 0n) this.ids.add(lease)
    const lacksTtl = lease !== 0n && !this.ttls.has(lease)
    if (!lacksTtl && this.#keysWithoutTtl.size === 0) return
    const key = bytes.toString('latin1', start, end)
    if (lacksTtl) this.#keysWithoutTtl.set(key, lease)
    else this.#keysWithoutTtl.delete(key)
  }

  countWithoutTtl(): number {
    return new Set(this.#keysWithoutTtl.values()).size
  }
}

function bucketStreams(contents: SnapshotContents, leases: UsedLeases): (Bucket | BucketStream)[] {
  const { settingsDatabase, records } = contents
  const replayed: Readonly<Record<string, Item[]>> = records.replayedAuth
    ? encodeAuthBuckets(records.replayedAuth)
    : {}
  const generators: Readonly<Record<string, () => AsyncIterable<Iterable<Item>>>> = {
    alarm: () => noItems(),
    key: () => keyItems(contents, leases),
    lease: () => leaseItems(contents, leases),
    meta: () => metaItems(contents),
  }
  return bucketNames.map((name) => {
    const items = replayed[name]
    if (items !== undefined) return { name, items }
    return { name, batches: generators[name]?.() ?? settingsDatabase.leaves(name) }
  })
}

async function* noItems(): AsyncGenerator<Item[]> {}

/**
 * Yields the records up to the revision that survive the compaction, and adds their lease IDs to
 * `leases`.
 */
async function* keyItems(contents: SnapshotContents, leases: UsedLeases): AsyncGenerator<Item[]> {
  const { records, revision, compactRevision } = contents
  const latest = await findLatestOrdinals(records, Math.min(compactRevision, revision))
  let ordinal = 0
  for await (const block of records.blocks()) {
    const items: Item[] = []
    for (let index = 0; index < block.count; index++) {
      const { main } = revisionAt(records, block, index)
      if (main > revision) {
        yield items
        return
      }
      ordinal++
      const key = keyAt(records, block, index)
      const isKept =
        main > compactRevision || latest.get(block.bytes, key.start, key.end) === ordinal
      if (!isKept) continue
      items.push(itemAt(block, index))
      leases.add(leaseOf(block, index), block.bytes, key)
    }
    yield items
  }
}

const itemAt = (block: RecordBlock, index: number): Item => ({
  key: block.bytes.subarray(block.keyStart(index), block.valueStart(index)),
  value: block.bytes.subarray(block.valueStart(index), block.valueEnd(index)),
})

const field = { tag: 0, from: 0, to: 0 }

function leaseOf(block: RecordBlock, index: number): bigint {
  const end = block.valueEnd(index)
  for (let offset = block.valueStart(index); offset < end; offset = field.to) {
    locateField(block.bytes, offset, end, field)
    if (field.tag === keyValueTag.lease) return readVarint64(block.bytes, field.from, field.to)
  }
  return 0n
}

/**
 * Maps each key to the ordinal (one-based position among all records) of its latest record at
 * `revision`, or to 0 if that record is a deletion.
 */
async function findLatestOrdinals(
  records: Records,
  revision: number,
): Promise<KeyTable<Uint32Array>> {
  const latest = new KeyTable((length) => new Uint32Array(length))
  if (revision < 0) return latest
  let ordinal = 0
  for await (const block of records.blocks()) {
    for (let index = 0; index < block.count; index++) {
      const { main, tombstone } = revisionAt(records, block, index)
      if (main > revision) return latest
      ordinal++
      const key = keyAt(records, block, index)
      latest.set(block.bytes, key.start, key.end, tombstone ? 0 : ordinal)
    }
  }
  return latest
}

async function* leaseItems(
  { settingsDatabase }: SnapshotContents,
  { ids, ttls }: UsedLeases,
): AsyncGenerator<Item[]> {
  // Also keep the database's leases that have no keys, since a client may still be using them.
  // Unused ones simply expire after the restore.
  const databaseLeases = [...(await readLeaseTtls(settingsDatabase)).keys()]
  const items = [...new Set([...ids, ...databaseLeases])].map((id) => {
    const ttlSeconds = ttls.get(id) ?? defaultTtlSeconds
    return {
      key: encodeLeaseKey(id),
      value: encodeLease({ id, ttlSeconds, remainingTtlSeconds: 0 }),
    }
  })
  yield items.sort((a, b) => Buffer.compare(a.key, b.key))
}

async function* metaItems({
  settingsDatabase,
  compactRevision,
}: SnapshotContents): AsyncGenerator<Item[]> {
  const items = new Map<string, Item>()
  for await (const leaf of settingsDatabase.leaves('meta')) {
    for (const item of leaf) items.set(item.key.toString(), item)
  }
  if (compactRevision > 0) {
    const value = encodeRevision(compactRevision, 0)
    for (const key of [metaKey.scheduledCompactRevision, metaKey.finishedCompactRevision]) {
      items.set(key.toString(), { key, value })
    }
  }
  yield [...items.values()].sort((a, b) => Buffer.compare(a.key, b.key))
}
