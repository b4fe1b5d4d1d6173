// Things by rising number: the same as a Map, and nothing kept of what has gone.
import { expect, test } from 'vitest'
import { SortedIdMap } from '../../../src/protocol/grpc/sorted-id-map.js'
import { seededRandom } from '../../server/raft/seeded-random.js'

test.each([1, 2, 3, 4])('it finds what a Map finds, whatever goes first (%i)', (seed) => {
  const random = seededRandom(seed)
  const things = new SortedIdMap<string>()
  const model = new Map<number, string>()
  let latest = 0
  for (let step = 0; step < 2_000; step++) {
    const number = 1 + random(latest + 2)
    // It grows to hundreds, and to nothing again.
    if (random(100) < (step % 500 < 250 ? 70 : 30)) {
      // The highest one that went may come again.
      latest = Math.max(0, ...model.keys()) + 1 + random(3)
      things.add(latest, `${latest}`)
      model.set(latest, `${latest}`)
    } else {
      const [oldest = number] = model.keys()
      const one = random(2) === 0 ? oldest : number
      expect(things.remove(one)).toBe(model.get(one))
      model.delete(one)
    }
    expect(things.get(number)).toBe(model.get(number))
    expect(things.size).toBe(model.size)
  }
  expect(things.values()).toEqual([...model.values()])
  things.clear()
  expect([things.size, things.get(latest), things.values()]).toEqual([0, undefined, []])
})
