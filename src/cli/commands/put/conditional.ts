// This module implements `put` with a condition (--if-absent, --if-rev, --if-value) or with its own
// lease (--ttl). If the condition fails, nothing is written and the exit code is 7.

import { revokeLease } from '../../../connection/concurrency/session.js'
import type { Connection } from '../../../connection/connect.js'
import { GuardError } from '../../../connection/contracts/guard.js'
import { isOutcomeUnknown } from '../../../connection/errors.js'
import { putConditions } from '../../../protocol/etcd/comparisons.js'
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type {
  Compare,
  DeepPartial,
  PutRequest,
  PutResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { argToBytes, type CommandContext, CommandError, goQuote } from '../../command.js'

/** The conditions that the key must meet for the put to take effect. */
interface PutCondition {
  /** Whether the key must not exist (--if-absent). */
  readonly isAbsent: boolean
  /** The revision at which the key must have been last modified (--if-rev). */
  readonly revision: bigint | undefined
  /** The value that the key must have (--if-value). */
  readonly value: string | undefined
}

export interface ConditionalPutOptions {
  key: string
  condition: PutCondition
  /** The TTL of a lease to grant for this key, or undefined to grant none. */
  ttlSeconds: number | undefined
}

/** The put that is to be written, and the options of the calls that write it. */
export interface PendingPut {
  readonly request: DeepPartial<PutRequest> & { readonly key: Buffer }
  readonly kv: Connection['kv']
  budget(): { deadlineMs: number }
}

/** Runs the put in a transaction. If the condition fails, throws a `CommandError`. */
export async function putConditionally(
  ctx: CommandContext,
  request: PendingPut['request'],
  options: ConditionalPutOptions,
): Promise<void> {
  const response = await withOwnLease(ctx, { request, ...options }, async (put) => {
    const compare = buildCompares(request.key, options.condition)
    if (compare.length === 0) return put.kv.put(put.request, put.budget())
    const { written, current } = await putIf(put, compare)
    if (written !== undefined) return written
    throw conditionError(options, current)
  })
  await ctx.out.print({ kind: 'put', response })
}

/**
 * Connects, and calls `write` with the request, to which it adds the lease of --ttl. If the write
 * is refused, it revokes that lease. `write` must not throw once it has written the key.
 */
export async function withOwnLease<Result>(
  ctx: CommandContext,
  { request, ttlSeconds }: Pick<PendingPut & ConditionalPutOptions, 'request' | 'ttlSeconds'>,
  write: (put: PendingPut) => Promise<Result>,
): Promise<Result> {
  const budget = ctx.startCommandTimeout()
  const { kv, lease } = await ctx.connect()
  if (ttlSeconds === undefined) return write({ request, kv, budget })
  const { ID } = await lease.leaseGrant({ TTL: String(ttlSeconds) }, budget())
  try {
    return await write({ request: { ...request, lease: ID }, kv, budget })
  } catch (error) {
    // The budget may be spent. A lease that cannot be revoked has no key, and expires by itself.
    if (isRefusal(error)) await revokeLease({ lease }, ID, ctx.commandTimeout()).catch(() => {})
    throw error
  }
}

/** After any other error, the key may have been written, and must keep its lease. */
const isRefusal = (error: unknown): boolean =>
  [CommandError, GuardError, EtcdError].some((it) => error instanceof it) &&
  !isOutcomeUnknown(error)

/** Writes the put if the comparisons hold. Otherwise the same transaction reads the key. */
export async function putIf(
  { request, kv, budget }: PendingPut,
  compare: Partial<Compare>[],
): Promise<{ written?: PutResponse; current?: KeyValue | undefined }> {
  const failure = [{ request_range: { key: request.key } }]
  const txn = { compare, success: [{ request_put: request }], failure }
  const { header, responses } = await kv.txn(txn, budget())
  const [first] = responses
  if (first?.response_put) return { written: { ...first.response_put, header } }
  return { current: first?.response_range?.kvs[0] }
}

/** Returns the error for a key that does not exist, or that does not meet the condition. */
export function conditionError(
  { key, condition }: ConditionalPutOptions,
  current: KeyValue | undefined,
): CommandError {
  const state = current === undefined ? 'does not exist' : describeMismatch(condition, current)
  return new CommandError(`nothing written: ${goQuote(key)} ${state}`, { code: 'conditionNotMet' })
}

/** Names a final newline, which `echo` adds and `$(...)` removes, if only that differs. */
function describeNewline(expected: Buffer, stored: Buffer): string {
  if (withoutNewlines(stored) !== withoutNewlines(expected)) return ''
  const [longer, shorter] =
    stored.length > expected.length ? ['the value', '--if-value'] : ['--if-value', 'the value']
  return `; ${longer} ends with a newline that ${shorter} lacks`
}

const withoutNewlines = (value: Buffer): string =>
  value.toString('latin1', 0, value.findLastIndex((byte) => byte !== 0x0a && byte !== 0x0d) + 1)

/** Says which condition an existing key does not meet. Returns undefined if it meets them all. */
export function describeMismatch(
  { isAbsent, revision, value }: PutCondition,
  { mod_revision: modRevision, value: stored }: KeyValue,
): string | undefined {
  const modified = `last modified at revision ${modRevision}`
  if (isAbsent) return `already exists (${modified})`
  if (revision !== undefined && revision !== BigInt(modRevision))
    return `was ${modified}, but --if-rev is ${revision}`
  if (value === undefined || stored.equals(argToBytes(value))) return undefined
  const newline = describeNewline(argToBytes(value), stored)
  return `does not have the value given in --if-value (${modified})${newline}`
}

const buildCompares = (key: Buffer, { value, ...condition }: PutCondition) =>
  putConditions(key, { ...condition, value: value === undefined ? undefined : argToBytes(value) })
