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
export interface Made {
  readonly value: Buffer
  /** Decimal; '0': none. */
  readonly lease: string
}

export interface BoundWrite {
  readonly key: Buffer
  /** Called again when somebody else was faster; undefined: leave the key as it is. */
  make(stored: KeyValue | undefined): Made | undefined | Promise<Made | undefined>
  /** Whether another server is asked when one does not answer: it may then be done twice. */
  readonly isRepeatable: boolean
}

interface BoundResult {
  /** False: `make` has left the key as it is. */
  readonly isDone: boolean
  readonly header: ResponseHeader | undefined
  /** What was there before. */
  readonly previous: KeyValue | undefined
}

export async function boundWrite(
  { kv }: Pick<Connection, 'kv'>,
  { key, make, isRepeatable }: BoundWrite,
  options: CallOptions,
): Promise<BoundResult> {
  let previous: KeyValue | undefined
  for (let isAgain = false; ; isAgain = true) {
    const { kvs, header } = await kv.range({ key }, options)
    const [stored] = kvs
    const made = await make(stored)
    if (made === undefined) return { isDone: false, header, previous: stored }
    // Of two copies the second one finds what the first one wrote.
    const isThere = isAgain && isRepeatable && isSame(stored, made)
    if (isThere) return { isDone: true, header, previous }
    previous = stored
    const compare = [{ key, target: 2, mod_revision: stored?.mod_revision ?? '0' } as const]
    const success = [{ request_put: { key, ...made } }]
    const answer = await kv.txn({ compare, success }, { ...options, isRepeatable })
    if (answer.succeeded) return { isDone: true, header: answer.header, previous }
  }
}

const isSame = (stored: KeyValue | undefined, { value, lease }: Made): boolean =>
  stored?.value.equals(value) === true && stored.lease === lease
