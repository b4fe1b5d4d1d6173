// Tests that views, which share the positions of the numeric fields, each read their own numbers.
import { expect, test } from 'vitest'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'

const encode = (fields: Partial<KeyValue>) => KeyValue.encode(KeyValue.fromPartial(fields)).finish()

test('a view reads its own numbers after another view has, and after it has moved', () => {
  const leased = encode({ create_revision: '300', mod_revision: '301', version: '2', lease: '-7' })
  const bytes = Buffer.concat([leased, encode({ mod_revision: '5' })])
  const first = new KeyValueView(bytes, 0, leased.length)
  const second = new KeyValueView(bytes, leased.length, bytes.length)
  expect([first.modRevision, second.modRevision, second.lease, first.lease]).toEqual([
    301,
    5,
    0n,
    -7n,
  ])
  first.move(second.from, second.to)
  expect(first.numbers()).toEqual({ createRevision: 0, modRevision: 5, version: 0, lease: 0n })
})
