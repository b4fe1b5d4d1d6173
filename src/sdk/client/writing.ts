// writing.ts: one key is written, perhaps under conditions, or keys are deleted.

import { type BoundWrite, boundWrite } from '../../connection/bound-write.js'
import type { CallOptions } from '../../connection/calls.js'
import { endLease } from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connection.js'
import type { KeyRange } from '../../connection/key-range.js'
import type { DeepPartial, PutRequest } from '../../protocol/etcd/gen/rpc.js'
import { type Duration, ttlSeconds } from './duration.js'
import { bytesOf, type Data } from './entry.js'
import { type Lease, leaseNumber } from './lease.js'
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

export interface Written {
  link: ClientLink
  what: () => string
  prefixLength: number
}

/** False: a condition did not hold. */
export async function written(
  { link, what, prefixLength }: Written,
  { key, value }: { key: Buffer; value: Data },
  settings: PutSettings,
): Promise<boolean> {
  const { ttl, lease, previous: asksBefore = false, retry } = settings
  if (ttl !== undefined && lease !== undefined) {
    throw new TypeError(`${what()}: give \`ttl\` or \`lease\`, not both: a key has one lease`)
  }
  const seconds = ttl === undefined ? undefined : ttlSeconds(ttl)
  const compare = conditions(key, settings)
  if (retry && compare.length > 0) {
    const problem = 'a retry could not tell whether a condition held'
    throw new TypeError(`${what()}: ${problem}; use update() or transact()`)
  }
  const request = {
    ...{ key, value: bytesOf(value), prev_kv: asksBefore },
    lease: lease === undefined ? '0' : leaseNumber(lease),
  }
  return link.call(what, settings, async (connection, options) => {
    if (seconds !== undefined) {
      const granted = await connection.lease.leaseGrant({ TTL: String(seconds) }, options)
      request.lease = granted.ID
    }
    const write = { key, make: () => request, isRepeatable: true }
    const { isDone, header, previous } = retry
      ? await boundWrite(connection, write, options)
      : await put(connection, { request, compare }, options)
    const stored = asksBefore && previous !== undefined ? [previous] : []
    link.hear(header, settings, { stored, prefixLength })
    // The lease that was made for this key has nothing to hold.
    if (!isDone && seconds !== undefined) {
      await endLease(connection, request.lease, options)
    }
    return isDone
  })
}

async function put(
  { kv }: Connection,
  {
    request,
    compare,
  }: { request: DeepPartial<PutRequest>; compare: ReturnType<typeof conditions> },
  options: CallOptions,
) {
  if (compare.length === 0) {
    const { header, prev_kv } = await kv.put(request, options)
    return { isDone: true, header, previous: prev_kv }
  }
  const success = [{ request_put: request }]
  const { header, succeeded, responses } = await kv.txn({ compare, success }, options)
  return { isDone: succeeded, header, previous: responses[0]?.response_put?.prev_kv }
}

/** What was written, or is there when `change` leaves it as it is. */
export async function updated(
  { link, what }: Written,
  {
    key,
    change,
  }: {
    key: Buffer
    change: (value: string | undefined) => string | undefined | Promise<string | undefined>
  },
  { retry = false, ...settings }: RetrySettings,
): Promise<string | undefined> {
  let isRead = false
  let result: string | undefined
  const make: BoundWrite['make'] = async (stored) => {
    isRead = true
    const text = stored?.value.toString()
    const next = await change(text)
    result = next ?? text
    return next === undefined ? undefined : { value: bytesOf(next), lease: stored?.lease ?? '0' }
  }
  // Before that an error need not say that something may have been done.
  const phase = () => (isRead ? what() : `read for ${what()}`)
  await link.call(phase, settings, async (connection, options) => {
    const write = { key, make, isRepeatable: retry }
    const { header } = await boundWrite(connection, write, options)
    link.hear(header, settings)
  })
  return result
}

/** How many there were. */
export async function deleted(
  { link, what, prefixLength }: Written,
  range: Partial<KeyRange>,
  settings: DeleteSettings,
): Promise<number> {
  const request = { ...range, prev_kv: settings.previous === true }
  return link.call(what, settings, async ({ kv }, options) => {
    const { header, deleted: count, prev_kvs: stored } = await kv.deleteRange(request, options)
    link.hear(header, settings, { stored, prefixLength })
    return Number(count)
  })
}

function conditions(key: Buffer, { ifAbsent, ifRevision, ifValue }: PutSettings) {
  return [
    ...(ifAbsent ? [{ key, target: 1, result: 0, create_revision: '0' } as const] : []),
    ...(ifRevision === undefined
      ? []
      : [{ key, target: 2, result: 0, mod_revision: String(ifRevision) } as const]),
    ...(ifValue === undefined
      ? []
      : [{ key, target: 3, result: 0, value: bytesOf(ifValue) } as const]),
  ]
}
