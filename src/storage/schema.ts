// This module encodes and decodes the keys and values in the ten buckets of etcd's database.
// Encoders assert that their input is valid. Decoders return undefined for malformed bytes instead
// of throwing, because only the caller has the file and offset to report. In the table, i64 BE is a
// big-endian 64-bit integer.
//
//     bucket           key                                                value
//     key              i64 BE main, '_', i64 BE sub, 't' if a deletion    mvccpb.KeyValue
//     lease            i64 BE lease ID                                    leasepb.Lease
//     alarm            AlarmMember                                        empty
//     members          member ID in hexadecimal                           JSON
//     members_removed  member ID in hexadecimal                           "removed"
//     authUsers        user name                                          authpb.User
//     authRoles        role name                                          authpb.Role
//     auth             see `authKey`                                      depends on the key
//     cluster          see `clusterKey`                                   depends on the key
//     meta             see `metaKey`                                      depends on the key
import assert from 'node:assert'
import { encodeJsonString, type Json, parseJson } from '../protocol/etcd/exact-json.js'
import { Role, User } from '../protocol/etcd/gen/auth.js'
import { Lease } from '../protocol/etcd/gen/lease.js'
import { AlarmMember } from '../protocol/etcd/gen/rpc.js'

/** The names of all buckets, in the order in which they are stored. */
export const bucketNames = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const

export type BucketName = (typeof bucketNames)[number]

/**
 * A key of the `key` bucket. `main` is the revision of a transaction, and `sub` is the position of
 * the change within it. Both are non-negative safe integers.
 */
export interface RevisionKey {
  main: number
  sub: number
  tombstone: boolean
}

export const revisionKeySize = 17
export const tombstoneKeySize = 18
const separator = 0x5f
const tombstoneMark = 0x74

export function encodeRevision(main: number, sub: number, tombstone = false): Buffer {
  // `assert(condition, message)` is avoided here because it would build the message for every
  // record.
  if (!isNonNegativeInteger(main) || !isNonNegativeInteger(sub))
    assert.fail(`revision ${main}/${sub}`)
  const key = Buffer.allocUnsafe(tombstone ? tombstoneKeySize : revisionKeySize)
  key.writeUInt32BE(Math.floor(main / 2 ** 32), 0)
  key.writeUInt32BE(main >>> 0, 4)
  key[8] = separator
  key.writeUInt32BE(Math.floor(sub / 2 ** 32), 9)
  key.writeUInt32BE(sub >>> 0, 13)
  if (tombstone) key[17] = tombstoneMark
  return key
}

const isNonNegativeInteger = (value: number): boolean => Number.isSafeInteger(value) && value >= 0

/** Decodes the revision key between the offsets `start` and `end` of `bytes`. */
export function decodeRevision(
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): RevisionKey | undefined {
  const tombstone = end - start === tombstoneKeySize
  if (!tombstone && end - start !== revisionKeySize) return undefined
  if (bytes[start + 8] !== separator) return undefined
  if (tombstone && bytes[start + 17] !== tombstoneMark) return undefined
  const main = readSafeUint64(bytes, start)
  const sub = readSafeUint64(bytes, start + 9)
  return main === undefined || sub === undefined ? undefined : { main, sub, tombstone }
}

export const metaKey = {
  consistentIndex: Buffer.from('consistent_index'),
  term: Buffer.from('term'),
  confState: Buffer.from('confState'),
  scheduledCompactRevision: Buffer.from('scheduledCompactRev'),
  finishedCompactRevision: Buffer.from('finishedCompactRev'),
  storageVersion: Buffer.from('storageVersion'),
} as const

export const clusterKey = {
  clusterVersion: Buffer.from('clusterVersion'),
  downgrade: Buffer.from('downgrade'),
} as const

/** Whether a downgrade to the previous minor version is in progress, and its target version. */
export interface DowngradeRecord {
  enabled: boolean
  /** A version such as 3.6.0, or an empty string if no downgrade is enabled. */
  targetVersion: string
}

