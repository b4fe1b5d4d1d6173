// This module holds what a connection knows about its server, and the signs in response headers
// that distinguish etcd from kine.

import type { ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import type { Channel } from '../../protocol/grpc/client/channel.js'
import type { Kine } from './kine.js'

/** What is known about the server of a connection. At most one of `isEtcd` and `kine` is set. */
export interface KnownServer {
  /** The channel that sends requests as they are. */
  readonly channel: Channel
  readonly endpoints: readonly string[]
  isEtcd?: true
  kine?: Kine | undefined
}

/**
 * Returns whether the server is etcd, which it is once a response begins with a header (tag 0x0a)
 * that begins with a cluster ID (0x08) or a member ID (0x10). etcd may take the place of kine.
 */
export function observe(server: KnownServer, response: Buffer): boolean {
  if (response[0] === 0x0a && response[1] !== 0 && (response[2] === 0x08 || response[2] === 0x10))
    Object.assign(server, { isEtcd: true, kine: undefined })
  return server.isEtcd === true
}

/** Returns whether the header of a status or of watch events is kine's. A proxy passes those on. */
export const isKineHeader = (header: ResponseHeader | undefined): boolean =>
  header?.member_id === '0'
