// This module computes the cluster's voters and learners after a Raft configuration change.
//
// Changes are made one at a time (Raft dissertation, chapter 4). The old and new sets of voters
// then differ by one member, so their majorities always overlap and joint consensus is not needed.
import { strict as assert } from 'node:assert'
import { type ConfChange, ConfChangeType, ConfState } from '../../protocol/etcd/gen/raft.js'

/** The member IDs of a cluster. Both lists are sorted in ascending order, and no ID is in both. */
export interface Membership {
  readonly voters: readonly bigint[]
  readonly learners: readonly bigint[]
}

/**
 * Returns the membership that results from `change`. A `node_id` of 0 marks a change that the
 * application rejected, which has no effect.
 */
export function membershipAfterChange(current: Membership, change: ConfChange): Membership {
  const id = change.node_id
  if (id === 0n || change.type === ConfChangeType.ConfChangeUpdateNode) return current
  const voters = without(current.voters, id)
  const learners = without(current.learners, id)
  if (change.type === ConfChangeType.ConfChangeAddNode) voters.push(id)
  if (change.type === ConfChangeType.ConfChangeAddLearnerNode) learners.push(id)
  assert(
    voters.length > 0 || current.voters.length === 0,
    `change ${change.id} removes the last voter ${id.toString(16)}`,
  )
  return { voters: sortedIds(voters), learners: sortedIds(learners) }
}

/** Converts a stored `ConfState` to a `Membership`. Joint configurations are not supported. */
export function membershipFromConfState(state: ConfState): Membership {
  assert(
    state.voters_outgoing.length === 0 && state.learners_next.length === 0,
    'this cluster is in a joint configuration, which etcd never uses',
  )
  return { voters: sortedIds(state.voters), learners: sortedIds(state.learners) }
}

export const toConfState = ({ voters, learners }: Membership): ConfState =>
  ConfState.fromPartial({ voters: [...voters], learners: [...learners] })

const without = (ids: readonly bigint[], id: bigint): bigint[] =>
  ids.filter((other) => other !== id)

const sortedIds = (ids: readonly bigint[]): bigint[] =>
  [...ids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0))
