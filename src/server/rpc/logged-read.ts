// This module executes the requests that go through the Raft log although they change nothing that
// is stored: logins, and reads of users, roles and alarms. A read-only member cannot append to its
// log, but its state is the newest, so it executes them directly. A member that has lost its data
// directory does so only for a login, which `snapshot save` needs.
import assert from 'node:assert'
import { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { applyRequest } from '../../storage/apply/request.js'
import type { Outcome } from '../apply.js'
import {
  encodeLogEntry,
  type ProposeOptions,
  type RequestField,
  requestField,
} from '../proposer.js'
import type { ServiceDeps } from './service-deps.js'

/**
 * Returns the outcome of such a request. `encode` is called for each attempt, because the entry of
 * a rejected login may still be applied later, and its token must then be unknown to the client.
 * @throws as `Proposer.propose` does
 */
export async function executeLoggedRead(
  deps: ServiceDeps,
  field: RequestField,
  encode: () => Uint8Array,
  { identity, caller }: Pick<ProposeOptions, 'identity' | 'caller'>,
): Promise<Outcome> {
  const { proposer, node } = deps
  try {
    return await proposer.propose(field, encode(), { identity, caller, isRead: true })
  } catch (error) {
    const canExecute = node.isFenced
      ? field === requestField.authenticate
      : node.isReadOnly && isEtcdError(error, 'diskFull')
    if (!canExecute) throw error
  }
  const request = InternalRaftRequest.decode(encodeLogEntry({ id: 0n, identity }, field, encode()))
  const result = applyRequest(deps, request, node.appliedIndex)
  assert(result !== undefined && result.kind !== 'compaction', 'the request is not a read')
  return result
}
