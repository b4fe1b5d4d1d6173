// This module turns a cell of the table, which is a scenario in a setting, into a test.
import { expect, test } from 'vitest'
import type { Program } from '../../support/cluster.js'
import { direct } from './routes.js'
import type { Scenario } from './scenario.js'
import { type Setting, Trial } from './trial.js'

/** The transcripts of the direct route, by server and scenario. */
const references = new Map<string, Promise<unknown[]>>()

export const isRefused = ({ refusal }: Scenario, { route }: Setting): boolean =>
  refusal?.on(route) === true

async function runScenario(scenario: Scenario, setting: Setting): Promise<unknown[]> {
  await using trial = await Trial.open(setting)
  await (isRefused(scenario, setting) ? scenario.refusal : scenario)?.run(trial)
  const wasRun = (name: string) => trial.lines.some((line) => `${line} `.startsWith(`${name} `))
  expect(scenario.commands.filter(wasRun)).toEqual(scenario.commands)
  return trial.transcript
}

function referenceOf(scenario: Scenario, server: Program): Promise<unknown[]> {
  const key = `${server} ${scenario.name}`
  const reference = references.get(key) ?? runScenario(scenario, { server, route: direct })
  references.set(key, reference)
  return reference
}

export function testCell(scenario: Scenario, setting: Setting): void {
  const { route, server } = setting
  const outcome = isRefused(scenario, setting) ? 'is refused' : 'works'
  test(`${scenario.name} ${outcome} through ${route.name}`, { ...route.needs }, async () => {
    if (route === direct) {
      await referenceOf(scenario, server)
      return
    }
    const transcript = await runScenario(scenario, setting)
    if (!isRefused(scenario, setting)) {
      expect(transcript).toEqual(await referenceOf(scenario, server))
    }
  })
}
