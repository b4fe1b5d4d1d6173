// The JSON encoding of the gateway omits a field only if it has the default value of its type.

import { expect, test } from 'vitest'
import { Member } from '../../../src/protocol/etcd/gen/rpc.js'
import { decodeToJson, encodeFromJson } from '../../../src/server/http/json.js'

test('keeps the string "0", and omits the 64-bit integer 0', () => {
  const message = Member.encode(Member.fromPartial({ ID: '0', name: '0' })).finish()
  expect(decodeToJson('etcdserverpb.Member', message)).toBe('{"name":"0"}')
})

test('rejects a very long number by its length, and repeats only its start', () => {
  const request = new Map([['limit', `${'0'.repeat(1000)}1`]])
  expect(() => encodeFromJson('etcdserverpb.RangeRequest', request)).toThrow(/limit: "0{200}"$/)
})
