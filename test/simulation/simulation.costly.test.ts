// These tests run a sample of the simulations that `npm run sim` runs by the thousand. A failure
// reports its seed, and `npm run sim -- --seed N` replays it with one trace line per event.
import { describe, expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../support/runner/repetitions.js'
import { checkRegister, type Operation } from './linearizable.js'
import { findMutation, type Mutation } from './mutation.js'
import { mutations } from './mutations.js'
import { simulate } from './simulation.js'

/**
 * Between them, these seeds add and remove members, damage, lose and fill disks, and follow
 * scripted scenarios.
 */
const shortSeeds = [3, 23, 26, 28, 31, 46, 50, 55]
const seeds = repetitions({
  always: shortSeeds,
  all: [...new Set([...firstSeeds(15), ...shortSeeds])],
})

test(`clusters of ${seeds.length} seeds satisfy all invariants and exercise every feature`, async () => {
  const totals = {
    applied: 0,
    leaders: 0,
    hashes: 0,
    answered: 0,
    snapshots: 0,
    lost: 0,
    granted: 0,
    renewed: 0,
    ended: 0,
    events: 0,
    resumed: 0,
    compacted: 0,
    plots: 0,
    rolls: 0,
    waitsForRoom: 0,
    givenBack: 0,
    lists: 0,
    pieces: 0,
  }
  for (const seed of seeds) {
    const { failure, statistics } = await simulate(seed)
    expect(failure, `seed ${seed}`).toBeUndefined()
    for (const name of Object.keys(totals) as (keyof typeof totals)[]) {
      totals[name] += statistics[name] ?? 0
    }
  }
  expect(totals.answered / seeds.length).toBeGreaterThan(50)
  expect(totals.leaders / seeds.length).toBeGreaterThan(2)
  expect(totals.hashes / seeds.length).toBeGreaterThan(20)
  expect(totals.snapshots).toBeGreaterThan(2)
  expect(totals.lost).toBeGreaterThan(100)
  expect(totals.renewed).toBeGreaterThan(15)
  expect(totals.ended).toBeGreaterThan(15)
  expect(totals.givenBack).toBeGreaterThan(5)
  expect(totals.lists).toBeGreaterThan(30)
  expect(totals.pieces).toBeGreaterThan(totals.lists)
  expect(totals.events / seeds.length).toBeGreaterThan(50)
  expect(totals.resumed).toBeGreaterThan(30)
  expect(totals.compacted).toBeGreaterThan(0)
  expect(totals.plots).toBeGreaterThan(0)
  expect(totals.rolls).toBeGreaterThan(10)
  expect(totals.waitsForRoom).toBeGreaterThan(0)
})

test('a seed replays exactly, with and without a trace', async () => {
  const seed = repetitions({ always: 3, all: 7 })
  const one = await simulate(seed)
  const other = await simulate(seed, { keepTrace: true })
  expect(other.digest).toBe(one.digest)
  expect(other.statistics).toEqual(one.statistics)
  expect(one.trace).toEqual([])
  expect(other.trace.length).toBeGreaterThan(50)
})

describe('the simulation detects an injected bug', () => {
  /** These are detected within a few seeds. The others need `npm run sim -- --mutations`. */
  const quick = mutations.filter(({ isRare }) => isRare !== true)
  const sample = quick.filter((_, index) => index % 4 === 0)

  /** The search begins at a seed that is known to detect the bug, if that is not the first. */
  const firstSeedByName: Record<string, number> = { 'the log is never synced': 6 }

  test.each(repetitions({ always: sample, all: quick }))('$name', async (mutation: Mutation) => {
    const first = firstSeedByName[mutation.name] ?? 1
    const result = await findMutation(mutation, { first, count: 60, plot: mutation.plot })
    expect(result?.failure).toBeDefined()
  })
})

describe('the linearizability checker', () => {
  const put = (value: string, before: string | undefined, at: [number, number]): Operation => {
    return { call: { kind: 'put', value }, called: at[0], answered: at[1], answer: { before } }
  }
  const get = (before: string | undefined, at: [number, number]): Operation => {
    return { call: { kind: 'get' }, called: at[0], answered: at[1], answer: { before } }
  }
  const lost = (value: string, called: number): Operation => {
    return { call: { kind: 'put', value }, called }
  }
  const cases: { name: string; operations: Operation[]; is: boolean }[] = [
    {
      name: 'sequential operations',
      operations: [put('a', undefined, [0, 1]), get('a', [2, 3])],
      is: true,
    },
    {
      name: 'a stale read',
      operations: [put('a', undefined, [0, 1]), get(undefined, [2, 3])],
      is: false,
    },
    {
      name: 'a read concurrent with a write',
      operations: [put('a', undefined, [0, 3]), get(undefined, [1, 2])],
      is: true,
    },
    {
      name: 'an unacknowledged write that is observed',
      operations: [lost('a', 0), get('a', [1, 2])],
      is: true,
    },
    {
      name: 'an unacknowledged write that never takes effect',
      operations: [lost('a', 0), get(undefined, [1, 2])],
      is: true,
    },
    {
      name: 'an unacknowledged write that is observed and then disappears',
      operations: [lost('a', 0), get('a', [1, 2]), get(undefined, [3, 4])],
      is: false,
    },
    {
      name: 'two reads in the wrong order during a write',
      operations: [put('a', undefined, [0, 9]), get('a', [1, 2]), get(undefined, [3, 4])],
      is: false,
    },
    {
      name: 'a write that is applied twice',
      operations: [put('a', undefined, [0, 1]), put('b', 'a', [2, 3]), get('a', [4, 5])],
      is: false,
    },
  ]
  test.each(cases)('$name', ({ operations, is }) => {
    expect(checkRegister(operations)).toBe(is ? 'linearizable' : 'not linearizable')
  })
})
