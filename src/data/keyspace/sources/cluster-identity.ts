// This module determines whether two connections reach the same cluster, however their endpoints
// are spelled. The cluster ID is not enough, because clusters that were started with the same peer
// URLs have the same ID. Two servers with default settings even have the same client URLs.

import type { CallOptions } from '../../../connection/calls.js'
import type { Connection } from '../../../connection/connection.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'

export async function reachSameCluster(
  [one, other]: readonly [Connection, Connection],
  call: CallOptions,
): Promise<boolean> {
  if (one === other) return true
  const identify = async ({ cluster }: Connection): Promise<string> => {
    const { header, members } = await cluster.memberList({}, call)
    return [header?.cluster_id, ...members.flatMap(({ clientURLs }) => clientURLs).sort()].join()
  }
  const readRevision = async ({ kv }: Connection): Promise<number> =>
    Number((await kv.range({ key: Buffer.of(0) }, call)).header?.revision)
  if ((await identify(one)) !== (await identify(other))) return false
  try {
    // Within one cluster, the revisions of consecutive linearizable reads never decrease.
    const first = await readRevision(one)
    const second = await readRevision(other)
    return first <= second && second <= (await readRevision(one))
  } catch (error) {
    if (isEtcdError(error, 'permissionDenied')) return true
    throw error
  }
}
