// Tests what the ID and the counters of a cluster show about its history.
import { expect, test } from 'vitest'
import {
  findDiscontinuity,
  hasStartedEmpty,
  hasStartedFromSnapshot,
} from '../../src/connection/cluster-position.js'
import { StatusResponse } from '../../src/protocol/etcd/gen/rpc.js'

const earlier = { clusterId: 'a1', revision: 100, raftTerm: 3n, appliedIndexOffset: 20 }

test.each([
  [{}, undefined],
  [{ revision: 101, raftTerm: 4n, appliedIndexOffset: 21 }, undefined],
  [{ clusterId: undefined, appliedIndexOffset: undefined }, undefined],
  [{ clusterId: 'b2', revision: 99 }, 'clusterId'],
  [{ revision: 99, appliedIndexOffset: 19 }, 'revision'],
  [{ raftTerm: 2n }, 'raftTerm'],
  [{ appliedIndexOffset: 19 }, 'appliedIndexOffset'],
])('the change %o is the discontinuity %s', (change, expected) => {
  expect(findDiscontinuity(earlier, { ...earlier, ...change })).toBe(expected)
})

test.each([
  ['11', false],
  ['12', true],
])('with 10 log entries, revision %s comes from a snapshot: %s', (revision, expected) => {
  const status = StatusResponse.fromPartial({ header: { revision }, raftIndex: '10' })
  expect(hasStartedFromSnapshot(status)).toBe(expected)
})

test.each([
  ['the bundled server without a write', 1, 2, true],
  ['the bundled server after ten writes', 11, 12, true],
  ['etcd after one write', 2, 5, true],
  ['the bundled server, restored at revision 2', 2, 2, false],
  ['etcd, restored at revision 2', 2, 3, false],
])(
  '%s, at revision %i and index %i, has started empty: %s',
  (_, revision, appliedIndex, expected) => {
    expect(hasStartedEmpty({ revision, appliedIndexOffset: appliedIndex - revision })).toBe(
      expected,
    )
  },
)
