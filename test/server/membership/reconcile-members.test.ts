// Tests that the newest .snap file and the log entries after it determine the membership, and that
// the database supplies only the other attributes of each member.
import { expect, test } from 'vitest'
import {
  ConfChange,
  ConfChangeType,
  ConfState,
  type Entry,
  EntryType,
} from '../../../src/protocol/etcd/gen/raft.js'
import { Membership } from '../../../src/server/membership/membership.js'
import { reconcileMembers } from '../../../src/server/membership/reconcile-members.js'
import { addMemberConfChange } from '../../../src/storage/initial-cluster.js'
import type { MemberRecord } from '../../../src/storage/schema.js'
import { encodeV2Request } from '../../../src/storage/v2-request.js'

const member = (id: bigint, overrides: Partial<MemberRecord> = {}): MemberRecord => ({
  id,
  name: '',
  peerUrls: [`http://10.0.0.${id}:2380`],
  clientUrls: [],
  isLearner: false,
  ...overrides,
})

const snapOf = (members: readonly MemberRecord[]) => ({
  index: 3,
  term: 1,
  tree: { members, removedIds: [] },
  confState: ConfState.fromPartial({
    voters: members.filter(({ isLearner }) => !isLearner).map(({ id }) => id),
    learners: members.filter(({ isLearner }) => isLearner).map(({ id }) => id),
  }),
})

function database(members: readonly MemberRecord[], removed: readonly bigint[] = []): Membership {
  const membership = new Membership(1n)
  membership.restore(members, removed)
  return membership
}

const entryOf = (change: ConfChange, at: number): Entry => ({
  Type: EntryType.EntryConfChange,
  Term: 1,
  Index: 4 + at,
  Data: Buffer.from(ConfChange.encode(change).finish()),
})

const removal = (id: bigint): ConfChange => ({
  id: 9n,
  type: ConfChangeType.ConfChangeRemoveNode,
  node_id: id,
  context: Buffer.alloc(0),
})

test('members of another cluster, left by an etcd 3.4 restore, are dropped', () => {
  const membership = database([member(7n), member(8n)], [1n, 6n])
  reconcileMembers(membership, snapOf([member(1n)]), [])
  expect(membership.list()).toEqual([member(1n)])
  expect(membership.removedIds()).toEqual([6n])
})

test('member attributes from the database are kept', () => {
  const published = member(1n, { name: 'a', clientUrls: ['http://10.0.0.1:2379'] })
  const membership = database([published])
  reconcileMembers(membership, snapOf([member(1n)]), [])
  expect(membership.list()).toEqual([published])
})

test('changes after the .snap file are applied, except rejected ones', () => {
  const members = [1n, 2n, 4n].map((id) => member(id))
  const membership = database([...members, member(9n)], [3n])
  const changes = [
    removal(3n),
    addMemberConfChange(9n, member(4n)),
    addMemberConfChange(9n, member(5n, { peerUrls: member(1n).peerUrls })),
    removal(6n),
  ]
  reconcileMembers(membership, snapOf([1n, 2n, 3n].map((id) => member(id))), changes.map(entryOf))
  expect(membership.list()).toEqual(members)
  expect(membership.removedIds()).toEqual([3n])
})

test('the database is used as is if the .snap file is missing or lists no members', () => {
  for (const snap of [undefined, snapOf([])]) {
    const membership = database([member(1n)], [2n])
    reconcileMembers(membership, snap, [])
    expect(membership.list()).toEqual([member(1n)])
    expect(membership.removedIds()).toEqual([2n])
  }
})

test('a cluster version missing from the database is taken from the log, or else from the .snap file', () => {
  const snap = snapOf([member(1n)])
  const agreed = { ...snap, tree: { ...snap.tree, version: '3.4.0' } }
  const versionEntry = (Index: number, version: string): Entry => ({
    Type: EntryType.EntryNormal,
    Term: 1,
    Index,
    Data: encodeV2Request(5n, '/0/version', version),
  })
  const cases = [
    { before: undefined, snap, applied: [], after: undefined },
    { before: undefined, snap: agreed, applied: [], after: '3.4.0' },
    { before: undefined, snap: agreed, applied: [versionEntry(4, '3.5.0')], after: '3.5.0' },
    { before: undefined, snap: undefined, applied: [versionEntry(4, '3.4.0')], after: '3.4.0' },
    { before: '3.6.0', snap: agreed, applied: [], after: '3.6.0' },
  ]
  for (const { before, snap, applied, after } of cases) {
    const membership = database([member(1n)])
    membership.agreedVersion = before
    reconcileMembers(membership, snap, applied)
    expect(membership.agreedVersion).toBe(after)
  }
})
