// This module describes kine: what it lacks, which requests it would misread, and how to express
// others in the few forms that it accepts. Each decision depends on the request and the status
// code, because kine's error texts differ between its releases.

import { ifModRevision } from '../../protocol/etcd/comparisons.js'
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  RangeRequest,
  RangeResponse,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  TxnRequest,
  TxnResponse,
} from '../../protocol/etcd/gen/rpc_kv.js'
import { WatchRequest } from '../../protocol/etcd/gen/rpc_watch.js'
import { openEnd, prefixEnd } from '../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { encodeRangeRequest } from '../codecs/kv.js'
import type { Ability } from '../contracts/abilities.js'
import { UnsupportedError } from '../errors.js'
import { isUnnamedRejection } from '../failure-rules.js'

const useEtcd = 'this needs etcd, into which `copy --from` can copy the keys'

/** What a server may lack: its description for a refusal, and what the user can do instead. */
const abilities = {
  transactions: ['transactions other than one write that depends on a mod revision', useEtcd],
  rangeDeletion: ['deleting a range of keys', 'delete the keys one by one'],
  partialPuts: ['keeping the value or lease of a key', 'give both the value and the lease'],
  leases: ['locks, or renewing, revoking and inspecting leases', useEtcd],
  snapshots: ['snapshots', 'back up its SQL database, or save the keys with `export`'],
  keyVersions: ['key versions', 'use the revisions of the keys instead'],
  rangeFilters: ['sorting or filtering a range', '`find` can sort and filter keys'],
  keyRanges: [
    'this range of keys in the release that is running',
    'name a prefix that ends with a slash, such as /registry/, or upgrade kine',
  ],
  alarms: ['alarms', 'monitor its SQL database instead'],
  auth: ['users and roles', 'control access with client certificates'],
  administration: ['maintaining members or their databases', 'maintain its SQL database instead'],
} as const satisfies Record<Ability, readonly string[]>

export type Send = (path: string, request: Uint8Array) => Promise<Buffer>

const rangePath = '/etcdserverpb.KV/Range'
const txnPath = '/etcdserverpb.KV/Txn'
const watchPath = '/etcdserverpb.Watch/Watch'
const isRangeRead = (path: string): boolean => path.startsWith(rangePath)

