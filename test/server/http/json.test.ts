// The JSON encoding of the gateway omits a field only if it has the default value of its type.
import { expect, test } from 'vitest'
import { Member } from '../../../src/protocol/etcd/gen/rpc.js'
import { decodeToJson } from '../../../src/server/http/json.js'

test('keeps the string "0", and omits the 64-bit integer 0', () => {
  const message = Member.encode(Member.fromPartial({ ID: '0', name: '0' })).finish()
  expect(decodeToJson('etcdserverpb.Member', message)).toBe('{"name":"0"}')
})
