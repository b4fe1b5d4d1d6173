// This module enforces the restrictions of a context (a named cluster configuration) at the single
// point through which all requests pass. A read-only context sends only requests that are known to
// change nothing. Protected keys cannot be deleted, whether by an overlapping range, in a branch of
// a transaction, or by revoking their lease. One that exists without a lease cannot be given one.
// That check reads the key first, so it misses a key that another client creates before the write.

import * as rpc from '../protocol/etcd/gen/rpc.js'
import { hexId } from '../protocol/etcd/ids.js'
import { openEnd } from '../protocol/etcd/key-order.js'
import { type KeyRange, rangesOverlap } from '../protocol/etcd/key-range.js'
import { displayText } from '../protocol/etcd/quote.js'
import { isEtcdError } from '../protocol/etcd/rpc-errors.js'
import type { CallEffect } from './codecs/method-codec.js'
import type { Calls } from './contracts/calls.js'
import { type Guard, GuardError, type GuardRules } from './contracts/guard.js'

export function createGuard(allRules: readonly GuardRules[]): Guard {
  const check = (write: Write, earlier: GuardError | undefined) =>
    allRules.reduce((error, rules) => checkWrite(write, rules, error), earlier)
  const prefixes = allRules.flatMap((rules) => rules.protected.map(({ prefix }) => prefix))
  return {
    protectedPrefixes: [...new Set(prefixes)],
    refusal: (deleted, earlier) => check({ deleted }, earlier),
    leaseRefusal: (key, earlier) => check({ deleted: singleKey(key), isByExpiry: true }, earlier),
  }
}

interface Write {
  readonly deleted: KeyRange | undefined
  /** Set if the keys would be deleted only later, when a lease that the write gives them ends. */
  readonly isByExpiry?: true
}

const singleKey = (key: Buffer): KeyRange => ({ key, range_end: Buffer.alloc(0) })

function checkWrite(
  { deleted, isByExpiry }: Write,
  rules: GuardRules,
  earlier: GuardError | undefined,
): GuardError | undefined {
  const { context, change, isReadOnly, damage } = rules
  // The hint of an error can change only one context.
  if (earlier !== undefined && earlier.context !== context) return earlier
  if (damage !== undefined) {
    const problem = `the context ${context} has a damaged guard, so nothing was written`
    const hint = 'correct that line in an editor; until then, the context only reads'
    return earlier ?? new GuardError(`${problem}: ${damage}`, { hint, context, prefixes: [] })
  }
  if (isReadOnly) {
    const problem = `the context ${context} is read-only: nothing was written`
    const hint = `\`${change} --read-only=false\` allows writes`
    return earlier ?? new GuardError(problem, { hint, context, prefixes: [] })
  }
  if (deleted === undefined) return earlier
  const known = earlier?.prefixes ?? []
  const added = rules.protected
    .filter(({ prefix }) => !known.includes(prefix))
    .filter(({ ranges }) => ranges.some((range) => rangesOverlap(range, deleted)))
  if (added.length === 0) return earlier
  const prefixes = [...new Set([...known, ...added.map(({ prefix }) => prefix)])]
  const names = prefixes.join(', ')
  const outcome = isByExpiry
    ? `, and ${displayText(deleted.key)} would expire with its new lease: nothing was written`
    : ': nothing was deleted'
  const message = `the context ${context} protects ${names} from deletion${outcome}`
  const hint = `\`${rules.formatUnprotectCommand(prefixes)}\` lifts the protection of ${names}`
  return new GuardError(message, { hint, context, prefixes })
}

/** The streaming RPCs that only read. */
const readOnlyStreams: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/RangeStream',
  '/etcdserverpb.Maintenance/Snapshot',
  '/etcdserverpb.Watch/Watch',
])

/** Wraps `calls` so that requests that the guard forbids fail before they are sent. */
export function withGuard(calls: Calls, rules: Guard): Calls {
  /** The key of a lock or a campaign ends with its lease's ID. Its creator may delete it. */
  const ownKeyNames = new Set<string>()
  const isOwnKey = ({ key, range_end }: KeyRange): boolean =>
    range_end.length === 0 && ownKeyNames.has(key.toString('latin1', key.lastIndexOf('/') + 1))
  const guard: Guard = {
    ...rules,
    refusal: (deleted, earlier) =>
      rules.refusal(deleted && isOwnKey(deleted) ? undefined : deleted, earlier),
  }
  return {
    async unary(path, request, effect, options) {
      const read: Read = (method, message) => calls.unary(method, message, 'read', options)
      const rejection = await checkRequest({ path, request, effect }, guard, read)
      if (rejection !== undefined) throw rejection
      const response = await calls.unary(path, request, effect, options)
      if (path === '/etcdserverpb.Lease/LeaseGrant')
        ownKeyNames.add(hexId(rpc.LeaseGrantResponse.decode(response).ID))
      return response
    },
    async stream(path, options) {
      const rejection = readOnlyStreams.has(path) ? undefined : guard.refusal()
      if (rejection !== undefined) throw rejection
      return calls.stream(path, options)
    },
    login: (options) => calls.login(options),
    getToken: () => calls.getToken(),
    checkToken: (options) => calls.checkToken(options),
    isTokenRenewable: (error) => calls.isTokenRenewable(error),
    switchAddress: (failure) => calls.switchAddress(failure),
    getLastStreamFailure: () => calls.getLastStreamFailure(),
    recoverStream: (error) => calls.recoverStream(error),
    convertError: (error, options) => calls.convertError(error, options),
    createController: (...signals) => calls.createController(...signals),
    close: () => calls.close(),
    clock: calls.clock,
    random: calls.random,
  }
}

