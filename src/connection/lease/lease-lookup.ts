// This module fetches the state of many leases. etcd has only a request for one.
import type { LeaseTimeToLiveResponse } from '../../protocol/etcd/gen/rpc.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'

/** This many concurrent requests hide the latency, and stay below a proxy's limit of streams. */
const concurrentRequestsMax = 64

/** Returns the state of each lease by its decimal ID. `call` applies to each request. */
export async function fetchLeases(
  { lease }: Pick<Connection, 'lease'>,
  ids: readonly string[],
  { call, withKeys = false }: { call: CallOptions; withKeys?: boolean },
): Promise<ReadonlyMap<string, LeaseTimeToLiveResponse>> {
  const leases = new Map<string, LeaseTimeToLiveResponse>()
  const fetchLease = async (ID: string): Promise<void> => {
    leases.set(ID, await lease.leaseTimeToLive({ ID, keys: withKeys }, call))
  }
  for (let start = 0; start < ids.length; start += concurrentRequestsMax) {
    await Promise.all(ids.slice(start, start + concurrentRequestsMax).map(fetchLease))
  }
  return leases
}
