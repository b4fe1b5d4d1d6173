// guarded.ts: a put that happens only if the key is as expected, and a put that brings a lease of
// its own. When the condition fails nothing is written, and the exit code is 7.

import { revokeLease } from '../../../connection/concurrency/session.js'
import type { Connection } from '../../../connection/connect.js'
import type {
  Compare,
  DeepPartial,
  PutRequest,
  PutResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import { argToBytes, CommandError, goQuote } from '../../framework/command.js'

/** What must hold, or nothing is written. */
export interface PutCondition {
  readonly isAbsent: boolean
  readonly revision: bigint | undefined
  readonly value: string | undefined
}

export interface ConditionalPutOptions {
  key: string
  condition: PutCondition
  /** Of a lease made for this key; undefined: none. */
  ttlSeconds: number | undefined
  request: DeepPartial<PutRequest>
}

export async function conditionalPut(
  { kv, lease }: Pick<Connection, 'kv' | 'lease'>,
  { key, condition, ttlSeconds, request }: ConditionalPutOptions,
  budget: () => { deadlineMs: number },
): Promise<PutResponse> {
  const leaseId =
    ttlSeconds === undefined
      ? undefined
      : (await lease.leaseGrant({ TTL: String(ttlSeconds) }, budget())).ID
  const put = { ...request, ...(leaseId !== undefined && { lease: leaseId }) }
  const response = await kv.txn(
    {
      compare: buildCompares(argToBytes(key), condition),
      success: [{ request_put: put }],
      failure: [{ request_range: { key: argToBytes(key) } }],
    },
    budget(),
  )
  const [first] = response.responses
  if (first?.response_put !== undefined) return { ...first.response_put, header: response.header }
  if (leaseId !== undefined) await revokeLease({ lease }, leaseId, budget())
  const [currentKv] = first?.response_range?.kvs ?? []
  const state =
    currentKv === undefined
      ? 'does not exist'
      : `was changed last at revision ${currentKv.mod_revision}`
  throw new CommandError(`nothing written: ${goQuote(key)} ${state}`, { exitCode: 7 })
}

function buildCompares(key: Buffer, condition: PutCondition): DeepPartial<Compare>[] {
  const { isAbsent, revision, value } = condition
  return [
    ...(isAbsent ? [{ key, target: 1, result: 0, create_revision: '0' } as const] : []),
    ...(revision === undefined
      ? []
      : [{ key, target: 2, result: 0, mod_revision: String(revision) } as const]),
    ...(value === undefined
      ? []
      : [{ key, target: 3, result: 0, value: argToBytes(value) } as const]),
  ]
}
