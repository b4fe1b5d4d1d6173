// This module implements `put` with a condition (--if-absent, --if-rev, --if-value) or with its own
// lease (--ttl). If the condition fails, nothing is written and the exit code is 7.

import { revokeLease } from '../../../connection/concurrency/session.js'
import { GuardError } from '../../../connection/contracts/guard.js'
import { putConditions } from '../../../protocol/etcd/comparisons.js'
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { DeepPartial, PutRequest, PutResponse } from '../../../protocol/etcd/gen/rpc.js'
import { argToBytes, type CommandContext, CommandError, goQuote } from '../../framework/command.js'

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

/**
 * Runs the put in a transaction. If the condition fails, revokes the lease that it granted and
 * throws a `CommandError`.
 */
export async function putConditionally(
  ctx: CommandContext,
  request: DeepPartial<PutRequest>,
  { key, condition, ttlSeconds }: ConditionalPutOptions,
): Promise<void> {
  const budget = ctx.startCommandTimeout()
  const { kv, lease } = await ctx.connect()
  const print = (response: PutResponse) => ctx.out.print({ kind: 'put', response })
  const leaseId =
    ttlSeconds === undefined
      ? undefined
      : (await lease.leaseGrant({ TTL: String(ttlSeconds) }, budget())).ID
  const put = { ...request, ...(leaseId !== undefined && { lease: leaseId }) }
  const compare = buildCompares(argToBytes(key), condition)
  const revokeOwnLease = async (): Promise<void> => {
    if (leaseId !== undefined) await revokeLease({ lease }, leaseId, budget())
  }
  // After any other error, the key may have been written, and must keep its lease.
  const revokeIfRefused = async (error: unknown): Promise<never> => {
    if (error instanceof GuardError) await revokeOwnLease()
    throw error
  }
  if (compare.length === 0) return print(await kv.put(put, budget()).catch(revokeIfRefused))
  const failure = [{ request_range: { key: argToBytes(key) } }]
  const txn = { compare, success: [{ request_put: put }], failure }
  const response = await kv.txn(txn, budget()).catch(revokeIfRefused)
  const [first] = response.responses
  if (first?.response_put) return print({ ...first.response_put, header: response.header })
  await revokeOwnLease()
  const [currentKv] = first?.response_range?.kvs ?? []
  const state = currentKv === undefined ? 'does not exist' : describeMismatch(condition, currentKv)
  throw new CommandError(`nothing written: ${goQuote(key)} ${state}`, { code: 'conditionNotMet' })
}

/** Names a final newline, which `echo` adds and `$(...)` removes, if only that differs. */
function describeNewline(value: string | undefined, stored: Buffer): string {
  const expected = value === undefined ? stored : argToBytes(value)
  if (stored.equals(expected) || withoutNewlines(stored) !== withoutNewlines(expected)) return ''
  const [longer, shorter] =
    stored.length > expected.length ? ['the value', '--if-value'] : ['--if-value', 'the value']
  return `; ${longer} ends with a newline that ${shorter} lacks`
}

const withoutNewlines = (value: Buffer): string =>
  value.toString('latin1', 0, value.findLastIndex((byte) => byte !== 0x0a && byte !== 0x0d) + 1)

/** Says which condition an existing key does not meet. */
function describeMismatch(
  { isAbsent, revision, value }: PutCondition,
  { mod_revision: modRevision, value: stored }: KeyValue,
): string {
  const modified = `last modified at revision ${modRevision}`
  if (isAbsent) return `already exists (${modified})`
  if (revision !== undefined && revision !== BigInt(modRevision))
    return `was ${modified}, but --if-rev is ${revision}`
  const newline = describeNewline(value, stored)
  return `does not have the value given in --if-value (${modified})${newline}`
}

const buildCompares = (key: Buffer, { value, ...condition }: PutCondition) =>
  putConditions(key, { ...condition, value: value === undefined ? undefined : argToBytes(value) })
