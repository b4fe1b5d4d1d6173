// This module checks whether the history of a running member has the puts of a stopped one.
import type { Connection } from '../../connection/connect.js'
import type { StatusQueryDeps } from '../../connection/diagnosis/cluster-view.js'
import { OperatingError } from '../../platform/operating-error.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { digestOf, type SampledPut } from '../salvage/sample.js'

/**
 *     last         it has the newest put
 *     earlier      it has an earlier put, and has overwritten and compacted the newest one
 *     missing      its history certainly lacks a put
 *     none         no put was found, but it may have overwritten and compacted all of them
 *     unreadable   it has refused the request, or has not responded
 */
export type FoundPuts = 'last' | 'earlier' | 'missing' | 'none' | 'unreadable'

/** The number of keys that are tried at each end of the sample. Old keys rarely change. */
const keysMax = 16

/** Returns undefined if `sample`, which is in revision order, is empty. */
export async function findPuts(
  sample: readonly SampledPut[],
  endpoint: string,
  { open, timeoutMs }: StatusQueryDeps,
): Promise<FoundPuts | undefined> {
  const last = sample.at(-1)
  if (last === undefined) return undefined
  let connection: Connection | undefined
  try {
    connection = await open({ endpoints: [endpoint], dialTimeoutMs: timeoutMs })
    const { kv } = connection
    const has = async ({ key, revision, valueDigest }: SampledPut, at: number) => {
      const request = { key, revision: `${at}`, serializable: true }
      const [stored] = (await kv.range(request, { deadlineMs: timeoutMs })).kvs
      if (stored === undefined || Number(stored.mod_revision) > revision) return undefined
      return Number(stored.mod_revision) === revision && digestOf(stored.value) === valueDigest
    }
    try {
      return (await has(last, last.revision)) ? 'last' : 'missing'
    } catch (error) {
      // A member that lags has not reached the put. `planRecovery` compares the revisions.
      if (isEtcdError(error, 'futureRevision')) return 'none'
      if (!isEtcdError(error, 'compacted')) throw error
    }
    const newest = [...new Map(sample.map((put) => [put.key.toString('latin1'), put])).values()]
    for (const put of new Set([last, ...newest.slice(0, keysMax), ...newest.slice(-keysMax)])) {
      const isFound = await has(put, 0)
      if (isFound !== undefined) return !isFound ? 'missing' : put === last ? 'last' : 'earlier'
    }
    return 'none'
  } catch (error) {
    if (error instanceof OperatingError) return 'unreadable'
    throw error
  } finally {
    await connection?.close()
  }
}
