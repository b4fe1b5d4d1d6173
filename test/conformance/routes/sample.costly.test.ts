// Checks that the table covers every command, and runs a seeded sample of it: one scenario through
// each route, and one with each login. The scheduled files of this folder run the rest.
import { expect, test } from 'vitest'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { commandsWithoutCluster, listCommandNames } from '../../support/command-names.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { mustWork, testCell, withoutLogin } from './cells.js'
import { selectLoginCells } from './login-cells.js'
import { canUseRoute, logins, noLogin, sources } from './logins.js'
import { allRoutes, basicRoutes } from './routes.js'
import type { Scenario } from './scenario.js'
import { scenarios } from './table.js'

// The UIs, `top` and `member replace` have short timeouts that no flag sets.
ignoreStalls()

test('every command has a scenario or contacts no cluster', async () => {
  const covered = scenarios.flatMap(({ commands }) => commands)
  const uncovered = (await listCommandNames()).filter((name) => !covered.includes(name))
  const remedy =
    'run a new command in a scenario of test/conformance/routes/scenarios/ and name it in its ' +
    '`commands`, or add it to `commandsWithoutCluster` in test/support/command-names.ts'
  expect(uncovered.sort(), remedy).toEqual([...commandsWithoutCluster].sort())
})

const seed = Number(process.env.SEED ?? 1)
const loginCells = selectLoginCells(seed)

test.for([noLogin, ...logins])('the scheduled tier covers $name', (login) => {
  const cells = loginCells.filter(
    ({ scenario, setting }) => setting.login === login && mustWork(scenario, setting),
  )
  const possibleRoutes = allRoutes.filter((route) => canUseRoute(login, route))
  expect(new Set(cells.map(({ scenario }) => scenario))).toEqual(new Set(scenarios))
  expect(new Set(cells.map(({ setting }) => setting.route))).toEqual(new Set(possibleRoutes))
  expect(new Set(cells.map(({ setting }) => setting.source))).toEqual(new Set(sources))
})

/** Each scenario of the sample also runs on the direct route, so several routes share one. */
const routesPerScenario = 3

const below = seededRandom(seed)
const candidates = scenarios.filter(({ isSlow }) => !isSlow)
const sampled: Scenario[] = []
const routes = [...basicRoutes]
while (routes.length > 0) {
  for (const scenario of candidates.splice(below(candidates.length), 1)) {
    sampled.push(scenario)
    for (let count = 0; count < routesPerScenario; count++) {
      for (const route of routes.splice(below(routes.length), 1)) {
        testCell(scenario, { server: 'tsctl', route, ...withoutLogin })
      }
    }
  }
}

// The logins use the same scenarios, whose results without a login are already known.
for (const [at, login] of logins.entries()) {
  const scenario = sampled[at % sampled.length]
  const source = sources[(seed + at) % sources.length]
  if (scenario === undefined || source === undefined) throw new Error('the sample is empty')
  const usable = basicRoutes.filter((it) =>
    mustWork(scenario, { server: 'tsctl', route: it, login }),
  )
  for (const route of usable.splice(below(usable.length), 1)) {
    testCell(scenario, { server: 'tsctl', route, login, source })
  }
}