const abilitiesByPath: readonly (readonly [RegExp, Ability])[] = [
  [/KV\/DeleteRange$/, 'rangeDeletion'],
  [/Lease\/Lease(?!Grant)/, 'leases'],
  [/Maintenance\/Snapshot$/, 'snapshots'],
  [/Maintenance\/Alarm$/, 'alarms'],
  [/Auth\//, 'auth'],
  [/Maintenance\/(?!Status)|Cluster\/(?!MemberList)/, 'administration'],
]

/** Returns the ability that a request needs and that kine lacks, if there is one. */
export function findLacking(path: string, request: Uint8Array): Ability | undefined {
  if (path === txnPath) return isKineTxn(TxnRequest.decode(request)) ? undefined : 'transactions'
  if (path === '/etcdserverpb.KV/Put') {
    const put = PutRequest.decode(request)
    return put.ignore_value || put.ignore_lease ? 'partialPuts' : undefined
  }
  if (!isRangeRead(path)) return abilitiesByPath.find(([pattern]) => pattern.test(path))?.[1]
  const { key, range_end, limit, revision, keys_only, count_only, ...filters } =
    RangeRequest.decode(request)
  return Object.values(filters).some((value) => Number(value) !== 0) ? 'rangeFilters' : undefined
}

/** Returns whether some release of kine returns other keys for this request than etcd does. */
export function mayMisreadRange(path: string, request: Uint8Array): boolean {
  const range = decodeRange(path, request)
  return range !== undefined && !isKubernetesRange(path, range)
}

function decodeRange(path: string, request: Uint8Array): KeyRange | undefined {
  if (path === watchPath) return WatchRequest.decode(request).create_request
  return isRangeRead(path) ? RangeRequest.decode(request) : undefined
}

/** Kubernetes reads and watches single keys and directories, and lists a directory from any key. */
function isKubernetesRange(path: string, { key, range_end: end }: KeyRange): boolean {
  if (end.length === 0) return true
  const directory = Buffer.concat([end.subarray(0, -1), Buffer.from('/')])
  const start = path === watchPath ? key : key.subarray(0, directory.length)
  return start.equals(directory) && end.equals(prefixEnd(directory))
}

/** Returns whether kine executes a transaction of this form, rightly or not. */
function isKineTxn({ compare, success, failure }: TxnRequest): boolean {
  const [first, second] = success
  if (compare.length === 0) {
    const isReadAndDelete = first?.request_range && second?.request_delete_range
    return isReadAndDelete !== undefined && success.length === 2 && failure.length === 0
  }
  const { target, result, mod_revision: revision = '0' } = compare[0] ?? {}
  if (compare.length > 1 || success.length !== 1) return false
  if (target !== Target.MOD || result !== Result.EQUAL) return false
  if (failure.length === 0) return revision === '0' && first?.request_put !== undefined
  const isWrite = (first?.request_put ?? first?.request_delete_range) !== undefined
  return isWrite && failure.length === 1 && failure[0]?.request_range !== undefined
}

/** Returns whether kine would accept a transaction, but ignore some of its keys or options. */
export function isMisreadTxn(request: Uint8Array): boolean {
  const txn = TxnRequest.decode(request)
  return isKineTxn(txn) && toKineTxn(txn) === undefined
}

/** Returns the form in which kine executes a transaction as etcd does, if there is one. */
function toKineTxn({ compare: [compare, ...more], success, failure }: TxnRequest) {
  if (compare === undefined || more.length > 0) return undefined
  const { key, target, mod_revision = '0', create_revision = '0' } = compare
  // A key has the CREATE revision 0 exactly if it has the MOD revision 0.
  if (target !== Target.MOD && (target !== Target.CREATE || create_revision !== '0'))
    return undefined
  const { value, lease } = success[0]?.request_put ?? {}
  // kine would take the revision 0 of a deletion to mean that there is no condition.
  if (value === undefined && mod_revision === '0') return undefined
  const kineTxn = createKineTxn(key, mod_revision, value && { value, lease: lease ?? '0' })
  const given = {
    compare: [{ ...compare, target: Target.MOD, create_revision: undefined, mod_revision }],
    success,
    failure: failure.length > 0 ? failure : [{ request_range: { key } }],
  }
  const isSame = Buffer.compare(TxnRequest.encode(TxnRequest.fromPartial(given)).finish(), kineTxn)
  return isSame === 0 ? kineTxn : undefined
}

/** Encodes "put or delete the key if it has this mod revision, and otherwise read it". */
function createKineTxn(key: Buffer, mod_revision: string, put?: { value: Buffer; lease: string }) {
  const txn = TxnRequest.fromPartial({
    compare: [ifModRevision(key, mod_revision)],
    success: [put ? { request_put: { key, ...put } } : { request_delete_range: { key } }],
    failure: [{ request_range: { key } }],
  })
  return TxnRequest.encode(txn).finish()
}

/** kine records compactions under this key. It is no data, and a range may list it twice. */
const internalKey = Buffer.from('compact_rev_key')

/**
 * The ends of the keys that kine can hold, which replace the open ends of a range. Keys are SQL
 * text, so none starts with a NUL byte.
 */
const allKeys: KeyRange = { key: Buffer.of(1), range_end: Buffer.alloc(8, 0xff) }

/** Finds out which release of kine responds to `send`. */
export async function inspectKine(send: Send, endpoints: readonly string[]): Promise<Kine> {
  // Older releases take every range to be a directory, so they find no key under these prefixes.
  // kine creates both keys when it starts.
  for (const prefix of [internalKey, Buffer.from('/registry/health')]) {
    const response = await send(rangePath, encodeRangeRequest(prefixRange(prefix)))
    if (RangeResponse.decode(response).kvs.some(({ key }) => key.equals(prefix)))
      return new Kine(endpoints, { hasKeyRanges: true })
  }
  return new Kine(endpoints, { hasKeyRanges: false })
}

export class Kine {
  readonly internalKey = internalKey
  readonly #endpoints: readonly string[]
  readonly #hasKeyRanges: boolean

  constructor(endpoints: readonly string[], { hasKeyRanges }: { hasKeyRanges: boolean }) {
    this.#endpoints = endpoints
    this.#hasKeyRanges = hasKeyRanges
  }

  has(ability: Ability): boolean {
    return ability === 'keyRanges' && this.#hasKeyRanges
  }

  require(ability: Ability): void {
    if (!this.has(ability)) throw this.#refusal(ability)
  }

  /** Returns the refusal that `error` stands for, or else `error`. */
  explain(path: string, request: Uint8Array, error: unknown): unknown {
    const ability = isUnnamedRejection(error) ? findLacking(path, request) : undefined
    return ability === undefined ? error : this.#refusal(ability)
  }

  #refusal(ability: Ability): UnsupportedError {
    const [description, advice] = abilities[ability]
    const server = `the server at ${this.#endpoints.join(', ')} is kine`
    return new UnsupportedError(`${server}, which does not support ${description}; ${advice}`)
  }

  /** Returns a read or a watch in the form that kine needs. Other requests stay as they are. */
  adaptRange(path: string, request: Uint8Array): Uint8Array {
    const range = decodeRange(path, request)
    if (range === undefined) return request
    if (!isKubernetesRange(path, range)) this.require('keyRanges')
    if (range.range_end.equals(openEnd)) {
      range.range_end = allKeys.range_end
      if (range.key.equals(openEnd)) range.key = allKeys.key
    }
    if (path === watchPath)
      return WatchRequest.encode(WatchRequest.fromPartial({ create_request: range })).finish()
    // Every read of kine is linearizable, which is all that a serializable one promises and more.
    return encodeRangeRequest({ ...range, serializable: false })
  }

  /** Makes a unary call, and returns the response that etcd would give. */
  async call(send: Send, path: string, request: Uint8Array): Promise<Buffer> {
    const sendOrRefuse: Send = (...call) =>
      send(...call).catch((error: unknown) => {
        throw this.explain(...call, error)
      })
    if (path === txnPath) return this.#txn(sendOrRefuse, request)
    if (path === '/etcdserverpb.KV/DeleteRange') {
      const deletion = DeleteRangeRequest.decode(request)
      const isDataKey = deletion.range_end.length === 0 && !deletion.key.equals(internalKey)
      if (isDataKey) return deleteKey(send, deletion)
    }
    return sendOrRefuse(path, this.adaptRange(path, request))
  }

  async #txn(send: Send, request: Uint8Array): Promise<Buffer> {
    if (isMisreadTxn(request)) throw this.#refusal('transactions')
    const txn = TxnRequest.decode(request)
    const ranges = txn.success.flatMap(({ request_range: range }) => range ?? [])
    const isReadOnly = ranges.length > 0 && ranges.length === txn.success.length
    if (isReadOnly && txn.compare.length === 0) return this.#readRanges(send, ranges)
    const response = TxnResponse.decode(await send(txnPath, toKineTxn(txn) ?? request))
    if (!response.succeeded && txn.failure.length === 0) response.responses = []
    return Buffer.from(TxnResponse.encode(response).finish())
  }

  /** Executes a transaction of unconditional reads as single reads at one revision. */
  async #readRanges(send: Send, ranges: readonly RangeRequest[]): Promise<Buffer> {
    const response = TxnResponse.fromPartial({ succeeded: true })
    for (const range of ranges) {
      if (range.revision === '0') range.revision = response.header?.revision ?? '0'
      const request = this.adaptRange(rangePath, encodeRangeRequest(range))
      const result = RangeResponse.decode(await send(rangePath, request))
      response.header ??= result.header
      response.responses.push({ response_range: result })
    }
    return Buffer.from(TxnResponse.encode(response).finish())
  }
}

/** kine deletes a key only in a transaction that names its mod revision. */
async function deleteKey(send: Send, { key, prev_kv }: DeleteRangeRequest): Promise<Buffer> {
  for (;;) {
    const { header, kvs } = RangeResponse.decode(await send(rangePath, encodeRangeRequest({ key })))
    const [kv] = kvs
    const txn = kv && TxnResponse.decode(await send(txnPath, createKineTxn(key, kv.mod_revision)))
    // Another client has written the key since it was read.
    if (txn?.succeeded === false) continue
    const response = {
      header: txn?.header ?? header,
      deleted: String(kvs.length),
      prev_kvs: prev_kv ? kvs : [],
    }
    return Buffer.from(DeleteRangeResponse.encode(response).finish())
  }
}
