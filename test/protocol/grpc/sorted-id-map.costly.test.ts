// Tests the map whose integer keys are added in ascending order, using a standard `Map` as the
// model.
import { expect, test } from 'vitest'
import { SortedIdMap } from '../../../src/protocol/grpc/sorted-id-map.js'
import { seededRandom } from '../../support/values/seeded-random.js'

test.each([1, 2, 3, 4])('behaves like a Map for any order of removal (seed %i)', (seed) => {
  const random = seededRandom(seed)
  const map = new SortedIdMap<string>()
  const model = new Map<number, string>()
  let latest = 0
  for (let step = 0; step < 2_000; step++) {
    const number = 1 + random(latest + 2)
    // The map alternately grows to hundreds of entries and shrinks to none.
    if (random(100) < (step % 500 < 250 ? 70 : 30)) {
      // The highest key may be added again after it was removed.
      latest = Math.max(0, ...model.keys()) + 1 + random(3)
      map.add(latest, `${latest}`)
      model.set(latest, `${latest}`)
    } else {
      const [oldest = number] = model.keys()
      const keyToRemove = random(2) === 0 ? oldest : number
      expect(map.remove(keyToRemove)).toBe(model.get(keyToRemove))
      model.delete(keyToRemove)
    }
    expect(map.get(number)).toBe(model.get(number))
    expect(map.size).toBe(model.size)
  }
  expect(map.values()).toEqual([...model.values()])
  map.clear()
  expect([map.size, map.get(latest), map.values()]).toEqual([0, undefined, []])
})
