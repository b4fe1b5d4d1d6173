// This module writes one key in such a way that a duplicate or delayed request is harmless. If a
// server dies or hangs, a write may or may not have been applied, and a hung server may still apply
// it long after newer writes. Each request is therefore conditional on the modification revision
// that was read before it. For example:
//
//   1. The client reads the key, which is at revision 7.
//   2. It sends "write if still at 7" to a server that hangs, and gets no response.
//   3. It sends the same request to another server, which applies it at revision 8.
//   4. The hung server wakes up. Its request fails, because the key is no longer at 7.
//
// At least a third of the writes that a hung member has received are applied late, on etcd too. The
// cost of the condition is a read before the write.

import { ifModRevision } from '../protocol/etcd/comparisons.js'
import type { KeyValue } from '../protocol/etcd/gen/kv.js'
import type { ResponseHeader } from '../protocol/etcd/gen/rpc.js'
import type { Connection } from './connection.js'
import type { CallOptions } from './contracts/calls.js'

/** The value and lease to write. */
export interface NewValue {
  readonly value: Buffer
  /** The lease ID in decimal, or '0' for none. */
  readonly lease: string
}

export interface CompareAndSwapParams {
  readonly key: Buffer
  /**
   * Computes the new value from the current one, or returns undefined to leave the key unchanged.
   * It is called again if another client writes first.
   */
  computeValue(stored: KeyValue | undefined): NewValue | undefined | Promise<NewValue | undefined>
  /**
   * Whether to retry on another server if one does not respond. The update may then be applied
   * twice.
   */
  readonly isRepeatable: boolean
}

interface CompareAndSwapResult {
  /** False if `computeValue` returned undefined. */
  readonly isWritten: boolean
  readonly header: ResponseHeader | undefined
  /** The key-value before the write. */
  readonly previous: KeyValue | undefined
}

/**
 * Reads a key and writes the computed value if the key is unchanged, repeating until there is no
 * conflict.
 */
export async function compareAndSwap(
  { kv }: Pick<Connection, 'kv'>,
  { key, computeValue, isRepeatable }: CompareAndSwapParams,
  options: CallOptions,
): Promise<CompareAndSwapResult> {
  let previous: KeyValue | undefined
  for (let isRetry = false; ; isRetry = true) {
    const { kvs, header } = await kv.range({ key }, options)
    const [stored] = kvs
    const newValue = await computeValue(stored)
    if (newValue === undefined) return { isWritten: false, header, previous: stored }
    // If the previous request was sent twice, the second copy failed although the first one wrote
    // the value. Finding our value in the key therefore counts as success.
    const isAlreadyWritten = isRetry && isRepeatable && matchesNewValue(stored, newValue)
    if (isAlreadyWritten) return { isWritten: true, header, previous }
    previous = stored
    const compare = [ifModRevision(key, stored?.mod_revision ?? 0)]
    const success = [{ request_put: { key, ...newValue } }]
    const response = await kv.txn({ compare, success }, { ...options, isRepeatable })
    if (response.succeeded) return { isWritten: true, header: response.header, previous }
  }
}

const matchesNewValue = (stored: KeyValue | undefined, { value, lease }: NewValue): boolean =>
  stored?.value.equals(value) === true && stored.lease === lease
