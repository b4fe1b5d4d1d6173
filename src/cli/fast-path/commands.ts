// This module defines the request and the output of each command that the fast path can run without
// loading the full CLI:
//
//     get KEY [--print-value-only] [--keys-only] [--rev=REVISION] [--consistency=l|s]
//     put KEY VALUE [--lease=ID]
//     del KEY
//     member list
//
// Each also takes the `connectionFlags` and --strict. A request must be the one that the full CLI
// would send, byte for byte; a property test compares them.
import { encodeBytesField, encodeNumberField } from '../../protocol/etcd/field-writer.js'
import { readVarint, writeVarint64 } from '../../protocol/etcd/varint.js'
import { type FieldSpan, locateField } from '../../protocol/etcd/wire.js'
import { formatSmallRange } from '../output/formats/raw-range-simple.js'
import {
  connectionFlags,
  type FlagName,
  type SimpleArguments,
  splitArguments,
} from './arguments.js'
import type { SingleRequest } from './single-call.js'
import { type FastPathEnvironment, findTarget } from './target.js'

/** A command that the fast path can run. */
export interface FastCommand {
  readonly request: SingleRequest
  /** Returns the text of the `simple` format, or undefined if the full CLI must print it. */
  format(response: Buffer): Promise<Uint8Array | undefined>
  /** Returns whether the full CLI may add a hint to this response on a terminal. */
  readonly mayNeedHint?: ((response: Buffer) => Promise<boolean>) | undefined
  /** Whether --strict is on, under which the full CLI checks a result without keys. */
  readonly isStrict: boolean
  /** Returns whether a response that is printed says that no key was found. */
  readonly isEmpty?: ((response: Buffer) => boolean) | undefined
}

/** The part of a command that does not depend on the connection settings. */
interface Operation
  extends Pick<SingleRequest, 'path' | 'message' | 'isRead'>,
    Omit<FastCommand, 'request' | 'isStrict'> {
  /** The flags that the command takes in addition to `connectionFlags`. */
  readonly flags: readonly FlagName[]
}

/** Converts a command line to a fast-path command. Returns undefined if it needs the full CLI. */
export async function parseFastCommand(
  args: readonly string[],
  environment: FastPathEnvironment,
): Promise<FastCommand | undefined> {
  const parsed = splitArguments(args)
  const operation = parsed && findOperation(parsed)
  if (parsed === undefined || operation === undefined) return undefined
  const { flags, format, mayNeedHint, isEmpty, ...call } = operation
  const allowedFlags = [...connectionFlags, 'strict', ...flags]
  for (const flag of parsed.flags.keys()) if (!allowedFlags.includes(flag)) return undefined
  const variable = environment.env.TSCTL_STRICT ?? ''
  const isStrict = parsed.flags.has('strict') || /^(1|true|all)$/.test(variable)
  if (!/^(1|true|0|false|all|)$/.test(variable)) return undefined
  // An argument that begins with a typographic dash or space may be a pasted flag.
  if (args.some((arg) => /^[\u00a0\u2010-\u2212\u3000\uff0d]/.test(arg))) return undefined
  // `put KEY @FILE` must fail before it writes.
  if (parsed.positionals[2]?.startsWith('@')) return undefined
  const target = await findTarget({ ...parsed, isRead: call.isRead, isStrict }, environment)
  return target && { request: { ...target, ...call }, format, mayNeedHint, isEmpty, isStrict }
}

function findOperation({ positionals, flags }: SimpleArguments): Operation | undefined {
  const [name, key, value] = positionals
  if (key === undefined || positionals.length > 3) return undefined
  if (value !== undefined)
    return name === 'put' ? createPutOperation({ key, value }, flags) : undefined
  if (name === 'get') return createGetOperation(key, flags)
  if (name === 'del') return createDeleteOperation(key)
  return name === 'member' && key === 'list' ? createMemberListOperation() : undefined
}

/** The protobuf tags of the numeric fields that these commands write or read. */
const tag = {
  rangeRevision: 0x20,
  rangeSerializable: 0x38,
  rangeKeysOnly: 0x40,
  putLease: 0x18,
  deleteRangeDeleted: 0x10,
  memberListLinearizable: 0x08,
} as const

function createGetOperation(key: string, flags: SimpleArguments['flags']): Operation | undefined {
  const fields = [encodeBytesField(1, Buffer.from(key))]
  const revision = flags.get('rev')
  if (revision !== undefined) {
    if (!/^[1-9][0-9]{0,14}$/.test(revision)) return undefined
    fields.push(encodeNumberField(tag.rangeRevision, Number(revision)))
  }
  const consistency = flags.get('consistency') ?? 'l'
  if (consistency !== 'l' && consistency !== 's') return undefined
  if (consistency === 's') fields.push(encodeNumberField(tag.rangeSerializable, 1))
  if (flags.has('keys-only')) fields.push(encodeNumberField(tag.rangeKeysOnly, 1))
  return {
    flags: ['rev', 'consistency', 'keys-only', 'print-value-only'],
    path: '/etcdserverpb.KV/Range',
    message: Buffer.concat(fields),
    isRead: true,
    format: async (response) =>
      formatSmallRange(response, { valuesOnly: flags.has('print-value-only') }),
    mayNeedHint: async (response) =>
      (await import('../../data/kubernetes/range-values.js')).hasKubernetesValue(response),
  }
}

function createPutOperation(
  { key, value }: { key: string; value: string },
  flags: SimpleArguments['flags'],
): Operation | undefined {
  const fields = [encodeBytesField(1, Buffer.from(key)), encodeBytesField(2, Buffer.from(value))]
  const lease = flags.get('lease')
  if (lease !== undefined) {
    // The pattern matches a positive 64-bit integer in hexadecimal.
    if (!/^(?:[1-7][0-9a-f]{15}|[1-9a-f][0-9a-f]{0,14})$/.test(lease)) return undefined
    const field = Buffer.of(tag.putLease, ...Buffer.alloc(10))
    fields.push(field.subarray(0, writeVarint64(field, 1, BigInt(`0x${lease}`))))
  }
  return {
    flags: ['lease'],
    path: '/etcdserverpb.KV/Put',
    message: Buffer.concat(fields),
    isRead: false,
    format: async () => Buffer.from('OK\n'),
  }
}

function createDeleteOperation(key: string): Operation {
  return {
    flags: [],
    path: '/etcdserverpb.KV/DeleteRange',
    message: encodeBytesField(1, Buffer.from(key)),
    isRead: false,
    format: async (response) => Buffer.from(`${readDeletedCount(response)}\n`),
    isEmpty: (response) => readDeletedCount(response) === 0,
  }
}

function readDeletedCount(response: Buffer): number {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let count = 0
  for (let offset = 0; offset < response.length; offset = field.to) {
    locateField(response, offset, response.length, field)
    if (field.tag === tag.deleteRangeDeleted) count = readVarint(response, field.from, field.to)
  }
  return count
}

function createMemberListOperation(): Operation {
  return {
    flags: [],
    path: '/etcdserverpb.Cluster/MemberList',
    message: encodeNumberField(tag.memberListLinearizable, 1),
    isRead: true,
    format: async (response) => (await import('./member-list.js')).formatMemberList(response),
  }
}
