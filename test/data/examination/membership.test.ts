// Tests the removal of a member, and the comparison of the database's members with the WAL.
import { expect, test } from 'vitest'
import { examineMembership } from '../../../src/data/examination/membership.js'
import type { DatabaseInfo, WalInfo } from '../../../src/data/snapshot/checks/examine.js'
import { ConfChange, ConfChangeType, EntryType } from '../../../src/protocol/etcd/gen/raft.js'
import { encodeMember } from '../../../src/storage/schema.js'

const member = (id: bigint, host = id) => ({
  id,
  name: '',
  isLearner: false,
  peerUrls: [`http://127.0.0.${host}:2380`],
  clientUrls: [],
})

function change(Index: number, type: ConfChangeType, record: ReturnType<typeof member>) {
  const context = Buffer.from(encodeMember(record))
  const message = ConfChange.fromPartial({ type, node_id: record.id, context })
  const Data = Buffer.from(ConfChange.encode(message).finish())
  return { Type: EntryType.EntryConfChange, Term: 2, Index, Data }
}

const add = (index: number, id: bigint, host = id) =>
  change(index, ConfChangeType.ConfChangeAddNode, member(id, host))
const remove = (index: number, id: bigint) =>
  change(index, ConfChangeType.ConfChangeRemoveNode, member(id))

/** Examines member 1 of two, whose database is at entry 10 and whose WAL is committed up to 20. */
function factsOf(confChanges: WalInfo['confChanges'], stored: Partial<DatabaseInfo> = {}) {
  const members = [member(1n), member(2n)]
  const versions = { storageVersion: undefined, clusterVersion: '3.4.0' }
  return examineMembership(
    { alarms: [], consistentIndex: 10, ...versions, members, removedIds: [], ...stored },
    {
      ...{ lastIndex: 30, commitIndex: 20, snapshotIndex: 2, memberId: 1n, v2Requests: [] },
      ...{ isTorn: false, endsInInvalidLength: false, unusableSnapFile: undefined },
      ...{ snapshotMembers: members, snapFile: undefined, confChanges },
    },
  )
}

const ids = (list: readonly { id: bigint }[]) => list.map(({ id }) => id)

function examine(...args: Parameters<typeof factsOf>) {
  const facts = factsOf(...args)
  return { removal: facts.removal, members: ids(facts.members), returning: ids(facts.returning) }
}

test('a member that etcd 3.4 has stored ahead of its index is not a removed one', () => {
  const members = [1n, 2n, 3n].map((id) => member(id))
  expect(examine([add(15, 3n)], { members })).toEqual({ members: [1n, 2n, 3n], returning: [] })
  expect(examine([], { members })).toEqual({ members: [1n, 2n], returning: [3n] })
})

test.each([
  ['after another change', [remove(11, 2n), add(12, 3n)], [3n]],
  ['in the first entry that etcd applies again', [add(11, 3n)], []],
  ['before the last write', [remove(8, 2n), add(9, 3n)], []],
])('whether etcd 3.5 may mark a member as removed that was added %s', (_, changes, expected) => {
  const members = [member(1n), member(3n)]
  expect(ids(factsOf(changes, { members }).storedEarly)).toEqual(expected)
})

test('only a current member counts as wrongly marked as removed', () => {
  const stored = { members: [1n, 2n, 3n, 4n].map((id) => member(id)), removedIds: [2n, 3n, 4n, 5n] }
  expect(ids(factsOf([add(5, 3n), remove(25, 2n)], stored).markedRemoved)).toEqual([3n])
})

test('only committed changes that etcd accepts count', () => {
  expect(examine([add(15, 3n), add(16, 4n, 3n), add(25, 5n)]).members).toEqual([1n, 2n, 3n])
})

test.each([
  ['its committed removal', [remove(15, 1n)], {}, 'committed'],
  ['its uncommitted removal', [remove(25, 1n)], {}, 'proposed'],
  ['the removal of another member', [remove(15, 2n)], {}, undefined],
  ['a database of etcd 3.6', [], { storageVersion: '3.6.0', removedIds: [1n] }, 'committed'],
  ['an entry that a restore by etcd 3.4 has left', [], { removedIds: [1n] }, undefined],
])('the removal of a member, given %s', (_, changes, stored, removal) => {
  expect(examine(changes, stored).removal).toBe(removal)
})
