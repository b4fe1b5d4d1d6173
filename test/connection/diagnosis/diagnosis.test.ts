// Tests every failure scenario as a user experiences it: the explanation above the error, the exit
// code, whether the command fails immediately or at its timeout, and what `doctor` finds. The
// remedy is then applied as printed, after which the command must succeed and `doctor` must no
// longer report the problem.
import { describe, expect, test } from 'vitest'
import { metricSteps } from '../../../src/cli/commands/doctor/metrics.js'
import { quoteForLocalShell } from '../../../src/cli/framework/hints/suggested-command.js'
import {
  diagnose,
  diagnosisTable,
  formatExplanation,
  type Symptom,
} from '../../../src/connection/diagnosis/diagnosis.js'
import { type Run, type RunOptions, run } from '../../cli/framework/run.js'
import { etcdSkipReason, skipsEtcd } from '../../support/real-etcd.js'
import { ignoreStalls } from '../../support/stalls.js'
import { allowSlowTests } from '../../support/timeouts.js'
import { scenarios } from './all-scenarios.js'
import { applyRemedy } from './apply-remedy.js'
import { explanationPattern } from './explanation-patterns.js'
import { runIn, type Scenario, ScenarioResources, type ScenarioSetup } from './scenario.js'

allowSlowTests()
ignoreStalls()

const signs = Object.keys(diagnosisTable) as Symptom[]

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

describe('a failure is explained, found by doctor and fixed by its remedy', () => {
  const lines = new Map<string, Set<Symptom>>()

  for (const scenario of scenarios) {
    const { name, args = ['get', 'k'], get, needsEtcd, isUnprivileged = false } = scenario
    // The scenarios run sequentially, because in parallel they made each other's servers look slow.
    test(name, async ({ skip }) => {
      skip(Boolean(needsEtcd) && skipsEtcd, etcdSkipReason)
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
      const again = await runIn([...args, '--command-timeout=30s'], after)
      expect({ code: again.code, stderr: again.stderr }, remedy).toEqual({ code: 0, stderr: '' })
      const remainingFindings = findingsOf(await runIn(doctorWithLongTimeout, after))
      const sign = get ?? finding.problem
      expect(remainingFindings.filter(({ problem }) => problem === sign)).toEqual([])
    })
  }

  test('no two causes share an explanation', () => {
    expect([...lines.values()].filter((causes) => causes.size > 1)).toEqual([])
  })
})

test('a terminal shows the cause as the error, while scripts and etcdctl mode keep the etcdctl error line', async () => {
  const flags = ['--endpoints=127.0.0.1:1', '--command-timeout=1ms']
  const stderrLines = async (environment: RunOptions): Promise<readonly string[]> => {
    const { stderr } = await run(['get', 'k', ...flags], { connection: 'real', ...environment })
    return stderr.trimEnd().split('\n')
  }
  const terminal = { columns: 200 }
  const cause = explanationPattern('refused').source.slice(1)
  const [interactiveLine, ...more] = await stderrLines({ terminal })
  expect([interactiveLine, more]).toEqual([expect.stringMatching(`^Error: ${cause}`), []])
  for (const environment of [{}, { terminal, program: 'etcdctl' } as const]) {
    const [above, last] = await stderrLines(environment)
    expect([above, last]).toEqual([
      expect.stringMatching(`^${cause}`),
      'Error: context deadline exceeded',
    ])
  }
})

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
  const result = await runIn([...args, `--command-timeout=${limitMs}ms`], setup)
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

describe('the diagnosis table', () => {
  test('has no duplicate cause or remedy', () => {
    for (const part of ['cause', 'remedy'] as const) {
      const texts = signs.map((sign) => diagnosisTable[sign][part])
      expect(texts.filter((text, index) => texts.indexOf(text) !== index)).toEqual([])
    }
  })

  test('substitutes the observed facts, and shell-quotes them inside commands', () => {
    const facts = { file: "it's" }
    expect(diagnose({ symptom: 'keyEncrypted', facts }, quoteForLocalShell)).toMatchObject({
      cause: "the private key it's is encrypted",
      remedy: expect.stringContaining("-in 'it'\\''s' -out"),
    })
    expect(formatExplanation({ symptom: 'refused', facts: {} })).toMatch(
      /^nothing listens at \{where\}; /,
    )
  })

  test('describes the side effects of a disruptive command before suggesting it', () => {
    const announced: readonly (readonly [RegExp, RegExp])[] = [
      [/\} compaction /, /remove/],
      [/ \{?defrag\b/, /pauses one member|remove/],
      [/ alarm disarm/, /disarm the alarm|allow writes again|which removes|add it again/],
      [/ auth enable/, /locks out every client without a user/],
      [/ passwd /, /set a new password/],
    ]
    for (const [command, args] of announced) {
      const remedies = signs
        .map((sign) => diagnosisTable[sign].remedy)
        .filter((text) => command.test(text))
      expect(remedies).not.toEqual([])
      for (const text of remedies) expect(text.slice(0, text.search(command))).toMatch(args)
    }
  })

  test('has a test scenario for nearly every problem', () => {
    const coveredProblems = new Set(scenarios.flatMap(({ get, doctor }) => [get, doctor]))
    // The first two need a real network, and the third is the fallback for unknown errors.
    // The others are tested in test/cli/commands/doctor/, as are the variants for a full database.
    // The problems of a backup are tested in backup-health.test.ts and context-backup.test.ts.
    // scripts/check/health.ts creates the faults of single members on real etcd clusters.
    // Those that follow a restore are tested in incomplete-restore.test.ts.
    // Those that depend on how credentials are given are tested in hints/login-causes.test.ts.
    // Those that come from metrics are tested in doctor/metrics.test.ts.
    const otherSteps: readonly string[] = ['backup', 'consistency', ...metricSteps]
    const clusterSigns = signs.filter((sign) => {
      const { step, variantOf = '' } = diagnosisTable[sign]
      return !otherSteps.includes(step) && !['noSpace', 'quotaNearlyFull'].includes(variantOf)
    })
    expect(clusterSigns.filter((sign) => !coveredProblems.has(sign))).toEqual([
      'noRoute',
      'noAnswer',
      'other',
      'grpcOnly',
      'rootAuthFailed',
      'passwordLineBreak',
      'passwordIgnored',
      'passwordCommandFailed',
      'loginTokenRejected',
      'loginTimeout',
      'slowLogin',
      'overlappingClusters',
      'memberCopies',
      'memberNotStarted',
      'memberStalled',
      'memberNotServing',
      'notServing',
      'separateCluster',
      'otherClusterAtUrl',
      'loginWithoutLeader',
      'checkFailed',
    ])
  })
})

test.each([
  ['learnerOnly', 'is a learner'],
  ['loginTimeout', 'responds, but'],
  ['notEtcd', 'speaks HTTP/2'],
  ['badGateway', 'is a proxy'],
] as const)('%s is attributed to at least one of several endpoints', (symptom, predicate) => {
  const causeAt = (where: string) => diagnose({ symptom, facts: { where } }).cause
  expect(causeAt('a:1')).toMatch(new RegExp(`^a:1 ${predicate}`))
  expect(causeAt('a:1, b:2')).toMatch(new RegExp(`^at least one of a:1, b:2 ${predicate}`))
})

test('a chain of commands stays on one line, so that it can be pasted into any shell', () => {
  const remedies = signs.map((symptom) => diagnose({ symptom, facts: {} }).remedy)
  expect(remedies.filter((remedy) => /&&$/m.test(remedy))).toEqual([])
})
