// This module finds out which cluster runs at the peer URL of a member. That can be the only sign
// of an incomplete restore: etcd serves no client until its cluster has a quorum, and a restored
// cluster does not know the client URLs of a member that has not joined it.

import { waitAtMost } from '../platform/time/pause.js'
import type { Member } from '../protocol/etcd/gen/rpc.js'
import type { UrlOwner } from './cluster-view.js'
import { type HttpGetOptions, httpGet } from './http-get.js'

export type PeerQueryDeps = Pick<HttpGetOptions, 'tls' | 'proxy' | 'env' | 'clock'> & {
  timeoutMs: number
}

/** The response lists the members, with a few hundred bytes for each. */
const bytesMax = 1_000_000

/** Returns undefined if no peer URL responds, which includes one that rejects the client's TLS. */
export async function queryPeerUrls(
  { peerURLs }: Member,
  { timeoutMs, ...deps }: PeerQueryDeps,
): Promise<UrlOwner | undefined> {
  const controller = new AbortController()
  const options = { ...deps, idleTimeoutMs: 0, bytesMax, signal: controller.signal }
  const owners = peerURLs.map(async (url) => {
    const { headers } = await httpGet(url, '/members', options)
    // BigInt throws if the header is missing.
    return { url, clusterId: String(BigInt(`0x${headers['x-etcd-cluster-id']}`)) }
  })
  const owner = Promise.any(owners).catch(() => undefined)
  return waitAtMost(owner, { clock: deps.clock, ms: timeoutMs }).finally(() => controller.abort())
}
