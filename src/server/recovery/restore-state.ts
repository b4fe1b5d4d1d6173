// This module loads the state of a member from a database file, which either etcd or this server
// may have written.

import type { Files } from '../../platform/files/files.js'
import {
  attachKeysToLeases,
  decodeBucket,
  restoreNonKeyState,
} from '../../storage/apply/restore.js'
import { type Database, openDatabase } from '../../storage/bbolt/reader.js'
import * as schema from '../../storage/schema.js'
import { fitsInHeap, HeapTooSmallError } from '../memory-budget.js'
import type { LogPosition, MemberState } from './checkpoint.js'

/**
 * Loads every bucket into `state`, and returns the position of the last entry that the database
 * reflects.
 * @throws HeapTooSmallError
 */
export async function restoreState(
  dbFile: string,
  state: MemberState,
  files: Files,
): Promise<LogPosition> {
  await using database = await openDatabase(dbFile, { files })
  const meta = new Map<string, Buffer>()
  for await (const { key, value } of bucketItems(database, 'meta')) meta.set(key.toString(), value)
  await restoreNonKeyState(database, state)
  const index = decodeNumber(meta.get(schema.metaKey.consistentIndex.toString()))
  // Skip the members of a database that has no consistent index. etcd 3.4 writes its initial
  // members before it records a consistent index, and replaying the log adds these members again.
  if (index > 0) await restoreMembers(database, state)
  await restoreKeys(database, state, meta)
  return {
    index,
    term: decodeNumber(meta.get(schema.metaKey.term.toString())),
  }
}

/** Returns the index of the last entry that a database reflects. */
export async function readConsistentIndex(dbFile: string, files: Files): Promise<number> {
  await using database = await openDatabase(dbFile, { files })
  return decodeNumber(await database.get('meta', schema.metaKey.consistentIndex))
}

async function restoreMembers(database: Database, { membership }: MemberState): Promise<void> {
  const members = await decodeBucket(database, 'members', ({ value }) => {
    const member = schema.decodeMember(value.toString())
    if (member === undefined) return undefined
    const { promote: _, ...record } = member
    return record
  })
  const removed = await decodeBucket(database, 'members_removed', ({ key }) =>
    schema.parseMemberHex(key.toString()),
  )
  membership.restore(members, removed)
  const version = await database.get('cluster', schema.clusterKey.clusterVersion)
  membership.agreedVersion = version?.toString()
  const downgrade = await database.get('cluster', schema.clusterKey.downgrade)
  membership.downgrade = downgrade === undefined ? undefined : schema.decodeDowngrade(downgrade)
}

async function restoreKeys(
  database: Database,
  state: MemberState,
  meta: ReadonlyMap<string, Buffer>,
): Promise<void> {
  const { store, lessor } = state
  const compactRevision = (key: Buffer) => {
    const value = meta.get(key.toString())
    return value === undefined ? -1 : (schema.decodeRevision(value)?.main ?? -1)
  }
  const restorer = store.beginRestore({
    source: database.file,
    scheduledCompactRevision: compactRevision(schema.metaKey.scheduledCompactRevision),
    finishedCompactRevision: compactRevision(schema.metaKey.finishedCompactRevision),
  })
  // Iterate by leaf, because there may be millions of records and a promise for each would double
  // the load time.
  for await (const leaf of database.leaves('key')) {
    const { bytes } = leaf
    for (let itemIndex = 0; itemIndex < leaf.count; itemIndex++) {
      const keyStart = leaf.keyStart(itemIndex)
      const valueStart = keyStart + leaf.keySize(itemIndex)
      restorer.add({
        bytes,
        keyStart,
        valueStart,
        valueEnd: valueStart + leaf.valueSize(itemIndex),
      })
    }
    if (fitsInHeap(state, restorer.heapBytes())) continue
    restorer.compact()
    if (!fitsInHeap(state, restorer.heapBytes()))
      throw new HeapTooSmallError({ isReplacing: store.recordCount > 0 })
  }
  restorer.commit()
  attachKeysToLeases({ store, lessor })
}

interface Item {
  key: Buffer
  value: Buffer
}

async function* bucketItems(database: Database, bucket: schema.BucketName): AsyncGenerator<Item> {
  for await (const leaf of database.leaves(bucket)) yield* leaf
}

const decodeNumber = (value: Buffer | undefined): number =>
  value === undefined ? 0 : (schema.decodeUint64(value) ?? 0)

/** The file suffix of a database that the leader sent and that is not installed yet. */
export const receivedDbSuffix = '.snap.db'

/** Returns the file name of a received database whose state is at `index`. */
export const receivedDbName = (index: number): string =>
  `${index.toString(16).padStart(16, '0')}${receivedDbSuffix}`

/** Renames a received database to `db`, replacing the member's database. */
export async function adoptDatabase(snapDir: string, index: number, files: Files): Promise<void> {
  await files.rename(`${snapDir}/${receivedDbName(index)}`, `${snapDir}/db`)
  await files.syncDir(snapDir)
}
