// Checks that the table covers every command, and runs a seeded sample of it: one scenario through
// each route. The scheduled files of this folder run the whole table.
import { expect, test } from 'vitest'
import { seededRandom } from '../../server/raft/seeded-random.js'
import { listCommandNames } from '../../support/command-names.js'
import { ignoreStalls } from '../../support/stalls.js'
import { testCell } from './cells.js'
import { basicRoutes } from './routes.js'
import { commandsWithoutCluster, scenarios } from './table.js'

// The UIs, `top` and `member replace` have short timeouts that no flag sets.
ignoreStalls()

test('every command has a scenario or contacts no cluster', async () => {
  const covered = scenarios.flatMap(({ commands }) => commands)
  const uncovered = (await listCommandNames()).filter((name) => !covered.includes(name))
  expect(uncovered.sort()).toEqual([...commandsWithoutCluster].sort())
})

/** Each scenario of the sample also runs on the direct route, so several routes share one. */
const routesPerScenario = 3

const below = seededRandom(Number(process.env.SEED ?? 1))
const candidates = scenarios.filter(({ isSlow }) => !isSlow)
const routes = [...basicRoutes]
while (routes.length > 0) {
  for (const scenario of candidates.splice(below(candidates.length), 1)) {
    for (let count = 0; count < routesPerScenario; count++) {
      for (const route of routes.splice(below(routes.length), 1)) {
        testCell(scenario, { server: 'tsctl', route })
      }
    }
  }
}
