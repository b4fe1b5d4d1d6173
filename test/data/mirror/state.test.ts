// Tests which next steps the state function offers, and in which order.
import { expect, test } from 'vitest'
import type { Position } from '../../../src/data/mirror/position.js'
import {
  assessMirror,
  type MirrorAction,
  type MirrorFacts,
} from '../../../src/data/mirror/state.js'

const following: Position = {
  version: 1,
  source: 'prod',
  sourcePrefix: '/app',
  destinationPrefix: '/app',
  separator: '/',
  leases: 'skip',
  state: 'following',
  revision: 9,
  partial: false,
  clusterId: 'a',
  seenRevision: 9,
  checkedRevision: 3,
  writeId: '',
}
const wiped = { ...following, state: 'stopped', cause: 'sourceHistory' } as const
const promoted = { ...following, state: 'promoted' } as const
const prod = { name: 'prod', clusterId: 'a', revision: 9 }
const dr = { name: 'dr', clusterId: 'b', revision: 4 }

/** Returns the facts of a command that copies from dr to prod. */
const backwards = (position: Position, destination = prod): MirrorFacts => ({
  position: undefined,
  settings: following,
  clusters: { source: dr, destination, sourcePositions: [{ key: Buffer.from('k'), position }] },
})

test.each<[string, MirrorAction, MirrorFacts, string]>([
  ['a wiped source', 'status', { position: wiped }, 'keepCopy copyBack overwriteCopy'],
  [
    'a wiped source and an incomplete copy',
    'status',
    { position: { ...wiped, partial: true } },
    'keepCopy overwriteCopy',
  ],
  [
    'a promotion after a wipe',
    'follow',
    { position: { ...wiped, state: 'promoted' } },
    'copyBack overwriteCopy removePosition',
  ],
  [
    'a wipe after a promotion',
    'follow',
    {
      position: promoted,
      clusters: { source: { ...prod, revision: 1 }, destination: dr, sourcePositions: [] },
    },
    'copyBack overwriteCopy removePosition',
  ],
  ['a promotion', 'follow', { position: promoted }, 'overwriteCopy copyBack removePosition'],
  [
    'an incomplete promotion',
    'follow',
    { position: { ...promoted, partial: true } },
    'overwriteCopy',
  ],
  [
    'an empty source of a promoted copy',
    'reset',
    { position: promoted, wouldEmptyCopy: true },
    'copyBack deleteCopy',
  ],
  ['swapped clusters', 'reset', backwards(following), 'swapClusters keepSource'],
  ['a failback after a recorded wipe', 'reset', backwards(wiped), 'keepSource'],
  [
    'a failback after a wipe that no agent saw',
    'follow',
    backwards(following, { ...prod, revision: 1 }),
    'keepSource',
  ],
  [
    'a failback to a replaced cluster',
    'reset',
    backwards(following, { ...prod, clusterId: 'c' }),
    'keepSource',
  ],
])('the advice for %s', (_name, action, facts, steps) => {
  const { problem, next } = assessMirror(action, facts)
  expect(problem).toBeDefined()
  expect(next.map(({ name }) => name).join(' ')).toBe(steps)
})

test('the copy of an unfinished reset may still have data that exists nowhere else', () => {
  const position = { ...wiped, cause: 'unfinishedReset', partial: true }
  expect(assessMirror('status', { position })).toMatchObject({
    atRisk: 'both',
    next: [{ name: 'overwriteCopy' }, { name: 'keepCopy' }],
  })
})
