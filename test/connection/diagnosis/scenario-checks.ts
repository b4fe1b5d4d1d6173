// This module tests a failure scenario as a user experiences it: the explanation above the error,
// the exit code, whether the command fails immediately or at its timeout, and what `doctor` finds.
// The remedy is then applied as printed, after which the command must succeed.
import { describe, expect, test } from 'vitest'
import type { Symptom } from '../../../src/connection/diagnosis/diagnosis.js'
import type { Run } from '../../support/cli/run.js'
import { needsRoot } from '../../support/runner/skipping.js'
import { ScenarioResources } from '../../support/situations/scenario-resources.js'
import { applyRemedy } from './apply-remedy.js'
import { explanationPattern } from './explanation-patterns.js'
import { runIn, type Scenario, type ScenarioSetup, withFlags } from './scenario.js'

interface Finding {
  readonly result: string
  readonly problem?: Symptom
  readonly seen: string
  readonly remedy?: string
}

/**
 * The `doctor` arguments for scenarios in which nothing hangs, so that a long timeout costs no
 * time.
 */
const doctorWithLongTimeout = ['doctor', '-w', 'json', '--timeout=5s']

/**
 * Defines a test for each scenario. `repeatsDoctor` selects those in which `doctor` runs again
 * after the remedy, and must no longer report the problem.
 */
export function describeScenarios(
  scenarios: readonly Scenario[],
  { repeatsDoctor }: { repeatsDoctor: (scenario: Scenario) => boolean },
): void {
  describe('a failure is explained, found by doctor and fixed by its remedy', () => {
    const lines = new Map<string, Set<Symptom>>()

    for (const scenario of scenarios) {
      const { name, args = ['get', 'k'], get, needs, isUnprivileged = false } = scenario
      // In parallel, the scenarios would make each other's servers look slow.
      test(name, { ...needs, ...(isUnprivileged && needsRoot) }, async () => {
        await using resources = new ScenarioResources()
        const setup = { isUnprivileged, ...(await scenario.setUp(resources)) }
        const line = await checkExplanation(scenario, setup)
        if (get !== undefined) lines.set(line, (lines.get(line) ?? new Set()).add(get))
        const finding = await checkDoctorFinding(scenario, setup)
        if (setup.skipRemedyReason !== undefined) return
        // An explanation consists of the cause, a semicolon or a line break, and the remedy.
        const remedy =
          get === undefined ? (finding.remedy ?? '') : line.slice(line.search(/[;\n]/) + 1)
        const after = await applyRemedy(remedy, setup)
        const again = await runIn(withFlags(args, ['--command-timeout=30s']), after)
        expect({ code: again.code, stderr: again.stderr }, remedy).toEqual({ code: 0, stderr: '' })
        if (!repeatsDoctor(scenario)) return
        const remainingFindings = findingsOf(await runIn(doctorWithLongTimeout, after))
        const sign = get ?? finding.problem
        expect(remainingFindings.filter(({ problem }) => problem === sign)).toEqual([])
      })
    }

    test('no two causes share an explanation', () => {
      expect([...lines.values()].filter((causes) => causes.size > 1)).toEqual([])
    })
  })
}

/**
 * Defines a test for each distinct pair of an explanation and a finding, except the scheduled ones.
 * If the command failed, its success after the remedy shows that the problem is gone.
 */
export function describeQuickScenarios(scenarios: readonly Scenario[]): void {
  const quick = scenarios.filter(({ isScheduled }) => !isScheduled)
  const distinct = quick.filter(
    (it) => it === quick.find(({ get, doctor }) => get === it.get && doctor === it.doctor),
  )
  describeScenarios(distinct, { repeatsDoctor: ({ get }) => get === undefined })
}

const unfilledPlaceholder = /\{\w+\}|undefined/

/**
 * Runs the command of a scenario, checks its result, and returns the explanation above the error,
 * or an empty string if it succeeds.
 */
async function checkExplanation(scenario: Scenario, setup: ScenarioSetup): Promise<string> {
  const { args = ['get', 'k'], get, code = 1, waits } = scenario
  // A command that fails immediately finishes long before this timeout.
  const limitMs = waits ? 100 : 60_000
  const start = performance.now()
  const result = await runIn(withFlags(args, [`--command-timeout=${limitMs}ms`]), setup)
  const tookMs = performance.now() - start
  if (get === undefined) {
    expect({ code: result.code, stderr: result.stderr }, `${result.stdout}`).toEqual({
      code: 0,
      stderr: '',
    })
    return ''
  }
  const stderr = result.stderr.replace(
    /^The request may have been applied if it was the one .*\n/m,
    '',
  )
  const [line = '', last, ...more] = stderr.split(/\n(?=Error: |$)/)
  expect(line).toMatch(explanationPattern(get))
  expect(line).not.toMatch(unfilledPlaceholder)
  expect(line).not.toContain('failed: TLS failed')
  expect(last).toMatch(/^Error: /)
  expect({ code: result.code, more, stdout: `${result.stdout}` }).toEqual({
    code,
    more: [''],
    stdout: '',
  })
  expect(tookMs >= limitMs).toBe(waits === true)
  return line
}

const findingsOf = ({ stdout }: Run): readonly Finding[] => JSON.parse(`${stdout}`)

async function checkDoctorFinding(scenario: Scenario, setup: ScenarioSetup): Promise<Finding> {
  const { doctor, isWarning, waits } = scenario
  const result = await runIn(waits ? ['doctor', '-w', 'json'] : doctorWithLongTimeout, setup)
  const finding = findingsOf(result).find(({ problem }) => problem === doctor)
  expect(finding, `${result.stdout}${result.stderr}`).toMatchObject({
    result: isWarning ? 'warning' : 'failure',
    remedy: expect.stringMatching(/./),
  })
  expect(`${finding?.seen} ${finding?.remedy}`).not.toMatch(unfilledPlaceholder)
  // A fake member has no metrics, and a member that is down has no status.
  const stderr = result.stderr.replace(/^not measured: .*\n/gm, '')
  expect({ code: result.code, stderr }, `${result.stdout}`).toEqual({
    code: isWarning ? 0 : 1,
    stderr: isWarning ? '' : expect.stringMatching(/^Error: \d+ failures?(, \d+ warnings?)?\n$/),
  })
  return finding ?? { result: '', seen: '' }
}
