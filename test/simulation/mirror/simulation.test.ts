// Runs a few seeds of the mirror simulation. `npm run sim:mirror -- --seeds 2000` runs many.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { mirrorMutations } from './mutations.js'
import { simulateMirror } from './simulation.js'

test.each(Array.from({ length: 20 }, (_, index) => index + 1))(
  'seed %i violates no invariant',
  async (seed) => {
    const { failure, statistics } = await simulateMirror(seed)
    expect(failure).toBeUndefined()
    expect(statistics.checkedRevisions).toBeGreaterThan(0)
  },
)

test.each(mirrorMutations)('the mutation $name still applies', ({ file, original }) => {
  const source = readFileSync(new URL(`../../../src/data/${file}`, import.meta.url), 'utf8')
  expect(source).toContain(original)
})
