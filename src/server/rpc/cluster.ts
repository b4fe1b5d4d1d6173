// This module implements the Cluster service. Its response headers contain no revision.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import type { MemberRecord } from '../../storage/schema.js'
import { tokenOf } from './access.js'
import { type MethodTable, service, unary } from './handlers.js'
import type { ServiceDeps } from './service-deps.js'

export function clusterService(deps: ServiceDeps): MethodTable {
  const { reconfigurer } = deps
  const membersResponse = (members: readonly MemberRecord[]) => ({
    header: deps.headers.message(0),
    members: members.map(toMemberMessage),
  })
  return service('etcdserverpb.Cluster', {
    MemberList: unary(async (data) => {
      const { linearizable } = rpc.MemberListRequest.decode(data)
      // Wait until this member is ready if no member has published client URLs yet, because old
      // clients replace their endpoints with the URLs in this list even if there are none.
      const hasUrls = deps.membership.list().some(({ clientUrls }) => clientUrls.length > 0)
      if (linearizable || !hasUrls) await deps.whenReady()
      if (linearizable) await deps.node.linearizable()
      return rpc.MemberListResponse.encode(membersResponse(deps.membership.list())).finish()
    }),
    MemberAdd: unary(async (data, call) => {
      const { peerURLs, isLearner } = rpc.MemberAddRequest.decode(data)
      const { member, members } = await reconfigurer.add(peerURLs, isLearner, call)
      const response = { ...membersResponse(members), member: toMemberMessage(member) }
      return rpc.MemberAddResponse.encode(response).finish()
    }),
    MemberRemove: unary(async (data, call) => {
      const { ID } = rpc.MemberRemoveRequest.decode(data)
      const members = await reconfigurer.remove(BigInt(ID), call)
      return rpc.MemberRemoveResponse.encode(membersResponse(members)).finish()
    }),
    MemberUpdate: unary(async (data, call) => {
      const { ID, peerURLs } = rpc.MemberUpdateRequest.decode(data)
      const members = await reconfigurer.update(BigInt(ID), peerURLs, call)
      return rpc.MemberUpdateResponse.encode(membersResponse(members)).finish()
    }),
    MemberPromote: unary(async (data, call) => {
      const { ID } = rpc.MemberPromoteRequest.decode(data)
      const members = await reconfigurer.promote(BigInt(ID), { caller: call, token: tokenOf(call) })
      return rpc.MemberPromoteResponse.encode(membersResponse(members)).finish()
    }),
  })
}

function toMemberMessage(member: MemberRecord): rpc.Member {
  return {
    ID: member.id.toString(),
    name: member.name,
    peerURLs: [...member.peerUrls],
    clientURLs: [...member.clientUrls],
    isLearner: member.isLearner,
  }
}