/** Sends a read of the guard's own. */
type Read = (path: string, request: Uint8Array) => Promise<Buffer>

async function checkRequest(
  { path, request: bytes, effect }: { path: string; request: Uint8Array; effect: CallEffect },
  guard: Guard,
  read: Read,
): Promise<GuardError | undefined> {
  if (effect === 'read') return undefined
  // Wrap the bytes in a Buffer, because the decoder returns byte fields of the same type as its
  // input, and keys must be Buffers.
  const request = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  switch (path) {
    case '/etcdserverpb.KV/Put':
      return checkOperations([{ request_put: rpc.PutRequest.decode(request) }], guard, read)
    case '/etcdserverpb.KV/Txn':
      return checkOperations([{ request_txn: rpc.TxnRequest.decode(request) }], guard, read)
    case '/etcdserverpb.KV/DeleteRange':
      return guard.refusal(rpc.DeleteRangeRequest.decode(request))
    case '/etcdserverpb.Lease/LeaseRevoke': {
      const rejection = guard.refusal()
      if (rejection !== undefined || guard.refusal(allKeys) === undefined) return rejection
      const keys = await fetchLeaseKeys(rpc.LeaseRevokeRequest.decode(request).ID, read)
      return keys.reduce<GuardError | undefined>(
        (earlier, key) => guard.refusal(singleKey(key), earlier),
        undefined,
      )
    }
    case '/etcdserverpb.Auth/Authenticate':
      // A login changes nothing. On etcd 3.4 it is the only way to learn whether one is needed.
      return undefined
    case '/etcdserverpb.Maintenance/Alarm':
      if (rpc.AlarmRequest.decode(request).action === rpc.AlarmRequest_AlarmAction.GET)
        return undefined
      break
    case '/etcdserverpb.Maintenance/Downgrade': {
      const { action } = rpc.DowngradeRequest.decode(request)
      if (action === rpc.DowngradeRequest_DowngradeAction.VALIDATE) return undefined
    }
  }
  return guard.refusal()
}

const allKeys: KeyRange = { key: openEnd, range_end: openEnd }

/** Returns the error for the forbidden operations. Those that only read are always allowed. */
async function checkOperations(
  operations: readonly rpc.RequestOp[],
  guard: Guard,
  read: Read,
): Promise<GuardError | undefined> {
  let rejection: GuardError | undefined
  const leasedKeys: Buffer[] = []
  for (const { deleted, leasedKey } of listWrites(operations, [])) {
    rejection = guard.refusal(deleted, rejection)
    if (leasedKey !== undefined && guard.leaseRefusal(leasedKey)) leasedKeys.push(leasedKey)
  }
  // A context that refuses every write needs no server to do so.
  if (leasedKeys.length === 0 || rejection?.prefixes.length === 0) return rejection
  const check = (key: Buffer): Promise<boolean> =>
    existsWithoutLease(key, read).catch((error: unknown) => {
      const refusal = isEtcdError(error, 'permissionDenied') && guard.leaseRefusal(key)
      if (!refusal) throw error
      const problem = `the context ${refusal.context} protects ${displayText(key)}`
      const reason = 'so a write with a lease needs permission to read that key'
      throw new GuardError(`${problem}, ${reason}: nothing was written`, refusal)
    })
  const isPermanent = await Promise.all(leasedKeys.map(check))
  return leasedKeys
    .filter((_key, index) => isPermanent[index])
    .reduce((earlier, key) => guard.leaseRefusal(key, earlier), rejection)
}

/**
 * Yields the writes in both branches of each transaction. `leasedKey` is set for a put with a
 * lease, unless one of the `conditions` under which it runs is that its key does not exist.
 */
function* listWrites(
  operations: readonly rpc.RequestOp[],
  conditions: readonly rpc.Compare[],
): Generator<{ deleted?: KeyRange; leasedKey?: Buffer }> {
  for (const { request_put: put, request_delete_range: deleted, request_txn: txn } of operations) {
    if (deleted !== undefined) yield { deleted }
    if (put !== undefined) {
      const isHarmless = put.lease === '0' || conditions.some((it) => requiresAbsence(it, put.key))
      yield isHarmless ? {} : { leasedKey: put.key }
    }
    if (txn !== undefined) {
      yield* listWrites(txn.success, [...conditions, ...txn.compare])
      yield* listWrites(txn.failure, conditions)
    }
  }
}

function requiresAbsence(compare: rpc.Compare, key: Buffer): boolean {
  const { VERSION, CREATE, MOD } = rpc.Compare_CompareTarget
  const operands: Partial<Record<number, string | undefined>> = {
    [VERSION]: compare.version,
    [CREATE]: compare.create_revision,
    [MOD]: compare.mod_revision,
  }
  const isEqual = compare.result === rpc.Compare_CompareResult.EQUAL
  const isOfKey = compare.key.equals(key) && compare.range_end.length === 0
  return isEqual && isOfKey && operands[compare.target] === '0'
}

/** The request does not set `keys_only`, with which a server may omit the lease. */
async function existsWithoutLease(key: Buffer, read: Read): Promise<boolean> {
  const request = rpc.RangeRequest.encode(rpc.RangeRequest.fromPartial({ key })).finish()
  const { kvs } = rpc.RangeResponse.decode(await read('/etcdserverpb.KV/Range', request))
  return kvs[0]?.lease === '0'
}

/** Returns the keys attached to a lease, which revoking it would delete. */
async function fetchLeaseKeys(id: string, read: Read) {
  const request = rpc.LeaseTimeToLiveRequest.encode({ ID: id, keys: true }).finish()
  return rpc.LeaseTimeToLiveResponse.decode(
    await read('/etcdserverpb.Lease/LeaseTimeToLive', request),
  ).keys
}