/** Persisted format: `{"target-version":"3.6.0","enabled":true}`, fields in this order. */
interface StoredDowngrade {
  'target-version': string
  enabled: boolean
}

export function encodeDowngrade({ enabled, targetVersion }: DowngradeRecord): Buffer {
  const stored: StoredDowngrade = { 'target-version': targetVersion, enabled }
  return Buffer.from(JSON.stringify(stored))
}

/** Returns undefined if `value` is not a downgrade record. */
export function decodeDowngrade(value: Buffer): DowngradeRecord | undefined {
  const [, targetVersion, enabled] =
    /^\{"target-version":"([\d.]*)","enabled":(true|false)\}$/.exec(value.toString()) ?? []
  if (targetVersion === undefined) return undefined
  return { enabled: enabled === 'true', targetVersion }
}

export const authKey = {
  enabled: Buffer.from('authEnabled'),
  revision: Buffer.from('authRevision'),
} as const

/**
 * Encodes a big-endian 64-bit integer, the format of `consistent_index`, `term` and `authRevision`.
 */
export function encodeUint64(value: number): Buffer {
  assert(Number.isSafeInteger(value) && value >= 0, `value ${value}`)
  const bytes = Buffer.allocUnsafe(8)
  bytes.writeUInt32BE(Math.floor(value / 2 ** 32), 0)
  bytes.writeUInt32BE(value >>> 0, 4)
  return bytes
}

export function decodeUint64(value: Uint8Array): number | undefined {
  return value.length === 8 ? readSafeUint64(value, 0) : undefined
}

export function encodeFlag(isSet: boolean): Buffer {
  return Buffer.from([isSet ? 1 : 0])
}

export function decodeFlag(value: Uint8Array): boolean | undefined {
  return value.length === 1 ? value[0] === 1 : undefined
}

/**
 * A stored lease. It has no absolute expiry time, so a restored lease starts again with its full
 * TTL or its checkpointed remaining TTL.
 */
export interface LeaseRecord {
  id: bigint
  ttlSeconds: number
  /**
   * The seconds that remained at the last lease checkpoint, or 0 if the lease was never
   * checkpointed.
   */
  remainingTtlSeconds: number
}

export function encodeLeaseKey(id: bigint): Buffer {
  const key = Buffer.allocUnsafe(8)
  key.writeBigInt64BE(id)
  return key
}

export function encodeLease(lease: LeaseRecord): Buffer {
  const { id, ttlSeconds, remainingTtlSeconds } = lease
  const record = {
    ID: id.toString(),
    TTL: ttlSeconds.toString(),
    RemainingTTL: remainingTtlSeconds.toString(),
  }
  return asBuffer(Lease.encode(record).finish())
}

export function decodeLease(value: Buffer): LeaseRecord | undefined {
  const record = tryDecode(() => Lease.decode(value))
  if (record === undefined) return undefined
  const ttlSeconds = Number(record.TTL)
  const remainingTtlSeconds = Number(record.RemainingTTL)
  if (!Number.isSafeInteger(ttlSeconds) || !Number.isSafeInteger(remainingTtlSeconds)) {
    return undefined
  }
  return { id: BigInt(record.ID), ttlSeconds, remainingTtlSeconds }
}

/** An active alarm. The whole record is stored as the key, with an empty value. */
export interface AlarmRecord {
  memberId: bigint
  alarm: AlarmMember['alarm']
}

export function encodeAlarmKey({ memberId, alarm }: AlarmRecord): Buffer {
  return asBuffer(AlarmMember.encode({ memberID: memberId.toString(), alarm }).finish())
}

export function decodeAlarm(key: Buffer): AlarmRecord | undefined {
  const record = tryDecode(() => AlarmMember.decode(key))
  return record && { memberId: BigInt(record.memberID), alarm: record.alarm }
}

export function encodeUser(user: User): Buffer {
  return asBuffer(User.encode(user).finish())
}

export function decodeUser(value: Buffer): User | undefined {
  return tryDecode(() => User.decode(value))
}

export function encodeRole(role: Role): Buffer {
  return asBuffer(Role.encode(role).finish())
}

