// This helper loads the recorded transcripts of a real etcdctl and reconstructs the results that it
// printed.
//
// Recorded protobuf output is the response message itself. Recorded JSON output has the same data
// under the same names, so the message can be rebuilt from it too: integers are kept as decimal
// strings, bytes are base64, and missing fields have their zero value.
import { readdirSync, readFileSync } from 'node:fs'
import type { Result } from '../../../../src/cli/output/result.js'
import { Permission } from '../../../../src/protocol/etcd/gen/auth.js'
import { Event, KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import * as rpc from '../../../../src/protocol/etcd/gen/rpc.js'

export interface RecordedCase {
  file: string
  name: string
  family?: string
  format: string
  argv: string[]
  argv_b64?: string[]
  exit?: number
  stdout_b64?: string
  stdout_text?: string
  stderr_text?: string
  differs_3_7?: string
}

const folder = new URL('../../../../fixtures/golden/etcdctl-3.4/', import.meta.url)

/** All recorded cases that have an expected output, in file order. */
export const recordedCases: readonly RecordedCase[] = readdirSync(folder)
  .filter((file) => file.endsWith('.json'))
  .flatMap((file) =>
    (JSON.parse(readFileSync(new URL(file, folder), 'utf8')) as Omit<RecordedCase, 'file'>[]).map(
      (one) => ({ ...one, file }),
    ),
  )
  .filter((one) => one.stdout_b64 !== undefined)

export const stdoutOf = (one: RecordedCase): Buffer => Buffer.from(one.stdout_b64 ?? '', 'base64')

/** Reconstructs the result of the command in `one` from the protobuf or JSON output of `source`. */
export function resultOf(one: RecordedCase, source: RecordedCase): Result | undefined {
  const args = one.argv
  const entry = commands[args.slice(0, 2).join(' ')] ?? commands[args[0] ?? '']
  if (entry === undefined) return undefined
  const [codec, result] = entry
  const output = stdoutOf(source)
  const response =
    source.format === 'protobuf'
      ? codec.decode(output)
      : messageFrom(codec, parseJsonExact(output.toString()))
  return result(response as never, args)
}

interface Codec {
  decode(bytes: Buffer): object
}

type Entry = readonly [Codec, (response: never, args: string[]) => Result]

const entry = <T extends object>(
  codec: { decode(bytes: Buffer): T },
  result: (response: T, args: string[]) => Result,
): Entry => [codec, result]

const commands: Readonly<Record<string, Entry>> = {
  get: entry(rpc.RangeResponse, (response) => ({ kind: 'get', response })),
  lock: entry(rpc.RangeResponse, (response) => ({ kind: 'get', response })),
  elect: entry(rpc.RangeResponse, (response) => ({ kind: 'get', response })),
  put: entry(rpc.PutResponse, (response) => ({ kind: 'put', response })),
  del: entry(rpc.DeleteRangeResponse, (response) => ({ kind: 'del', response })),
  txn: entry(rpc.TxnResponse, (response) => ({ kind: 'txn', response })),
  watch: entry(rpc.WatchResponse, (response) => ({ kind: 'watch', response })),
  'lease grant': entry(rpc.LeaseGrantResponse, (response) => ({ kind: 'leaseGrant', response })),
  'lease revoke': entry(rpc.LeaseRevokeResponse, (response) => ({
    kind: 'leaseRevoke',
    response,
    leaseId: '0',
  })),
  'lease keep-alive': entry(rpc.LeaseKeepAliveResponse, (response) => ({
    kind: 'leaseKeepAlive',
    response,
  })),
  'lease timetolive': entry(rpc.LeaseTimeToLiveResponse, (response, args) => ({
    kind: 'leaseTimeToLive',
    response,
    withKeys: args.includes('--keys'),
  })),
  'lease list': entry(rpc.LeaseLeasesResponse, (response) => ({ kind: 'leaseList', response })),
  'member list': entry(rpc.MemberListResponse, (response) => ({ kind: 'memberList', response })),
  'member add': entry(rpc.MemberAddResponse, (response) => ({
    kind: 'memberAdd',
    response,
    name: '',
    peerUrls: '',
  })),
  'member remove': entry(rpc.MemberRemoveResponse, (response) => ({
    kind: 'memberRemove',
    response,
    memberId: '0',
  })),
  'member update': entry(rpc.MemberUpdateResponse, (response) => ({
    kind: 'memberUpdate',
    response,
    memberId: '0',
  })),
  'move-leader': entry(rpc.MoveLeaderResponse, (response) => ({
    kind: 'moveLeader',
    response,
    fromId: '0',
    toId: '0',
  })),
  alarm: entry(rpc.AlarmResponse, (response) => ({ kind: 'alarm', response })),
  'role add': entry(rpc.AuthRoleAddResponse, (response) => ({
    kind: 'roleAdd',
    response,
    role: '',
  })),
  'role delete': entry(rpc.AuthRoleDeleteResponse, (response) => ({
    kind: 'roleDelete',
    response,
    role: '',
  })),
  'role get': entry(rpc.AuthRoleGetResponse, (response, args) => ({
    kind: 'roleGet',
    response,
    role: args[2] ?? '',
  })),
  'role list': entry(rpc.AuthRoleListResponse, (response) => ({ kind: 'roleList', response })),
  'role revoke-permission': entry(rpc.AuthRoleRevokePermissionResponse, (response) => ({
    kind: 'roleRevokePermission',
    response,
    role: '',
    key: Buffer.alloc(0),
    rangeEnd: Buffer.alloc(0),
  })),
  'user add': entry(rpc.AuthUserAddResponse, (response) => ({
    kind: 'userAdd',
    response,
    user: '',
  })),
  'user delete': entry(rpc.AuthUserDeleteResponse, (response) => ({
    kind: 'userDelete',
    response,
    user: '',
  })),
  'user get': entry(rpc.AuthUserGetResponse, (response, args) => ({
    kind: 'userGet',
    response,
    user: args[2] ?? '',
  })),
  'user list': entry(rpc.AuthUserListResponse, (response) => ({ kind: 'userList', response })),
  'user passwd': entry(rpc.AuthUserChangePasswordResponse, (response) => ({
    kind: 'userPasswd',
    response,
  })),
  'user grant-role': entry(rpc.AuthUserGrantRoleResponse, (response) => ({
    kind: 'userGrantRole',
    response,
    user: '',
    role: '',
  })),
  'user revoke-role': entry(rpc.AuthUserRevokeRoleResponse, (response) => ({
    kind: 'userRevokeRole',
    response,
    user: '',
    role: '',
  })),
}

/** Converts a recorded duration to nanoseconds. All recorded durations are in ms or s. */
export function nanoseconds(took: string): bigint {
  const [, whole = '0', fraction = '', unit] = /^(\d+)\.?(\d*)(ms|s)$/.exec(took) ?? []
  return BigInt(whole + fraction.padEnd(unit === 's' ? 9 : 6, '0'))
}

/**
 * Parses JSON with every integer as a decimal string, because some exceed the precision of a
 * double.
 */
export function parseJsonExact(text: string): unknown {
  return JSON.parse(text.replace(/(?<=[:[,])-?\d+(?=[,}\]])/g, '"$&"'))
}

