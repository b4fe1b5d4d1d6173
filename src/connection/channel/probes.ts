// This module defines the requests with which a channel examines a silent member. They carry no
// token, so they need no login, and a token from before a restore cannot hold them up.
import { etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { readVarint, varintEnd } from '../../protocol/etcd/varint.js'
import type { Probes } from '../../protocol/grpc/client/server-probe.js'
import { classifyFailure } from '../failure-rules.js'

/** The protobuf tags of a response's header, and of `raft_term` in that. */
const tags = { header: 0x0a, term: 0x20 } as const

export const probes: Probes = {
  // This is a linearizable read of the key \0 with `count_only`. It needs a quorum, and etcd checks
  // the permission only after it has obtained one.
  service: {
    path: '/etcdserverpb.KV/Range',
    message: Uint8Array.of(0x0a, 1, 0, 0x48, 1),
    metadata: { hasleader: 'true' },
  },
  // An empty transaction needs no permission, no quorum and no disk. Since etcd 3.5, MemberList and
  // Status need a token.
  term: { path: '/etcdserverpb.KV/Txn', message: Uint8Array.of() },
  // A member reports a changed leader to its waiting reads once it knows the new one.
  isServed: (error) =>
    classifyFailure(error) === 'final' || etcdErrorCode(error.details) === 'leaderChanged',
  showsElection: ({ details }) =>
    ['noLeader', 'leaderChanged'].includes(etcdErrorCode(details) ?? ''),
  readTerm,
}

/** A response begins with its header, which is shorter than 128 bytes and has only varints. */
function readTerm(response: Buffer): number {
  if (response[0] !== tags.header) return 0
  const end = Math.min(response.length, 2 + (response[1] ?? 0))
  for (let offset = 2; offset < end; ) {
    const next = varintEnd(response, offset + 1, end)
    if (next < 0) break
    if (response[offset] === tags.term) return readVarint(response, offset + 1, next)
    offset = next
  }
  return 0
}
