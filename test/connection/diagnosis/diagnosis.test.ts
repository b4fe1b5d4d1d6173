// Every broken situation as a user meets it: the line above the error, the exit code, whether it
// came at once or when the time was over; what `doctor` finds; and the remedy, which is carried out
// as it was printed. Then the command has to work, and `doctor` to find nothing of it.
import { describe, expect, test } from 'vitest'
import { quoteForLocalShell } from '../../../src/cli/framework/suggested-command.js'
import {
  diagnose,
  diagnosisTable,
  explanationLine,
  type Symptom,
} from '../../../src/connection/diagnosis/diagnosis.js'
import { type Run, run, type Surroundings } from '../../cli/framework/run.js'
import { etcdSkipReason, skipsEtcd } from '../../support/real-etcd.js'
import { allowSlowTests } from '../../support/timeouts.js'
import { cured } from './cure.js'
import { explanationForm } from './explanation-forms.js'
import { runIn, Scene, type Scenery, type Situation } from './scene.js'
import { situations } from './situations.js'

allowSlowTests()

const signs = Object.keys(diagnosisTable) as Symptom[]

interface Finding {
  readonly result: string
  readonly problem?: Symptom
  readonly seen: string
  readonly remedy?: string
}

/** Where nobody is silent. */
const patientDoctor = ['doctor', '-w', 'json', '--timeout=5s']

describe('is told, found and cured', () => {
  const lines = new Map<string, Set<Symptom>>()

  for (const situation of situations) {
    const { name, words = ['get', 'k'], get, isEtcds, isNobody = false } = situation
    // One after the other: side by side they made each other look like slow servers.
    test(name, async ({ skip }) => {
      skip(Boolean(isEtcds) && skipsEtcd, etcdSkipReason)
      await using scene = new Scene()
      const scenery = { isNobody, ...(await situation.setUp(scene)) }
      const line = await told(situation, scenery)
      if (get !== undefined) lines.set(line, (lines.get(line) ?? new Set()).add(get))
      const found = await foundByDoctor(situation, scenery)
      if (scenery.untried !== undefined) return
      // A line is the cause, a semicolon, the remedy.
      const remedy = get === undefined ? (found.remedy ?? '') : line.slice(line.indexOf('; ') + 2)
      const after = await cured(remedy, scenery)
      const again = await runIn([...words, '--command-timeout=30s'], after)
      expect({ code: again.code, stderr: again.stderr }, remedy).toEqual({ code: 0, stderr: '' })
      const left = findingsOf(await runIn(patientDoctor, after))
      const sign = get ?? found.problem
      expect(left.filter(({ problem }) => problem === sign)).toEqual([])
    })
  }

  test('with one thing only for one cause', () => {
    expect([...lines.values()].filter((causes) => causes.size > 1)).toEqual([])
  })
})

test('a person reads the cause as the error; scripts, and whoever calls etcdctl, as before', async () => {
  const flags = ['--endpoints=127.0.0.1:1', '--command-timeout=1ms']
  const said = async (around: Surroundings): Promise<readonly string[]> => {
    const { stderr } = await run(['get', 'k', ...flags], { connection: 'real', ...around })
    return stderr.trimEnd().split('\n')
  }
  const terminal = { columns: 200 }
  const cause = explanationForm('refused').source.slice(1)
  const [person, ...more] = await said({ terminal })
  expect([person, more]).toEqual([expect.stringMatching(`^Error: ${cause}`), []])
  for (const around of [{}, { terminal, program: 'etcdctl' } as const]) {
    const [above, last] = await said(around)
    expect([above, last]).toEqual([
      expect.stringMatching(`^${cause}`),
      'Error: context deadline exceeded',
    ])
  }
})

const unfilled = /\{\w+\}|undefined/

/** The line above the error; empty where there is none. */
async function told(situation: Situation, scenery: Scenery): Promise<string> {
  const { words = ['get', 'k'], get, code = 1, waits } = situation
  // What ends at once does so long before the time that it is given.
  const limitMs = waits ? 100 : 60_000
  const start = performance.now()
  const got = await runIn([...words, `--command-timeout=${limitMs}ms`], scenery)
  const tookMs = performance.now() - start
  if (get === undefined) {
    expect({ code: got.code, stderr: got.stderr }, `${got.stdout}`).toEqual({ code: 0, stderr: '' })
    return ''
  }
  const [line = '', last, ...more] = got.stderr.split('\n')
  expect(line).toMatch(explanationForm(get))
  expect(line).not.toMatch(unfilled)
  expect(last).toMatch(/^Error: /)
  expect({ code: got.code, more, stdout: `${got.stdout}` }).toEqual({
    code,
    more: [''],
    stdout: '',
  })
  expect(tookMs >= limitMs).toBe(waits === true)
  return line
}

const findingsOf = ({ stdout }: Run): readonly Finding[] => JSON.parse(`${stdout}`)

async function foundByDoctor(situation: Situation, scenery: Scenery): Promise<Finding> {
  const { doctor, isWarning, waits } = situation
  const got = await runIn(waits ? ['doctor', '-w', 'json'] : patientDoctor, scenery)
  const found = findingsOf(got).find(({ problem }) => problem === doctor)
  expect(found, `${got.stdout}${got.stderr}`).toMatchObject({
    result: isWarning ? 'warning' : 'failure',
    remedy: expect.stringMatching(/./),
  })
  expect(`${found?.seen} ${found?.remedy}`).not.toMatch(unfilled)
  expect({ code: got.code, stderr: got.stderr }, `${got.stdout}`).toEqual({
    code: isWarning ? 0 : 1,
    stderr: isWarning ? '' : expect.stringMatching(/^Error: \d+ failures?(, \d+ warnings?)?\n$/),
  })
  return found ?? { result: '', seen: '' }
}

describe('the table', () => {
  test('has no text twice', () => {
    for (const part of ['cause', 'remedy'] as const) {
      const texts = signs.map((sign) => diagnosisTable[sign][part])
      expect(texts.filter((text, index) => texts.indexOf(text) !== index)).toEqual([])
    }
  })

  test('fills in what was seen, quoted where it is part of a command', () => {
    const facts = { file: "it's" }
    expect(diagnose({ symptom: 'keyEncrypted', facts }, quoteForLocalShell)).toMatchObject({
      cause: "the private key it's is encrypted",
      remedy: expect.stringContaining("-in 'it'\\''s' -out"),
    })
    expect(explanationLine({ symptom: 'refused', facts: {} })).toMatch(
      /^nothing listens at \{where\}; /,
    )
  })

  test('says of each command that changes more than one thing what it does to others', () => {
    const announced: readonly (readonly [RegExp, RegExp])[] = [
      [/ compaction /, /remove/],
      [/ defrag /, /make room|members do not answer meanwhile|remove/],
      [/ alarm disarm/, /switch the alarm off|allow writes again|make room|add it again/],
      [/ auth enable/, /locks out every client without a user/],
      [/ passwd /, /set a new one/],
      [/ check /, /writes for a minute/],
    ]
    for (const [command, words] of announced) {
      const remedies = signs
        .map((sign) => diagnosisTable[sign].remedy)
        .filter((text) => command.test(text))
      expect(remedies).not.toEqual([])
      for (const text of remedies) expect(text.slice(0, text.search(command))).toMatch(words)
    }
  })

  test('has a situation for nearly every sign', () => {
    const met = new Set(situations.flatMap(({ get, doctor }) => [get, doctor]))
    // Two need a network, and the last one is for what nobody has thought of.
    expect(signs.filter((sign) => !met.has(sign))).toEqual(['noRoute', 'noAnswer', 'other'])
  })
})