const nestedCodecs: Readonly<Record<string, Codec>> = {
  header: rpc.ResponseHeader,
  kvs: KeyValue,
  kv: KeyValue,
  prev_kv: KeyValue,
  prev_kvs: KeyValue,
  events: Event,
  members: rpc.Member,
  member: rpc.Member,
  alarms: rpc.AlarmMember,
  leases: rpc.LeaseStatus,
  perm: Permission,
  responses: rpc.ResponseOp,
  response_range: rpc.RangeResponse,
  response_put: rpc.PutResponse,
  response_delete_range: rpc.DeleteRangeResponse,
  response_txn: rpc.TxnResponse,
  downgradeInfo: rpc.DowngradeInfo,
}

/**
 * Maps the JSON field names of etcd's Go client structs to the protobuf field names, where they
 * differ.
 */
const protobufFieldNames: Readonly<Record<string, string>> = {
  Header: 'header',
  Events: 'events',
  CompactRevision: 'compact_revision',
  Canceled: 'canceled',
  Created: 'created',
  CancelReason: 'cancel_reason',
  id: 'ID',
  ttl: 'TTL',
  'granted-ttl': 'grantedTTL',
  Error: 'error',
  ResponseRange: 'response_range',
  ResponsePut: 'response_put',
  ResponseDeleteRange: 'response_delete_range',
  ResponseTxn: 'response_txn',
}

const headerFields = ['cluster_id', 'member_id', 'revision', 'raft_term']

/** Builds the message of type `codec` from the JSON that etcdctl printed for it. */
export function messageFrom(codec: Codec, json: unknown): object {
  const message = codec.decode(Buffer.alloc(0)) as Record<string, unknown>
  for (const [key, value] of Object.entries(json as object)) {
    const name = protobufFieldNames[key] ?? key
    if (value === null) continue
    // In lease responses, the header fields are flattened into the response itself.
    if (headerFields.includes(name) && 'header' in message) {
      message.header ??= rpc.ResponseHeader.decode(Buffer.alloc(0))
      Object.assign(message.header as object, { [name]: value })
    } else {
      message[name] = valueFrom(name, value, message[name])
    }
  }
  return message
}

function valueFrom(name: string, value: unknown, zero: unknown): unknown {
  if (Array.isArray(value)) {
    return value.map((item) => {
      if (name === 'keys') return Buffer.from(item, 'base64')
      const codec = nestedCodecs[name]
      // In JSON, each operation of a transaction is wrapped in a `Response` object.
      return codec ? messageFrom(codec, name === 'responses' ? item.Response : item) : item
    })
  }
  const codec = nestedCodecs[name]
  if (codec) return messageFrom(codec, value)
  if (Buffer.isBuffer(zero)) return Buffer.from(String(value), 'base64')
  return typeof zero === 'number' ? Number(value) : value
}

export function recordedOutput(name: string): string {
  const one = recordedCases.find((candidate) => candidate.name === name)
  if (one === undefined) throw new Error(`no recorded case ${name}`)
  return stdoutOf(one).toString()
}
