// This module lists the unary RPCs of etcd's Lease service.
import * as rpc from '../../protocol/etcd/gen/rpc_lease.js'
import { grantLease, revokeLease } from './grant-and-revoke.js'
import { read, type ServiceCodecs, write } from './method-codec.js'

export const leaseCodecs = {
  leaseGrant: { ...write(rpc.LeaseGrantRequest, rpc.LeaseGrantResponse), execute: grantLease },
  leaseRevoke: { ...write(rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse), execute: revokeLease },
  leaseTimeToLive: read(rpc.LeaseTimeToLiveRequest, rpc.LeaseTimeToLiveResponse),
  leaseLeases: read(rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse),
} satisfies ServiceCodecs
