// Tests what the ID and the counters of a cluster show about its history.
import { expect, test } from 'vitest'
import { findDiscontinuity, hasStartedFromSnapshot } from '../../src/connection/cluster-position.js'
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
