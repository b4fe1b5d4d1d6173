// network.ts: how a member meets others: the transport of raft, and the questions beside it.
import type { FetchMembers } from './membership/first-start.js'
import type { PeerRequestOptions } from './peer/client.js'
import type { PeerHandlers, PeerTransport } from './peer/transport.js'

export interface Network {
  newTransport(handlers: PeerHandlers): PeerTransport
  peerRequestOptions: Partial<PeerRequestOptions>
  fetchMembers: FetchMembers
}
