// `Network` is how a member communicates with its peers: the Raft transport, and the HTTP requests
// that are made outside Raft.
import type { FetchMembers } from './membership/first-start.js'
import type { PeerRequestOptions } from './peer/client.js'
import type { PeerHandlers, PeerTransport } from './peer/transport.js'

export interface Network {
  createTransport(handlers: PeerHandlers): PeerTransport
  /** The options for HTTP requests to peers, such as TLS and the cluster ID. */
  peerRequestOptions: Partial<PeerRequestOptions>
  fetchMembers: FetchMembers
}
