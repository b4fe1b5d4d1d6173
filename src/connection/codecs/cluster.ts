// This module lists the unary RPCs of etcd's Cluster service.

import * as rpc from '../../protocol/etcd/gen/rpc_cluster.js'
import { MemberUrlError, parseMemberUrl } from '../../protocol/etcd/member-url.js'
import { read, type ServiceCodecs, write } from './method-codec.js'

/**
 * Validates peer URLs before they are sent, because a malformed one makes etcd members panic on
 * every later start.
 */
const withPeerUrlValidation = <Message extends { peerURLs: string[] }>(
  codec: rpc.MessageFns<Message>,
): rpc.MessageFns<Message> => ({
  ...codec,
  encode(message, writer) {
    if (message.peerURLs.length === 0) throw new MemberUrlError('no valid URLs given')
    const peerURLs = message.peerURLs.map((url) => parseMemberUrl(url).text)
    return codec.encode({ ...message, peerURLs }, writer)
  },
})

export const clusterCodecs = {
  memberAdd: write(withPeerUrlValidation(rpc.MemberAddRequest), rpc.MemberAddResponse),
  memberRemove: write(rpc.MemberRemoveRequest, rpc.MemberRemoveResponse),
  memberUpdate: write(withPeerUrlValidation(rpc.MemberUpdateRequest), rpc.MemberUpdateResponse),
  memberList: read(rpc.MemberListRequest, rpc.MemberListResponse),
  memberPromote: write(rpc.MemberPromoteRequest, rpc.MemberPromoteResponse),
} satisfies ServiceCodecs
