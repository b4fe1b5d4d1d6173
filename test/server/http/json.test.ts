// Tests the gateway's conversions between JSON and protobuf.

import { expect, test } from 'vitest'
import { parseJson } from '../../../src/protocol/etcd/exact-json.js'
import { Member } from '../../../src/protocol/etcd/gen/rpc.js'
import { enums, messages, methods } from '../../../src/protocol/etcd/gen/schema.js'
import { encodeFromJson } from '../../../src/server/http/json.js'
import { decodeToJson } from '../../../src/server/http/json-response.js'

test('keeps the string "0", and omits the 64-bit integer 0', () => {
  const message = Member.encode(Member.fromPartial({ ID: '0', name: '0' })).finish()
  expect(decodeToJson('etcdserverpb.Member', message).toString()).toBe('{"name":"0"}')
})

test('accepts fields in any order, and omits zero values that were encoded', () => {
  const fields = [
    [0x1a, 1, 0x61], // peerURLs
    [0x12, 1, 0x78], // name
    [0x28, 0], // isLearner
    [0x1a, 0], // peerURLs
    [0x78, 1], // an unknown field
    [0x12, 1, 0x79], // name
    [0x08, 7], // ID
  ]
  expect(decodeToJson('etcdserverpb.Member', Buffer.from(fields.flat())).toString()).toBe(
    '{"ID":"7","name":"y","peerURLs":["a",""]}',
  )
})

/** Returns JSON in which every field is set, down to a depth that ends nested transactions. */
function sampleOf(type: string, depth = 0): unknown {
  const elementType = type.replace(/^repeated /, '')
  if (elementType !== type) return [sampleOf(elementType, depth), sampleOf(elementType, depth)]
  const fields = messages[type]
  if (fields === undefined) return scalars[type] ?? Object.keys(enums[type] ?? {}).at(-1)
  const entries = depth > 5 ? [] : Object.entries(fields)
  return Object.fromEntries(entries.map(([name, field]) => [name, sampleOf(field, depth + 1)]))
}

const scalars: Record<string, unknown> = {
  bytes: '/wA=',
  string: 'é"😀',
  bool: true,
  int64: '-9223372036854775808',
  uint64: '18446744073709551615',
  uint32: 4294967295,
}

test('every field of every response is converted back to the JSON that it was encoded from', () => {
  for (const { response } of Object.values(methods)) {
    const json = JSON.stringify(sampleOf(response))
    const message = encodeFromJson(response, parseJson(json) ?? null)
    expect(decodeToJson(response, message).toString(), response).toBe(json)
  }
})

test('rejects a very long number by its length, and repeats only its start', () => {
  const request = new Map([['limit', `${'0'.repeat(1000)}1`]])
  expect(() => encodeFromJson('etcdserverpb.RangeRequest', request)).toThrow(/limit: "0{200}"$/)
})
