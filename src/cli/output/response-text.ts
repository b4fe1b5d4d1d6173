// answer-parts.ts: parts of answers that several formats write alike: names of numbers, ranges of
// permissions, progress of a watch, the roles of a user.
import { type Permission, Permission_Type } from '../../protocol/etcd/gen/auth.js'
import { Event_EventType } from '../../protocol/etcd/gen/kv.js'
import {
  AlarmType,
  type AuthRoleGetResponse,
  type WatchResponse,
} from '../../protocol/etcd/gen/rpc.js'
import type { OutputBuffer } from './output-buffer.js'
import type { Format, Output, ResultOf } from './result.js'

/** A number that a newer server may send and that has no name here stays a number. */
const enumNamer =
  (names: Readonly<Record<number, string>>) =>
  (value: number): string =>
    names[value] ?? String(value)

export const eventName = enumNamer({
  [Event_EventType.PUT]: 'PUT',
  [Event_EventType.DELETE]: 'DELETE',
})

export const alarmName = enumNamer({
  [AlarmType.NONE]: 'NONE',
  [AlarmType.NOSPACE]: 'NOSPACE',
  [AlarmType.CORRUPT]: 'CORRUPT',
})

export const permissionName = enumNamer({
  [Permission_Type.READ]: 'READ',
  [Permission_Type.WRITE]: 'WRITE',
  [Permission_Type.READWRITE]: 'READWRITE',
})

export const isOpenEnd = (rangeEnd: Uint8Array): boolean =>
  rangeEnd.length === 1 && rangeEnd[0] === 0

/** Adds `key`, `[key, end)` or `[key, <open ended>`, without the note on prefixes. */
export function writeKeyRange(
  out: OutputBuffer,
  key: Uint8Array,
  rangeEnd: Uint8Array,
): OutputBuffer {
  if (rangeEnd.length === 0) return out.bytes(key)
  out.text('[').bytes(key)
  return isOpenEnd(rangeEnd) ? out.text(', <open ended>') : out.text(', ').bytes(rangeEnd).text(')')
}

export function isPrefixPermission({ key, range_end: rangeEnd }: Permission): boolean {
  return key.length > 0 && rangeEnd.length > 0 && prefixEnd(key).equals(rangeEnd)
}

/** The permissions of a role. root may do everything without having one stored. */
export function rolePermissions(
  role: string,
  response: AuthRoleGetResponse,
): readonly Permission[] {
  return role === 'root' && response.perm.length === 0 ? [fullAccess] : response.perm
}

const openEnd = Buffer.of(0)

const fullAccess: Permission = {
  permType: Permission_Type.READWRITE,
  key: Buffer.alloc(0),
  range_end: openEnd,
}

/** First key after all keys with the prefix: its last byte below 0xff goes up, the rest goes. */
function prefixEnd(prefix: Buffer): Buffer {
  const lastIndex = prefix.findLastIndex((byte) => byte < 0xff)
  if (lastIndex < 0) return openEnd
  const end = Buffer.from(prefix.subarray(0, lastIndex + 1))
  end[lastIndex] = (end[lastIndex] ?? 0) + 1
  return end
}

/** Up to which revision all changes were told; undefined for any other answer. */
export function progressRevision(response: WatchResponse): string | undefined {
  const revision = response.header?.revision ?? '0'
  const isProgress =
    response.events.length === 0 &&
    !response.canceled &&
    !response.created &&
    response.compact_revision === '0' &&
    revision !== '0'
  return isProgress ? revision : undefined
}

/**
 * Each of etcdctl's formats has this line on standard output, before what it makes of the answer;
 * nothing when the answer is no progress notification.
 */
export function progressLine(response: WatchResponse): string {
  const revision = progressRevision(response)
  return revision === undefined ? '' : `progress notify: ${revision}\n`
}

/** Only the roles go through the format; etcdctl prints the frame the same in each. */
export function formatUserDetail(
  { user, roles }: ResultOf<'userDetail'>,
  print: Format['print'],
): Output {
  const roleOutputs = roles.map(
    ({ role, response }) => print({ kind: 'roleGet', role, response }).stdout,
  )
  const chunks = roleOutputs.flatMap((roleOutput) => [Buffer.from('\n'), Buffer.from(roleOutput)])
  return { stdout: Buffer.concat([Buffer.from(`User: ${user}\n`), ...chunks]) }
}
