// bound-write.ts: writes one key so that no copy of the request does harm. A write whose server
// dies or hangs may have been done or not, and a server that hangs does what it finds when it wakes
// up, long after others have gone on. So each copy is bound to the revision that was there before:
//
//     read: revision 7      write if still 7: no answer      write if still 7: done at 8
//                                      |______ found late, by a server that hung: no longer 7
import type { KeyValue } from '../protocol/etcd/gen/kv.js'
import type { ResponseHeader } from '../protocol/etcd/gen/rpc.js'
import type { CallOptions } from './calls.js'
import type { Connection } from './connection.js'

/** What a key is to be. */
export interface NewValue {
  readonly value: Buffer
  /** Decimal; '0': none. */
  readonly lease: string
}

export interface CompareAndSwapParams {
  readonly key: Buffer
  /** Called again when somebody else was faster; undefined: leave the key as it is. */
  computeValue(stored: KeyValue | undefined): NewValue | undefined | Promise<NewValue | undefined>
  /** Whether another server is asked when one does not answer: it may then be done twice. */
  readonly isRepeatable: boolean
}

interface CompareAndSwapResult {
  /** False: `make` has left the key as it is. */
  readonly isWritten: boolean
  readonly header: ResponseHeader | undefined
  /** What was there before. */
  readonly previous: KeyValue | undefined
}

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
    // Of two copies the second one finds what the first one wrote.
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
