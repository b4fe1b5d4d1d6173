// This module implements the client's `put()`, `update()` and deletions.

import { type CompareAndSwapParams, compareAndSwap } from '../../connection/compare-and-swap.js'
import { revokeLease } from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connection.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { putConditions } from '../../protocol/etcd/comparisons.js'
import type { DeepPartial, PutRequest } from '../../protocol/etcd/gen/rpc.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { type Duration, parseTtlSeconds } from './duration.js'
import { type Data, toBuffer } from './entry.js'
import { type Lease, leaseIdToDecimal } from './lease.js'
import { afterWrite, type CallSettings, type ClientLink } from './link.js'

/** Options for deletions. */
export interface DeleteSettings extends CallSettings {
  /** Passes the entries that were deleted or overwritten to `onResponse`, as `previous`. */
  previous?: boolean
}

/** Options for writes that can be retried. */
export interface RetrySettings extends CallSettings {
  /**
   * Retries the write if its outcome is unknown, for example because the server died or hangs. The
   * write may then be applied twice.
   */
  retry?: boolean
}

/** Options and conditions for `Etcd.put()`. */
export interface PutSettings extends DeleteSettings, RetrySettings {
  /** Deletes the key after this time. It cannot be combined with `lease`. */
  ttl?: Duration
  /** Attaches the key to this lease, so that it is deleted when the lease ends. */
  lease?: Lease | string
  /** Writes only if the key does not exist. */
  ifAbsent?: boolean
  /** Writes only if the key was last modified at this revision. */
  ifRevision?: number
  /** Writes only if the key currently has this value. */
  ifValue?: Data
}

export interface WriteContext {
  link: ClientLink
  label: () => string
  prefixLength: number
}

/** Writes a key. Returns false if a condition failed. */
export async function putKey(
  { link, label, prefixLength }: WriteContext,
  { key, value }: { key: Buffer; value: Data },
  putSettings: PutSettings,
): Promise<boolean> {
  const { ifAbsent, ifRevision, ifValue, ...settings } = putSettings
  for (const name of ['ifValue', 'ifRevision'] as const) {
    if (ifAbsent || !(name in putSettings) || putSettings[name] !== undefined) continue
    const advice = 'use `ifAbsent` for a key that does not exist, or omit the option'
    throw new TypeError(`${label()}: \`${name}\` is undefined; ${advice}`)
  }
  const { ttl, lease, previous: wantsPrevious = false, retry } = settings
  if (ttl !== undefined && lease !== undefined) {
    throw new TypeError(`${label()}: give \`ttl\` or \`lease\`, not both: a key has one lease`)
  }
  const seconds = ttl === undefined ? undefined : parseTtlSeconds(ttl)
  const compare = putConditions(key, {
    isAbsent: ifAbsent,
    revision: ifRevision === undefined ? undefined : toRevisionNumber(ifRevision),
    value: ifValue === undefined ? undefined : toBuffer(ifValue),
  })
  if (retry && compare.length > 0) {
    const problem = '`retry` cannot be combined with a condition'
    throw new TypeError(`${label()}: ${problem}; use update() or transact()`)
  }
  const request = {
    key,
    value: toBuffer(value),
    prev_kv: wantsPrevious,
    lease: lease === undefined ? '0' : leaseIdToDecimal(lease),
  }
  return link.call(label, settings, async (connection, options) => {
    const write = async () => {
      if (seconds !== undefined) {
        const grant = await connection.lease.leaseGrant({ TTL: String(seconds) }, forLease(options))
        request.lease = grant.ID
      }
      if (!retry) return sendPut(connection, { request, compare }, options)
      const swap = { key, computeValue: () => request, isRepeatable: true }
      return compareAndSwap(connection, swap, options)
    }
    // The lease is granted after the wait in the queue, during which it could expire.
    const { isWritten, header, previous } = await (retry
      ? link.writeQueue.run(key, options, write)
      : write())
    const stored = wantsPrevious && previous !== undefined ? [previous] : []
    afterWrite(options, () => link.recordHeader(header, settings, { stored, prefixLength }))
    // Nothing was written, so the lease that was granted for this key is not needed.
    if (!isWritten && seconds !== undefined) {
      await revokeLease(connection, request.lease, forLease(options))
    }
    return isWritten
  })
}

/** Returns the options for a call on the key's lease, whose outcome is not that of the write. */
const forLease = (options: CallOptions): CallOptions => ({
  ...options,
  onUnknownOutcome: undefined,
})

async function sendPut(
  { kv }: Connection,
  {
    request,
    compare,
  }: { request: DeepPartial<PutRequest>; compare: ReturnType<typeof putConditions> },
  options: CallOptions,
) {
  if (compare.length === 0) {
    const { header, prev_kv } = await kv.put(request, options)
    return { isWritten: true, header, previous: prev_kv }
  }
  const success = [{ request_put: request }]
  const { header, succeeded, responses } = await kv.txn({ compare, success }, options)
  return { isWritten: succeeded, header, previous: responses[0]?.response_put?.prev_kv }
}

/**
 * Applies `change` to a key atomically. Returns the new value, or the current one if `change`
 * returns undefined.
 */
export async function updateKey(
  { link, label }: WriteContext,
  {
    key,
    change,
  }: {
    key: Buffer
    change: (value: string | undefined) => string | undefined | Promise<string | undefined>
  },
  { retry = false, ...settings }: RetrySettings,
): Promise<string | undefined> {
  let result: string | undefined
  const computeValue: CompareAndSwapParams['computeValue'] = async (stored) => {
    const text = stored?.value.toString()
    const next = await link.writeQueue.runCallback(() => change(text))
    result = next ?? text
    return next === undefined ? undefined : { value: toBuffer(next), lease: stored?.lease ?? '0' }
  }
  await link.call(label, settings, async (connection, options) => {
    const write = { key, computeValue, isRepeatable: retry }
    const { header } = await link.writeQueue.run(key, options, () =>
      compareAndSwap(connection, write, options),
    )
    afterWrite(options, () => link.recordHeader(header, settings))
  })
  return result
}

/** Deletes a range and returns the number of deleted keys. */
export async function deleteKeys(
  { link, label, prefixLength }: WriteContext,
  range: Partial<KeyRange>,
  settings: DeleteSettings,
): Promise<number> {
  const request = { ...range, prev_kv: settings.previous === true }
  return link.call(label, settings, async ({ kv }, options) => {
    const { header, deleted: count, prev_kvs: stored } = await kv.deleteRange(request, options)
    afterWrite(options, () => link.recordHeader(header, settings, { stored, prefixLength }))
    return Number(count)
  })
}
