// Tests that a lazily decoded watch response equals the generated codec's, in any field order.
import { expect, test } from 'vitest'
import { type DeepPartial, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import {
  decodeLazyWatchResponse,
  parseWatchResponseInBatches,
} from '../../../src/protocol/etcd/watch-response.js'

const event = (key: string) => ({ events: [{ kv: { key: Buffer.from(key), mod_revision: '7' } }] })
const header = { header: { cluster_id: '18446744073709551615', revision: '7' } }

test.each<[what: string, fields: DeepPartial<WatchResponse>[]]>([
  ['no events', [header, { created: true }]],
  ['only events', [event('a'), event('b')]],
  ['the events last', [header, { watch_id: '3' }, event('a'), event('b')]],
  ['the events first', [event('a'), header, { watch_id: '3' }]],
  ['a field between the events', [header, event('a'), { fragment: true }, event('b')]],
])('decodes a response with %s', (_what, fields) => {
  const message = Buffer.concat(
    fields.map((field) => WatchResponse.encode(WatchResponse.fromPartial(field)).finish()),
  )
  const lazy = decodeLazyWatchResponse(message)
  const events = lazy.events.map(({ type, kv, prev_kv }) => ({ type, kv, prev_kv }))
  expect({ ...lazy, events }).toEqual(WatchResponse.decode(message))
})

test('a large response is parsed in batches of whole revisions', () => {
  const revisions = Array.from({ length: 5400 }, (_, index) => 2 + Math.floor(index / 300))
  const events = revisions.map((it) => ({ kv: { key: Buffer.from('a'), mod_revision: `${it}` } }))
  const response = WatchResponse.fromPartial({ ...header, fragment: true, events })
  const batches = [
    parseWatchResponseInBatches(Buffer.from(WatchResponse.encode(response).finish())),
  ]
  for (const { next } of batches) if (next) batches.push(next())
  expect(batches.flatMap(({ changes }) => changes.map((it) => it.revision))).toEqual(revisions)
  // Only the last batch may end within a revision.
  expect(batches.map(({ changes, rest }) => [changes.length, rest.fragment])).toEqual([
    [2100, false],
    [2100, false],
    [1200, true],
  ])
})
