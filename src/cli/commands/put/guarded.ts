// guarded.ts: a put that happens only if the key is as expected, and a put that brings a lease of
// its own. When the condition fails nothing is written, and the exit code is 7.

import { endLease } from '../../../connection/concurrency/session.js'
import type { Connection } from '../../../connection/connect.js'
import type {
  Compare,
  DeepPartial,
  PutRequest,
  PutResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import { bytes, CommandError, goQuote } from '../../framework/context.js'

/** What must hold, or nothing is written. */
export interface PutCondition {
  readonly isAbsent: boolean
  readonly revision: bigint | undefined
  readonly value: string | undefined
}

export interface GuardedPut {
  key: string
  condition: PutCondition
  /** Of a lease made for this key; undefined: none. */
  ttlSeconds: number | undefined
  request: DeepPartial<PutRequest>
}

export async function guardedPut(
  { kv, lease }: Pick<Connection, 'kv' | 'lease'>,
  { key, condition, ttlSeconds, request }: GuardedPut,
  budget: () => { deadlineMs: number },
): Promise<PutResponse> {
  const granted =
    ttlSeconds === undefined
      ? undefined
      : (await lease.leaseGrant({ TTL: String(ttlSeconds) }, budget())).ID
  const put = { ...request, ...(granted !== undefined && { lease: granted }) }
  const answer = await kv.txn(
    {
      compare: compares(bytes(key), condition),
      success: [{ request_put: put }],
      failure: [{ request_range: { key: bytes(key) } }],
    },
    budget(),
  )
  const [first] = answer.responses
  if (first?.response_put !== undefined) return { ...first.response_put, header: answer.header }
  if (granted !== undefined) await endLease({ lease }, granted, budget())
  const [found] = first?.response_range?.kvs ?? []
  const state =
    found === undefined ? 'does not exist' : `was changed last at revision ${found.mod_revision}`
  throw new CommandError(`nothing written: ${goQuote(key)} ${state}`, { exitCode: 7 })
}

function compares(key: Buffer, condition: PutCondition): DeepPartial<Compare>[] {
  const { isAbsent, revision, value } = condition
  return [
    ...(isAbsent ? [{ key, target: 1, result: 0, create_revision: '0' } as const] : []),
    ...(revision === undefined
      ? []
      : [{ key, target: 2, result: 0, mod_revision: String(revision) } as const]),
    ...(value === undefined ? [] : [{ key, target: 3, result: 0, value: bytes(value) } as const]),
  ]
}
