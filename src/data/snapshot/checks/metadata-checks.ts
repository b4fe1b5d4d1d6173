// This module validates the items in the metadata buckets of an etcd database, which are all
// buckets other than `key`.
import { ownValue } from '../../../platform/own-value.js'
import * as schema from '../../../storage/schema.js'
import { isWholeMessage } from '../keys/record.js'

const metaChecks: [Buffer, (value: Buffer) => boolean][] = [
  [schema.metaKey.consistentIndex, (value) => schema.decodeUint64(value) !== undefined],
  [schema.metaKey.term, (value) => schema.decodeUint64(value) !== undefined],
  [schema.metaKey.scheduledCompactRevision, (value) => schema.decodeRevision(value) !== undefined],
  [schema.metaKey.finishedCompactRevision, (value) => schema.decodeRevision(value) !== undefined],
  [schema.metaKey.storageVersion, isVersion],
]

const checksByBucket: Readonly<Record<string, (key: Buffer, value: Buffer) => boolean>> = {
  alarm: (key) => schema.decodeAlarm(key) !== undefined,
  auth(key, value) {
    if (schema.authKey.enabled.equals(key)) return schema.decodeFlag(value) !== undefined
    return !schema.authKey.revision.equals(key) || schema.decodeUint64(value) !== undefined
  },
  authRoles: (key, value) =>
    isWholeMessage(value) && schema.decodeRole(value)?.name.equals(key) === true,
  authUsers: (key, value) =>
    isWholeMessage(value) && schema.decodeUser(value)?.name.equals(key) === true,
  cluster: (key, value) => !schema.clusterKey.clusterVersion.equals(key) || isVersion(value),
  lease(key, value) {
    const lease = isWholeMessage(value) ? schema.decodeLease(value) : undefined
    return lease !== undefined && schema.encodeLeaseKey(lease.id).equals(key)
  },
  members(key, value) {
    const id = schema.parseMemberHex(key.toString())
    return id !== undefined && schema.decodeMember(value.toString())?.id === id
  },
  members_removed(key, value) {
    return (
      schema.parseMemberHex(key.toString()) !== undefined && schema.removedMemberValue.equals(value)
    )
  },
  meta: (key, value) => metaChecks.every(([name, isValid]) => !name.equals(key) || isValid(value)),
}

/**
 * Returns a description of what is wrong with the item, or undefined. Unknown keys and buckets are
 * accepted.
 */
export function findMetadataProblem(
  bucket: string,
  key: Buffer,
  value: Buffer,
): string | undefined {
  const isValid = ownValue(checksByBucket, bucket)
  if (isValid === undefined || isValid(key, value)) return undefined
  const keyText = /^[ -~]+$/.test(key.toString('latin1')) ? key.toString() : key.toString('hex')
  return `${bucket} has a malformed item: ${keyText}`
}

function isVersion(value: Buffer): boolean {
  return /^\d+\.\d+\.\d+$/.test(value.toString())
}
