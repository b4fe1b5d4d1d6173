// writing.ts: one key is written, perhaps under conditions, or keys are deleted.

import type { CallOptions } from '../../connection/calls.js'
import { type CompareAndSwapParams, compareAndSwap } from '../../connection/compare-and-swap.js'
import { revokeLease } from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connection.js'
import type { KeyRange } from '../../connection/key-range.js'
import type { DeepPartial, PutRequest } from '../../protocol/etcd/gen/rpc.js'
import { type Duration, ttlSeconds } from './duration.js'
import { type Data, toBuffer } from './entry.js'
import { type Lease, leaseIdToDecimal } from './lease.js'
import type { CallSettings, ClientLink } from './link.js'

/** How to delete. */
export interface DeleteSettings extends CallSettings {
  /** Have `onAnswer` told what was there before. */
  previous?: boolean
}

/** How to write what must get through. */
export interface RetrySettings extends CallSettings {
  /**
   * Do it again when it is not known whether it was done, as when its server has died or hangs. So
   * it may be done twice.
   */
  retry?: boolean
}

/** How to write, and under which conditions. */
export interface PutSettings extends DeleteSettings, RetrySettings {
  /** The key goes away after this time. */
  ttl?: Duration
  /** The key goes away with this lease. */
  lease?: Lease | string
  /** Write only if there is no such key. */
  ifAbsent?: boolean
  /** Write only if the key was changed last at this revision. */
  ifRevision?: number
  /** Write only if the key has this value. */
  ifValue?: Data
}

export interface WriteContext {
  link: ClientLink
  label: () => string
  prefixLength: number
}

/** False: a condition did not hold. */
export async function putKey(
  { link, label, prefixLength }: WriteContext,
  { key, value }: { key: Buffer; value: Data },
  settings: PutSettings,
): Promise<boolean> {
  const { ttl, lease, previous: wantsPrevious = false, retry } = settings
  if (ttl !== undefined && lease !== undefined) {
    throw new TypeError(`${label()}: give \`ttl\` or \`lease\`, not both: a key has one lease`)
  }
  const seconds = ttl === undefined ? undefined : ttlSeconds(ttl)
  const compare = buildConditions(key, settings)
  if (retry && compare.length > 0) {
    const problem = 'a retry could not tell whether a condition held'
    throw new TypeError(`${label()}: ${problem}; use update() or transact()`)
  }
  const request = {
    key,
    value: toBuffer(value),
    prev_kv: wantsPrevious,
    lease: lease === undefined ? '0' : leaseIdToDecimal(lease),
  }
  return link.call(label, settings, async (connection, options) => {
    if (seconds !== undefined) {
      const grant = await connection.lease.leaseGrant({ TTL: String(seconds) }, options)
      request.lease = grant.ID
    }
    const write = { key, computeValue: () => request, isRepeatable: true }
    const { isWritten, header, previous } = retry
      ? await compareAndSwap(connection, write, options)
      : await sendPut(connection, { request, compare }, options)
    const stored = wantsPrevious && previous !== undefined ? [previous] : []
    link.recordHeader(header, settings, { stored, prefixLength })
    // The lease that was made for this key has nothing to hold.
    if (!isWritten && seconds !== undefined) {
      await revokeLease(connection, request.lease, options)
    }
    return isWritten
  })
}

async function sendPut(
  { kv }: Connection,
  {
    request,
    compare,
  }: { request: DeepPartial<PutRequest>; compare: ReturnType<typeof buildConditions> },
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

/** What was written, or is there when `change` leaves it as it is. */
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
  let hasRead = false
  let result: string | undefined
  const computeValue: CompareAndSwapParams['computeValue'] = async (stored) => {
    hasRead = true
    const text = stored?.value.toString()
    const next = await change(text)
    result = next ?? text
    return next === undefined ? undefined : { value: toBuffer(next), lease: stored?.lease ?? '0' }
  }
  // Before that an error need not say that something may have been done.
  const currentLabel = () => (hasRead ? label() : `read for ${label()}`)
  await link.call(currentLabel, settings, async (connection, options) => {
    const write = { key, computeValue, isRepeatable: retry }
    const { header } = await compareAndSwap(connection, write, options)
    link.recordHeader(header, settings)
  })
  return result
}

/** How many there were. */
export async function deleteKeys(
  { link, label, prefixLength }: WriteContext,
  range: Partial<KeyRange>,
  settings: DeleteSettings,
): Promise<number> {
  const request = { ...range, prev_kv: settings.previous === true }
  return link.call(label, settings, async ({ kv }, options) => {
    const { header, deleted: count, prev_kvs: stored } = await kv.deleteRange(request, options)
    link.recordHeader(header, settings, { stored, prefixLength })
    return Number(count)
  })
}

function buildConditions(key: Buffer, { ifAbsent, ifRevision, ifValue }: PutSettings) {
  return [
    ...(ifAbsent ? [{ key, target: 1, result: 0, create_revision: '0' } as const] : []),
    ...(ifRevision === undefined
      ? []
      : [{ key, target: 2, result: 0, mod_revision: String(ifRevision) } as const]),
    ...(ifValue === undefined
      ? []
      : [{ key, target: 3, result: 0, value: toBuffer(ifValue) } as const]),
  ]
}
