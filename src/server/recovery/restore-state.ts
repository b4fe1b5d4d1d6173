// restore-state.ts: the state of a member from the buckets of a database: what captureBuckets() of
// checkpoint.ts wrote, or etcd.

import type { Files } from '../../platform/files.js'
import {
  attachKeysToLeases,
  decodeBucket,
  restoreNonKeyState,
} from '../../storage/apply/restore.js'
import { type Database, openDatabase } from '../../storage/bbolt/reader.js'
import * as schema from '../../storage/schema.js'
import type { LogPosition, MemberState } from './checkpoint.js'

/** Reads every bucket into the state; says which entry the database stands at. */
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
  // etcd 3.4 writes its first members before it counts entries; the log tells of them again.
  if (index > 0) await restoreMembers(database, state)
  await restoreKeys(database, state, meta)
  return {
    index,
    term: decodeNumber(meta.get(schema.metaKey.term.toString())),
  }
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
  { store, lessor }: MemberState,
  meta: ReadonlyMap<string, Buffer>,
): Promise<void> {
  const compactRevision = (key: Buffer) => {
    const value = meta.get(key.toString())
    return value === undefined ? -1 : (schema.decodeRevision(value)?.main ?? -1)
  }
  const restorer = store.beginRestore({
    source: database.file,
    scheduledCompactRevision: compactRevision(schema.metaKey.scheduledCompactRevision),
    finishedCompactRevision: compactRevision(schema.metaKey.finishedCompactRevision),
  })
  // There may be millions: a promise for each would take as long as all the rest.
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

/** Of a database that a leader sent, while it waits. */
export const receivedDbSuffix = '.snap.db'

/** Name of a received database, by the index it stands at. */
export const receivedDbName = (index: number): string =>
  `${index.toString(16).padStart(16, '0')}${receivedDbSuffix}`

/** Makes a received database the member's own. */
export async function adoptDatabase(snapDir: string, index: number, files: Files): Promise<void> {
  await files.rename(`${snapDir}/${receivedDbName(index)}`, `${snapDir}/db`)
  await files.syncDir(snapDir)
}
