// This module restores the users, roles, leases and alarms from a database, replacing the current
// ones. Keys are restored separately by the caller, because there can be millions and the caller
// may need only some of them.
import type { Database } from '../bbolt/reader.js'
import { CorruptionError } from '../errors.js'
import * as schema from '../schema.js'
import type { AppliedState } from './state.js'

/**
 * Restores the auth state, the leases and the alarms.
 * @throws CorruptionError with the location of an item that cannot be decoded.
 */
export async function restoreNonKeyState(
  database: Database,
  { auth, lessor, alarms }: AppliedState,
): Promise<void> {
  const enabled = await database.get('auth', schema.authKey.enabled)
  const revision = await database.get('auth', schema.authKey.revision)
  // Copy the values before decoding them, because decoded messages share their input's memory,
  // which the reader may reuse.
  auth.restore({
    enabled: enabled && schema.decodeFlag(enabled),
    revision: revision === undefined ? 0 : (schema.decodeUint64(revision) ?? 0),
    users: await decodeBucket(database, 'authUsers', ({ value }) =>
      schema.decodeUser(Buffer.from(value)),
    ),
    roles: await decodeBucket(database, 'authRoles', ({ value }) =>
      schema.decodeRole(Buffer.from(value)),
    ),
  })
  lessor.restore(await decodeBucket(database, 'lease', ({ value }) => schema.decodeLease(value)))
  alarms.restore(await decodeBucket(database, 'alarm', ({ key }) => schema.decodeAlarm(key)))
}

/** Attaches the store's keys to their leases. Call it after the keys have been restored. */
export function attachKeysToLeases({
  store,
  lessor,
}: Pick<AppliedState, 'store' | 'lessor'>): void {
  for (const { key, lease } of store.leasedKeys()) lessor.attach(lease, key)
}

/**
 * Decodes every item of a small bucket.
 * @throws CorruptionError with the location of an item that cannot be decoded.
 */
export async function decodeBucket<T>(
  database: Database,
  bucket: schema.BucketName,
  decode: (item: { key: Buffer; value: Buffer }) => T | undefined,
): Promise<T[]> {
  const items: T[] = []
  for await (const leaf of database.leaves(bucket)) {
    for (let index = 0; index < leaf.count; index++) {
      const item = decode({ key: leaf.key(index), value: leaf.value(index) })
      if (item === undefined) {
        throw new CorruptionError('db', {
          file: database.file,
          offset: leaf.offset(index),
          expected: `an item of bucket ${bucket}`,
          found: 'invalid data',
        })
      }
      items.push(item)
    }
  }
  return items
}
