// This module turns a cell of the table, which is a scenario in a setting, into a test.
import { expect, test } from 'vitest'
import { allOrSample } from '../../support/runner/sample.js'
import type { Program } from '../../support/servers/cluster.js'
import { canUseRoute, noLogin } from './logins.js'
import { allRoutes, direct } from './routes.js'
import { type Scenario, withoutNewWatches } from './scenario.js'
import { scenarios } from './table.js'
import { type Setting, Trial } from './trial.js'

export const withoutLogin = { login: noLogin, source: 'flags' } as const

/** The transcripts of the direct route without a login, by server and scenario. */
const references = new Map<string, Promise<unknown[]>>()

export const isRefused = ({ refusal }: Scenario, setting: Omit<Setting, 'source'>): boolean =>
  refusal?.on(setting.route, setting) === true

/** Returns whether the scenario must give the reference result in the setting. */
export const mustWork = (scenario: Scenario, setting: Omit<Setting, 'source'>): boolean =>
  canUseRoute(setting.login, setting.route) &&
  !isRefused(scenario, setting) &&
  !(scenario.hasOverlappingWatches && withoutNewWatches(setting.route, setting))

async function runScenario(scenario: Scenario, setting: Setting): Promise<unknown[]> {
  await using trial = await Trial.open(setting, scenario)
  await (isRefused(scenario, setting) ? scenario.refusal : scenario)?.run(trial)
  const wasRun = (name: string) => trial.lines.some((line) => `${line} `.startsWith(`${name} `))
  expect(scenario.commands.filter(wasRun)).toEqual(scenario.commands)
  return trial.transcript
}

function referenceOf(scenario: Scenario, server: Program): Promise<unknown[]> {
  const key = `${server} ${scenario.name}`
  const reference =
    references.get(key) ?? runScenario(scenario, { server, route: direct, ...withoutLogin })
  references.set(key, reference)
  return reference
}

export function testCell(scenario: Scenario, setting: Setting): void {
  const { route, server, login, source } = setting
  const isPlain = login === withoutLogin.login && source === withoutLogin.source
  const outcome = isRefused(scenario, setting) ? 'is refused' : 'works'
  const how = `through ${route.name}${isPlain ? '' : ` with ${login.name} from ${source}`}`
  test(`${scenario.name} ${outcome} ${how}`, { ...route.needs }, async () => {
    if (route === direct && isPlain) {
      await referenceOf(scenario, server)
      return
    }
    const transcript = await runScenario(scenario, setting)
    if (!isRefused(scenario, setting)) {
      expect(transcript).toEqual(await referenceOf(scenario, server))
    }
  })
}

/** Defines the tests of every scenario through every route, without a login. */
export function testRoutes(server: Program): void {
  const cells = scenarios.flatMap((scenario) => allRoutes.map((route) => ({ scenario, route })))
  for (const { scenario, route } of allOrSample(cells)) {
    testCell(scenario, { server, route, ...withoutLogin })
  }
}
