// Tests how a channel reads the Raft term of a response, which shows it that a member is outdated.
import { expect, test } from 'vitest'
import { probes } from '../../../src/connection/channel/probes.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'

const ids = { cluster_id: '18446744073709551615', member_id: '32', revision: '4096' }

/** `count` has the same tag as the term, but lies outside the header. */
const encode = (header?: object) =>
  Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({ header, count: '9' })).finish())

test.each([1, 127, 128, 2 ** 40])('reads the term %i', (term) => {
  expect(probes.readTerm(encode({ ...ids, raft_term: `${term}` }))).toBe(term)
})

test('a response without a whole term has the term 0', () => {
  const cutInTerm = encode({ ...ids, raft_term: '128' }).subarray(0, -3)
  const responses = [Buffer.alloc(0), encode(), encode(ids), cutInTerm]
  expect(responses.map(probes.readTerm)).toEqual([0, 0, 0, 0])
})
