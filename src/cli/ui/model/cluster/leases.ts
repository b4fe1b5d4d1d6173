// This module lists the leases of a cluster with their keys, for the UIs' access view.
import type { Connection } from '../../../../connection/connect.js'
import type { CallOptions } from '../../../../connection/contracts/calls.js'
import { hexId } from '../../../../protocol/etcd/ids.js'
import { bytesToArg } from '../../../command-line/arguments/argument.js'
import type { LeaseList, LeaseSummary } from '../protocol.js'

/** The maximum number of leases to load. Each one takes a separate RPC. */
const maxLeases = 500
const maxKeysPerLease = 20

export async function loadLeases(
  { lease }: Connection,
  callOptions: CallOptions,
): Promise<LeaseList> {
  const { leases } = await lease.leaseLeases(callOptions)
  const summaries = await Promise.all(
    leases.slice(0, maxLeases).map(async ({ ID }): Promise<LeaseSummary> => {
      const { TTL, grantedTTL, keys } = await lease.leaseTimeToLive({ ID, keys: true }, callOptions)
      return {
        id: hexId(ID),
        secondsLeft: Number(TTL),
        secondsGranted: Number(grantedTTL),
        keys: keys.slice(0, maxKeysPerLease).map(bytesToArg),
        keyCount: keys.length,
      }
    }),
  )
  // A lease that has expired since it was listed has the TTL -1.
  const listed = summaries.filter(({ secondsLeft }) => secondsLeft >= 0)
  listed.sort((summary, other) => summary.secondsLeft - other.secondsLeft)
  return { listed, count: leases.length - (summaries.length - listed.length) }
}
