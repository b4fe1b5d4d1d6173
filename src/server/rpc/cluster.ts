// cluster.ts: the Cluster service. Its headers carry no revision.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import type { MemberRecord } from '../../storage/schema.js'
import { type MethodTable, service, unary } from './handlers.js'
import type { ServiceParts } from './parts.js'

export function clusterService(parts: ServiceParts): MethodTable {
  const { reconfigurer } = parts
  const answer = (members: readonly MemberRecord[]) => ({
    header: parts.headers.message(0),
    members: members.map(memberMessage),
  })
  return service('etcdserverpb.Cluster', {
    MemberList: unary(async (data) => {
      const { linearizable } = rpc.MemberListRequest.decode(data)
      // Old clients replace their endpoints by those of this list, even if it has none.
      const hasUrls = parts.membership.list().some(({ clientUrls }) => clientUrls.length > 0)
      if (linearizable || !hasUrls) await parts.whenReady()
      if (linearizable) await parts.node.linearizable()
      return rpc.MemberListResponse.encode(answer(parts.membership.list())).finish()
    }),
    MemberAdd: unary(async (data, call) => {
      const { peerURLs, isLearner } = rpc.MemberAddRequest.decode(data)
      const { member, members } = await reconfigurer.add(peerURLs, isLearner, call)
      const response = { ...answer(members), member: memberMessage(member) }
      return rpc.MemberAddResponse.encode(response).finish()
    }),
    MemberRemove: unary(async (data, call) => {
      const { ID } = rpc.MemberRemoveRequest.decode(data)
      const members = await reconfigurer.remove(BigInt(ID), call)
      return rpc.MemberRemoveResponse.encode(answer(members)).finish()
    }),
    MemberUpdate: unary(async (data, call) => {
      const { ID, peerURLs } = rpc.MemberUpdateRequest.decode(data)
      const members = await reconfigurer.update(BigInt(ID), peerURLs, call)
      return rpc.MemberUpdateResponse.encode(answer(members)).finish()
    }),
    MemberPromote: unary(async (data, call) => {
      const { ID } = rpc.MemberPromoteRequest.decode(data)
      const members = await reconfigurer.promote(BigInt(ID), call)
      return rpc.MemberPromoteResponse.encode(answer(members)).finish()
    }),
  })
}

function memberMessage(member: MemberRecord): rpc.Member {
  return {
    ID: member.id.toString(),
    name: member.name,
    peerURLs: [...member.peerUrls],
    clientURLs: [...member.clientUrls],
    isLearner: member.isLearner,
  }
}
