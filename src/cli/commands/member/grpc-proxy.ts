// etcd's gRPC proxy responds to a request for the member list itself, and lists its own address in
// place of the members. This module keeps the commands from treating that list as the cluster's.

import type { MemberListResponse } from '../../../protocol/etcd/gen/rpc.js'
import { CommandError } from '../../command.js'

/** Every member sends a header, and so does kine. */
export const isProxyList = ({ header, members }: MemberListResponse): boolean =>
  header === undefined && members.length > 0 && members.every(({ ID }) => ID === '0')

export const proxyListMessage =
  'the endpoint is etcd grpc-proxy, which lists itself instead of the members; ' +
  'give the address of a member in --endpoints'

/** Stops a command that needs the members' names or URLs, before it has changed anything. */
export function refuseProxyList(list: MemberListResponse): void {
  if (isProxyList(list)) throw new CommandError(`nothing was changed: ${proxyListMessage}`)
}
