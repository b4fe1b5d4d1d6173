// This module asks a running member whether its history has a put of a stopped one.
import type { Connection } from '../../connection/connect.js'
import type { StatusQueryDeps } from '../../connection/diagnosis/cluster-view.js'
import { OperatingError } from '../../platform/operating-error.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { digestOf, type SampledPut } from '../salvage/sample.js'

/** Returns undefined if the member does not tell, or has overwritten and compacted the put. */
export async function findPut(
  { key, revision, valueDigest }: SampledPut,
  endpoint: string,
  { open, timeoutMs }: StatusQueryDeps,
): Promise<boolean | undefined> {
  let connection: Connection | undefined
  try {
    connection = await open({ endpoints: [endpoint], dialTimeoutMs: timeoutMs })
    const { kv } = connection
    const read = async (at: number) => {
      const request = { key, revision: `${at}`, serializable: true }
      return (await kv.range(request, { deadlineMs: timeoutMs })).kvs[0]
    }
    let isCompacted = false
    const stored = await read(revision).catch((error: unknown) => {
      isCompacted = isEtcdError(error, 'compacted')
      return isCompacted ? read(0) : Promise.reject(error)
    })
    const storedRevision = Number(stored?.mod_revision ?? Number.POSITIVE_INFINITY)
    if (isCompacted && storedRevision > revision) return undefined
    return (
      stored !== undefined && storedRevision === revision && digestOf(stored.value) === valueDigest
    )
  } catch (error) {
    if (error instanceof OperatingError) return undefined
    throw error
  } finally {
    await connection?.close()
  }
}
