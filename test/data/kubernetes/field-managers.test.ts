// Tests the attribution of a write that leaves the times in `managedFields` as they were.
import { expect, test } from 'vitest'
import { FieldManagerTracker } from '../../../src/data/kubernetes/field-managers.js'
import type { JsonObject } from '../../../src/data/kubernetes/json.js'

const time = '2026-01-01T00:00:05Z'
const owner = (manager: string, fields: JsonObject, more: JsonObject = { time }): JsonObject => ({
  manager,
  fieldsV1: { 'f:spec': fields },
  ...more,
})
const version = (spec: JsonObject, ...managedFields: JsonObject[]) => ({
  metadata: { managedFields },
  spec,
})

const pair = [owner('a', { 'f:x': {} }), owner('b', { 'f:y': {} })]
const items = ['a', 'b'].map((name) =>
  owner(name, { 'f:list': { [`k:{"name":"${name}"}`]: { '.': {}, 'f:n': {} } } }),
)
const list = (n: number) => ({
  list: [
    { name: 'a', n: 1 },
    { name: 'b', n },
  ],
})
const mapOwner = owner('a', { 'f:map': {} })
const memberOwner = owner('b', { 'f:map': { 'f:x': {} } })
const scaler = owner('scaler', { 'f:y': {} }, { subresource: 'scale' })
const earlier = [owner('a', { 'f:x': {} }, { time: '2026-01-01T00:00:04Z' }), owner('b', {})]

test.each([
  ['a field', version({ x: 1, y: 1 }, ...pair), version({ x: 1, y: 2 }, ...pair), `b ${time}`],
  ['an atomic list', version({ x: [1, 2] }, ...pair), version({ x: [1] }, ...pair), `a ${time}`],
  ['an item of a list', version(list(1), ...items), version(list(2), ...items), `b ${time}`],
  [
    'a member of a map that another manager owns',
    version({ map: { x: 1 } }, mapOwner, memberOwner),
    version({ map: { x: 2 } }, mapOwner, memberOwner),
    `b ${time}`,
  ],
  [
    'a field that replaces another',
    version({ x: 1 }, owner('a', { 'f:x': {} })),
    version({ y: 1 }, owner('a', { 'f:y': {} })),
    `a ${time}`,
  ],
  [
    'an entry without a time',
    version({ y: 1 }, mapOwner, scaler),
    version({ y: 2 }, mapOwner, scaler),
    'scaler',
  ],
  [
    'the removal of a member',
    version({ map: { x: 1 } }, mapOwner, memberOwner),
    version({ map: {} }, mapOwner),
    undefined,
  ],
  ['the removal of a field', version({ x: 1 }, ...pair), version({}, ...pair), undefined],
  ['a field without an owner', version({ z: 1 }, ...pair), version({ z: 2 }, ...pair), undefined],
  ['two owners', version({ x: 1, y: 1 }, ...pair), version({ x: 2, y: 2 }, ...pair), undefined],
  ['an older entry', version({ x: 1 }, ...earlier), version({ x: 2 }, ...earlier), undefined],
])('attributes a change with %s', (_name, before, after, expected) => {
  const tracker = new FieldManagerTracker()
  tracker.attribute(Buffer.from('key'), before)
  tracker.attribute(Buffer.from('other'), after)
  expect(tracker.attribute(Buffer.from('key'), after)).toBe(expected)
})
