// This module lists the unary RPCs of etcd's Lease service.
import * as rpc from '../../protocol/etcd/gen/rpc_lease.js'
import { read, repeatable, type ServiceCodecs } from './method-codec.js'

export const leaseCodecs = {
  // leaseGrant and leaseRevoke are treated as idempotent. A repeated grant at worst leaves an
  // unused lease that expires, and a repeated revoke reports that the lease does not exist.
  // etcdctl accepts both outcomes too.
  leaseGrant: repeatable(rpc.LeaseGrantRequest, rpc.LeaseGrantResponse),
  leaseRevoke: repeatable(rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse),
  leaseTimeToLive: read(rpc.LeaseTimeToLiveRequest, rpc.LeaseTimeToLiveResponse),
  leaseLeases: read(rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse),
} satisfies ServiceCodecs
