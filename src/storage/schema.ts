// schema.ts: what etcd's ten buckets hold, key by key: typed values to bytes and back. An encoder
// asserts its input. A decoder returns undefined for bytes that are not of the shape: whoever read
// them knows the file and the offset to complain about.
//
//     key      i64 BE main, '_', i64 BE sub (, 't' for a deletion)     mvccpb.KeyValue
//     lease    i64 BE id                                                leasepb.Lease
//     alarm    AlarmMember                                              nothing
//     members  id in hexadecimal, no leading zeros                      JSON
import assert from 'node:assert'
import { encodeJsonString, type Json, parseJson } from '../protocol/etcd/exact-json.js'
import { Role, User } from '../protocol/etcd/gen/auth.js'
import { Lease } from '../protocol/etcd/gen/lease.js'
import { AlarmMember } from '../protocol/etcd/gen/rpc.js'

/** All buckets, in the order in which the file keeps them. */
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

/** A key of the `key` bucket. main >= 0, sub >= 0, both safe integers. */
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
  // Not assert() itself: it would have the text made for every record.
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

/** Reads the key that stands in `bytes` from `start` to `end`. */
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

/** Whether members one minor version older are to take over, and which version that is. */
export interface DowngradeRecord {
  enabled: boolean
  /** 3.6.0; empty when none is enabled. */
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

/** Undefined for what is none. */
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

/** u64 BE: consistent_index, term, authRevision. */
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

/** A lease as stored: no absolute time, so it starts anew with its full TTL, or what remained. */
export interface LeaseRecord {
  id: bigint
  ttlSeconds: number
  /** Seconds left at the last checkpoint; 0: never checkpointed. */
  remainingTtlSeconds: number
}

export function leaseKey(id: bigint): Buffer {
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

/** A raised alarm. The whole record is the key; its value is empty. */
export interface AlarmRecord {
  memberId: bigint
  alarm: AlarmMember['alarm']
}

export function alarmKey({ memberId, alarm }: AlarmRecord): Buffer {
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

/** A member of the cluster, as buckets, log entries and .snap files describe it. */
export interface MemberRecord {
  id: bigint
  peerUrls: readonly string[]
  isLearner: boolean
  /** Empty until the member has started once. */
  name: string
  clientUrls: readonly string[]
}

/** Value in `members_removed`; its key is that of the member. */
export const removedMemberValue: Buffer = Buffer.from('removed')

/** A member id as keys and paths spell it: lower-case hexadecimal without leading zeros. */
export function formatMemberHex(id: bigint): string {
  return id.toString(16)
}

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

/** The member that a JSON object describes, such as one in a list. */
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

/** Go writes a list that was never set as null. */
function decodeUrlList(value: Json | undefined): string[] | undefined {
  if (value === undefined || value === null) return []
  if (!Array.isArray(value)) return undefined
  const texts = value.filter((url) => typeof url === 'string')
  return texts.length === value.length ? texts : undefined
}

/** Eight bytes BE from `at` on, or undefined when they exceed a safe integer. */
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

/** The codecs throw on malformed bytes, whatever the reason. */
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
