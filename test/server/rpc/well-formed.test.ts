// Tests protobuf wire validation. Each kind of fault must produce Go's error text. For thousands of
// damaged messages, whatever passes validation must be decodable by the codecs, both alone and
// inside a log entry.
import { expect, test } from 'vitest'
import { InternalRaftRequest } from '../../../src/protocol/etcd/gen/raft_internal.js'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { findWireError } from '../../../src/server/rpc/well-formed.js'
import { seededRandom } from '../../support/values/seeded-random.js'

test.each([
  ['PutRequest', '0a016b', undefined],
  ['PutRequest', '', undefined],
  ['PutRequest', '0a016b1202', 'unexpected EOF'],
  ['PutRequest', '0a', 'unexpected EOF'],
  ['PutRequest', '0aff', 'unexpected EOF'],
  ['PutRequest', '18ffffffffffffffffffff01', 'proto: integer overflow'],
  ['PutRequest', '18ffffffffffffffffff01', undefined], // The value -1.
  ['PutRequest', '0801', 'proto: wrong wireType = 0 for field Key'],
  ['RangeRequest', '1001', 'proto: wrong wireType = 0 for field RangeEnd'],
  ['MemberAddRequest', '0801', 'proto: wrong wireType = 0 for field PeerURLs'],
  ['PutRequest', '0001', 'proto: illegal tag 0 (wire type 0)'],
  ['PutRequest', '8080808080808001', 'proto: illegal tag 70368744177664 (wire type 0)'],
  ['PutRequest', 'c60300', 'proto: illegal wireType 6'],
  // Unknown fields of each wire type: varint, 64-bit, length-delimited, group and 32-bit.
  ['PutRequest', 'c03e01c13e0102030405060708c23e0100c33e0801c43ec53e01020304', undefined],
  ['PutRequest', 'c33e0801', 'unexpected EOF'],
  // A group whose first tag is too large to represent exactly. Other decoders would read it as the
  // end of the group.
  [
    'PutRequest',
    '7b848080808080808080400a7c',
    'proto: illegal tag 73786976294838210000 (wire type 0)',
  ],
  // Filters both unpacked and packed, then a nested message that is longer than its container.
  ['WatchCreateRequest', '28002801', undefined],
  ['WatchCreateRequest', '2a020001', undefined],
  ['TxnRequest', '12050a030a016b', undefined],
  ['TxnRequest', '12050a030a026b0a', 'unexpected EOF'],
])('%s %s: %s', (type, hex, problem) => {
  expect(findWireError(`etcdserverpb.${type}`, Buffer.from(hex, 'hex'))).toBe(problem)
})

/** The tag of field 6 (`txn`) of a log entry. */
const txnField = 0x32
/** The tag of field 9 (`lease_revoke`) of a log entry. */
const leaseRevokeField = 0x4a

/** Encodes a length-delimited field: the tag, a two-byte length and the message. */
const delimited = (message: Buffer, tag: number): Buffer =>
  Buffer.concat([Buffer.of(tag, (message.length & 127) | 128, message.length >> 7), message])

test('nested transactions are limited in depth', () => {
  let message: Buffer = Buffer.alloc(0)
  for (let depth = 0; depth < 1500; depth++) message = delimited(delimited(message, 0x22), 0x12)
  const problem = findWireError('etcdserverpb.TxnRequest', message)
  expect(problem).toBe('proto: exceeded maximum recursion depth')
})

test('nested groups that pass validation can be decoded from a log entry', () => {
  // The start and end tags of field 15.
  const groups = Buffer.concat([Buffer.alloc(900, 0x7b), Buffer.alloc(900, 0x7c)])
  expect(findWireError('etcdserverpb.LeaseRevokeRequest', groups)).toBeUndefined()
  const entry = InternalRaftRequest.decode(delimited(groups, leaseRevokeField))
  expect(entry.lease_revoke).toEqual({ ID: '0' })
})

const key = Buffer.from('key')
const operation = { request_put: { key, value: Buffer.alloc(130, 'v'), lease: '-1' } }
const nested = { request_txn: { compare: [{ key, range_end: key, version: '7' }] } }
const txn = rpc.TxnRequest.fromPartial({ success: [operation, nested], failure: [operation] })

test.each([1, 2, 3])('damaged messages that pass validation can be decoded (seed %i)', (seed) => {
  const random = seededRandom(seed)
  const whole = Buffer.from(rpc.TxnRequest.encode(txn).finish())
  expect(findWireError('etcdserverpb.TxnRequest', whole)).toBeUndefined()
  let passed = 0
  for (let round = 0; round < 5_000; round++) {
    const damaged = Buffer.from(whole.subarray(0, whole.length - random(3) * random(whole.length)))
    for (let changes = random(4); changes >= 0 && damaged.length > 0; changes--) {
      damaged[random(damaged.length)] = random(256)
    }
    if (findWireError('etcdserverpb.TxnRequest', damaged) !== undefined) continue
    passed++
    rpc.TxnRequest.decode(damaged)
    InternalRaftRequest.decode(delimited(damaged, txnField))
  }
  expect(passed).toBeGreaterThan(500)
})
