// This module checks whether the history of a running member has the writes of a stopped one.
import type { Connection } from '../../connection/connect.js'
import type { StatusQueryDeps } from '../../connection/diagnosis/endpoint-query.js'
import { type MemberTarget, reachMember } from '../../connection/reach-member.js'
import { OperatingError } from '../../platform/operating-error.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { digestOf, type SampledPut, type StoredKey } from '../salvage/sample.js'

/**
 *     last         it has the newest put
 *     plausible    it has compacted that put, and lacks none of the newest keys
 *     absentKey    it has compacted that put, and has deleted or never had some of those keys
 *     missing      its history certainly lacks a put
 *     unreadable   it has refused the request, or has not responded
 */
export type FoundPuts =
  | { readonly kind: 'last' }
  | { readonly kind: 'plausible' }
  | { readonly kind: 'missing' }
  | { readonly kind: 'absentKey'; readonly key: Buffer; readonly count: number }
  | { readonly kind: 'unreadable'; readonly problem: string }

export interface OwnWrites {
  /** The newest put that is known to be committed. */
  readonly lastPut: SampledPut | undefined
  readonly newestKeys: readonly StoredKey[]
}

export async function findPuts(
  { lastPut, newestKeys }: OwnWrites,
  target: MemberTarget,
  deps: StatusQueryDeps,
): Promise<FoundPuts> {
  if (lastPut === undefined) return { kind: 'plausible' }
  const { timeoutMs } = deps
  let connection: Connection | undefined
  try {
    const reached = await reachMember(target, {
      ...deps,
      open: (options) => deps.open({ ...options, dialTimeoutMs: timeoutMs }),
    })
    connection = reached.connection
    const { kv } = connection
    const read = async (key: Buffer, at = 0) => {
      const request = { key, revision: `${at}`, serializable: true }
      return (await kv.range(request, { deadlineMs: timeoutMs })).kvs[0]
    }
    const isSame = (stored: Awaited<ReturnType<typeof read>>, put: SampledPut): boolean =>
      stored?.mod_revision === `${put.revision}` && digestOf(stored.value) === put.valueDigest
    try {
      const stored = await read(lastPut.key, lastPut.revision)
      return { kind: isSame(stored, lastPut) ? 'last' : 'missing' }
    } catch (error) {
      // A member that lags has not reached the put. `planRecovery` compares the revisions.
      if (isEtcdError(error, 'futureRevision')) return { kind: 'plausible' }
      if (!isEtcdError(error, 'compacted')) throw error
    }

    // An unchanged key shows that the histories agree up to its revision, but not after it.
    const absent: Buffer[] = []
    const recreated: Buffer[] = []
    for (const own of newestKeys) {
      const stored = await read(own.key)
      if (stored !== undefined && Number(stored.mod_revision) <= own.revision) {
        if (!isSame(stored, own)) return { kind: 'missing' }
        if (own.revision >= lastPut.revision) return { kind: 'last' }
        break
      }
      if (stored === undefined) absent.push(own.key)
      else if (stored.create_revision !== `${own.createRevision}`) recreated.push(own.key)
    }
    const key = absent[0] ?? recreated[0]
    if (key === undefined) return { kind: 'plausible' }
    return { kind: 'absentKey', key, count: absent.length + recreated.length }
  } catch (error) {
    if (error instanceof OperatingError) return { kind: 'unreadable', problem: error.message }
    throw error
  } finally {
    await connection?.close()
  }
}
