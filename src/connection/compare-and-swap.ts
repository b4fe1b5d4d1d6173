// This module writes one key in such a way that a duplicate or delayed request is harmless. If a
// server dies or hangs, a write may or may not have been applied, and a hung server may still apply
// it long after newer writes. Each request is therefore conditional on the modification revision
// that was read before it:
//
//     read: revision 7      write if still 7: no response    write if still 7: applied at 8
//                                      |______ processed late by a hung server: no longer 7
import type { KeyValue } from '../protocol/etcd/gen/kv.js'
import type { ResponseHeader } from '../protocol/etcd/gen/rpc.js'
import type { CallOptions } from './calls.js'
import type { Connection } from './connection.js'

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
    // If the request was sent twice, the second one fails and finds the value that the first one
    // wrote.
    const isAlreadyWritten = isRetry && isRepeatable && matchesNewValue(stored, newValue)
    if (isAlreadyWritten) return { isWritten: true, header, previous }
    previous = stored
    const compare = [{ key, target: 2, mod_revision: stored?.mod_revision ?? '0' } as const]
    const success = [{ request_put: { key, ...newValue } }]
    const response = await kv.txn({ compare, success }, { ...options, isRepeatable })
    if (response.succeeded) return { isWritten: true, header: response.header, previous }
  }
}

const matchesNewValue = (stored: KeyValue | undefined, { value, lease }: NewValue): boolean =>
  stored?.value.equals(value) === true && stored.lease === lease
