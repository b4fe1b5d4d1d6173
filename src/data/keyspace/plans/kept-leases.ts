// This module implements the lease rule 'keep', which puts keys back on the leases that they had.
// A lease ID has a meaning only in the cluster that granted it, and only until the lease ends.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import { fetchTtls, type LeaseTtls } from '../export/lease-ttls.js'
import { reachSameCluster } from '../sources/cluster-identity.js'
import { type Source, SourceError } from '../sources/source.js'
import { isSkipped, type PlanItem } from './plan.js'

interface Target {
  readonly connection: Connection
  readonly call: CallOptions
}

/** Throws SourceError unless `source` is known to hold keys of the target cluster. */
export async function requireSameCluster(
  source: Source | undefined,
  target: Target,
): Promise<void> {
  if (source !== undefined && (await isSameCluster(source, target))) return
  const origin = `${source?.name ?? 'the input'} may come from another one`
  const problem = `leases can be kept only within one cluster, and ${origin}`
  throw new SourceError(`nothing written: ${problem}; choose --leases renew, drop or skip`)
}

export async function isSameCluster(
  source: Source,
  { connection, call }: Target,
): Promise<boolean> {
  const other = source.liveCluster?.connection
  if (other === undefined) return (await source.isBackupOf?.(connection)) ?? false
  return reachSameCluster([other, connection], call)
}

/**
 * Knows which leases of a cluster have ended. Each lease is looked up once, so that every pass over
 * a plan gives the same result.
 */
export class LiveLeases {
  readonly #target: Target
  readonly #ttls: LeaseTtls = new Map()

  constructor(target: Target) {
    this.#target = target
  }

  /** Returns those of `leases` that have ended. */
  async findEnded(leases: readonly bigint[]): Promise<ReadonlySet<bigint>> {
    const { connection, call } = this.#target
    await fetchTtls(this.#ttls, leases, async (lease) => {
      const { TTL } = await connection.lease.leaseTimeToLive({ ID: String(lease) }, call)
      return Number(TTL) < 0 ? undefined : Number(TTL)
    })
    return new Set(leases.filter((lease) => lease !== 0n && this.#ttls.get(lease) === undefined))
  }

  /** Yields the plan without the changes whose lease has ended, and passes those to `onEnded`. */
  async *filterPlan(
    plan: AsyncIterable<readonly PlanItem[]>,
    onEnded: (key: Buffer) => void = () => undefined,
  ): AsyncGenerator<readonly PlanItem[], void, undefined> {
    for await (const batch of plan) {
      const ended = await this.findEnded(
        batch.flatMap((item) => (isSkipped(item) ? [] : [item.lease, item.movedFrom?.lease ?? 0n])),
      )
      const kept: PlanItem[] = []
      for (const item of batch) {
        if (isSkipped(item)) kept.push(item)
        else if (ended.has(item.lease)) onEnded((item.movedFrom ?? item).key)
        else if (item.movedFrom === undefined || !ended.has(item.movedFrom.lease)) kept.push(item)
        // The value that a move has overwritten would have expired by now.
        else kept.push({ ...item, movedFrom: { ...item.movedFrom, value: undefined, lease: 0n } })
      }
      yield kept
    }
  }
}
