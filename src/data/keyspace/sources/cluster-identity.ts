// This module determines whether two connections reach the same cluster, however their endpoints
// are spelled. The cluster ID is not enough: every kine has the ID 0, and clusters that were
// started with the same peer URLs have the same ID. Two connections count as one cluster unless
// their responses are impossible within one.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'

/** The number of keys that are compared. It is small, because their values are read too. */
const sampledKeysMax = '32'

export async function reachSameCluster(
  [one, other]: readonly [Connection, Connection],
  call: CallOptions,
): Promise<boolean> {
  if (one === other) return true
  const first = await sampleCluster(one, call)
  const second = await sampleCluster(other, call)
  const third = await sampleCluster(one, call)
  // Within one cluster, the revisions of consecutive linearizable reads never decrease.
  if (first.revision > second.revision || second.revision > third.revision) return false
  // What is equal before and after the second sample must be equal in it too, if it is known.
  const differs = (field: 'id' | 'clientUrls' | 'keys'): boolean =>
    !!first[field] &&
    !!second[field] &&
    first[field] === third[field] &&
    first[field] !== second[field]
  return !(differs('id') || differs('clientUrls') || differs('keys'))
}

/** For a user who may not read all keys, `keys` is undefined and `revision` is NaN. */
async function sampleCluster({ kv, cluster, abilities }: Connection, call: CallOptions) {
  const prefix = Buffer.from((await abilities.has('keyRanges', call)) ? '' : '/')
  // A lagging member catches up before it responds, even with a denial, so its list is current too.
  const range = await kv
    .range({ ...prefixRange(prefix), limit: sampledKeysMax }, call)
    .catch((error: unknown) => {
      if (!isEtcdError(error, 'permissionDenied', 'userEmpty')) throw error
    })
  const { header, members } = await cluster.memberList({}, call)
  // kine and grpc-proxy list their own address in place of the members, without a cluster ID.
  const listedId = header?.cluster_id === '0' ? undefined : header?.cluster_id
  const revision = Number(range?.header?.revision)
  const keys = range?.kvs.map(({ key, value }) => [key.toString('hex'), value.toString('hex')])
  return {
    id: range?.header?.cluster_id ?? listedId,
    clientUrls: listedId && String(members.flatMap(({ clientURLs }) => clientURLs).sort()),
    revision,
    keys: keys && [revision, ...keys].join(),
  }
}