export function decodeRole(value: Buffer): Role | undefined {
  return tryDecode(() => Role.decode(value))
}

/** A cluster member, as recorded in buckets, log entries and .snap files. */
export interface MemberRecord {
  id: bigint
  peerUrls: readonly string[]
  isLearner: boolean
  /** The member's name, which is empty until the member has started for the first time. */
  name: string
  clientUrls: readonly string[]
}

/** The value of every entry in the `members_removed` bucket, whose keys are member IDs. */
export const removedMemberValue: Buffer = Buffer.from('removed')

/** Parses a member ID of a key or path: lowercase hexadecimal without leading zeros. */
export function parseMemberHex(text: string): bigint | undefined {
  return /^(0|[1-9a-f][0-9a-f]{0,15})$/.test(text) ? BigInt(`0x${text}`) : undefined
}

/** Persisted format: a member as JSON in Go's field order. `promote` marks a promotion. */
export function encodeMember(member: MemberRecord, options?: { promote: boolean }): string {
  const fields = [`"id":${member.id}`, `"peerURLs":${encodeStringList(member.peerUrls)}`]
  if (member.isLearner) fields.push('"isLearner":true')
  if (member.name !== '') fields.push(`"name":${encodeJsonString(member.name)}`)
  if (member.clientUrls.length > 0)
    fields.push(`"clientURLs":${encodeStringList(member.clientUrls)}`)
  if (options?.promote) fields.push('"isPromote":true')
  return `{${fields.join(',')}}`
}

export function decodeMember(json: string): (MemberRecord & { promote: boolean }) | undefined {
  return memberFromJson(parseJson(json))
}

/**
 * Converts a parsed JSON object, such as an element of a member list, to a member. Returns
 * undefined if it is malformed.
 */
export function memberFromJson(
  fields: Json | undefined,
): (MemberRecord & { promote: boolean }) | undefined {
  if (!(fields instanceof Map)) return undefined
  const id = fields.get('id')
  const peerUrls = decodeUrlList(fields.get('peerURLs'))
  const clientUrls = decodeUrlList(fields.get('clientURLs'))
  const name = fields.get('name') ?? ''
  const isLearner = fields.get('isLearner') ?? false
  const promote = fields.get('isPromote') ?? false
  if (typeof id !== 'bigint' || id < 0n || id >= 2n ** 64n) return undefined
  if (peerUrls === undefined || clientUrls === undefined || typeof name !== 'string') {
    return undefined
  }
  if (typeof isLearner !== 'boolean' || typeof promote !== 'boolean') return undefined
  return { id, peerUrls, isLearner, name, clientUrls, promote }
}

function encodeStringList(texts: readonly string[]): string {
  return `[${texts.map(encodeJsonString).join(',')}]`
}

/** Decodes a list of URLs. Go encodes a nil slice as null, which is treated as an empty list. */
function decodeUrlList(value: Json | undefined): string[] | undefined {
  if (value === undefined || value === null) return []
  if (!Array.isArray(value)) return undefined
  const texts = value.filter((url) => typeof url === 'string')
  return texts.length === value.length ? texts : undefined
}

/** Reads a big-endian 64-bit integer. Returns undefined if it is not a safe integer. */
function readSafeUint64(bytes: Uint8Array, offset: number): number | undefined {
  const value = readUint32(bytes, offset) * 2 ** 32 + readUint32(bytes, offset + 4)
  return value <= Number.MAX_SAFE_INTEGER ? value : undefined
}

function readUint32(bytes: Uint8Array, offset: number): number {
  const [a = 0, b = 0, c = 0, d = 0] = [
    bytes[offset],
    bytes[offset + 1],
    bytes[offset + 2],
    bytes[offset + 3],
  ]
  return a * 2 ** 24 + ((b << 16) | (c << 8) | d)
}

/** Returns undefined if `decode` throws, which the generated codecs do for any malformed input. */
function tryDecode<T>(decode: () => T): T | undefined {
  try {
    return decode()
  } catch {
    return undefined
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
