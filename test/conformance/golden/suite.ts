// This module declares the golden suite for one client and one server. Each recorded group runs on
// fresh servers, with its cases in order. A case that only sets up state runs as part of the next
// case that has expectations, always with the in-process tsctl.
//
// A group spends most of its time waiting for deadlines, so several groups run concurrently and
// each test awaits the result of its case.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { binary } from '../../support/programs/program.js'
import type { SkipOptions } from '../../support/runner/skipping.js'
import { needsEtcdBefore } from '../../support/servers/etcd-version.js'
import { needsEtcdIf } from '../../support/servers/real-etcd.js'
import { type GoldenClient, needsTerminal, tsctlAsEtcdctl } from './clients.js'
import { type Comparable, expectedComparable, toComparable } from './comparison.js'
import {
  type ClientServerPair,
  deviations,
  ownNameErrors,
  ownNameExitCodes,
  ownNameFailures,
} from './deviations.js'
import { isCommand } from './difference-rule.js'
import { type GroupHooks, groupHooks } from './group-hooks.js'
import { type CaseWithSetup, casesWithSetup, type GoldenCase, groups } from './recording.js'
import { type ReplayContext, runCase } from './replay.js'
import { type ServerKind, startServers } from './servers.js'

/** The result of a case. An error is stored so that the test of that case can throw it. */
type Result = { actual: Comparable; wanted: Comparable } | { failure: unknown }

interface Group {
  name: string
  scenes: readonly CaseWithSetup[]
  results: readonly Promise<Result>[]
  settle: readonly ((result: Result) => void)[]
}

const groupsAtOnceMax = 4

/** The slowest groups start first, so that none is still running alone at the end. */
const slow = ['member', 'auth', 'endpoint', 'lock_elect', 'misc', 'watch']

const fast = groups.filter((name) => !slow.includes(name))

/**
 * In this group, etcdctl needs responses within two seconds. The bundled servers run in this
 * process, which is blocked whenever another group starts an etcdctl.
 */
const runsAlone = (group: string, pair: ClientServerPair): boolean =>
  group === 'member' && pair === 'etcdctl with bundled'

/** With the single executable every command is a process, so only the fast groups run. */
export const allGroups = binary === undefined ? [...slow, ...fast] : fast

/** These groups test the main commands on one member, and start no process. */
export const quickGroups = ['put', 'get', 'del', 'txn', 'lease', 'lease_list', 'compaction']

export function describeGolden(
  client: GoldenClient,
  server: ServerKind,
  selectedGroups = allGroups,
): void {
  const pair: ClientServerPair = `${client.name} with ${server}`
  const options = needsEtcdIf(client.name === 'etcdctl' || server === 'etcd')
  const groupRuns = selectedGroups.map(createGroup)

  describe(`${pair}, under the name ${client.programName}`, options, () => {
    const cwd = suiteDir()
    let workersDone: Promise<unknown>
    beforeAll(async () => {
      // Commands refer to files in this directory. Only one group creates any.
      const runnable = groupRuns.filter(({ scenes }) => !requirementsOf(scenes, client).skip)
      const runAll = async (queue: Group[]): Promise<void> => {
        for (let group = queue.shift(); group !== undefined; group = queue.shift())
          await runGroup(group, { client, server, cwd })
      }
      const queue = runnable.filter(({ name }) => !runsAlone(name, pair))
      workersDone = runAll(runnable.filter(({ name }) => runsAlone(name, pair))).then(() =>
        Promise.all(Array.from({ length: groupsAtOnceMax }, () => runAll(queue))),
      )
    })
    afterAll(() => workersDone)

    for (const { name: group, scenes, results } of groupRuns) {
      describe(group, requirementsOf(scenes, client), () => {
        scenes.forEach(({ expecting: { name, tty } }, at) => {
          const reason = deviations[pair][`${group}: ${name}`]
          const title = reason === undefined ? name : `${name}: ${reason}`
          test(title, tty ? needsTerminal : {}, async () =>
            check(await results[at], reason !== undefined),
          )
        })
      })
    }

    if (selectedGroups === quickGroups) return
    test('at least 99% of the outcomes match the recording', () => {
      const count = groups.flatMap(casesWithSetup).length
      expect(Object.keys(deviations[pair]).length).toBeLessThanOrEqual(count / 100)
    })
  })
}

/** A group is skipped as a whole, because its later cases need the effects of the earlier ones. */
function requirementsOf(scenes: readonly CaseWithSetup[], client: GoldenClient): SkipOptions {
  const cases = scenes.flatMap(({ before, expecting }) => [...before, expecting])
  if (client.name === 'etcdctl' && cases.some(isCommand('snapshot', 'restore')))
    return needsEtcdBefore('3.5', 'deprecated `etcdctl snapshot restore`, and 3.6 removed it')
  return {}
}

function createGroup(name: string): Group {
  const scenes = casesWithSetup(name)
  const settle: ((result: Result) => void)[] = []
  const results = scenes.map(() => new Promise<Result>((resolve) => settle.push(resolve)))
  return { name, scenes, results, settle }
}

function check(result: Result | undefined, isDeviation: boolean): void {
  if (result === undefined || 'failure' in result) throw result?.failure
  const { actual, wanted } = result
  if (isDeviation) expect(actual, 'the case no longer deviates').not.toEqual(wanted)
  else expect(actual).toEqual(wanted)
}

async function runGroup(
  { name, scenes, settle }: Group,
  { client, server, cwd }: Pick<ReplayContext, 'client' | 'server' | 'cwd'>,
): Promise<void> {
  try {
    await using servers = await startServers(server, scenes[0]?.expecting.server ?? '')
    const { addresses } = servers
    const stage: ReplayContext = {
      client,
      server,
      addresses,
      cwd,
      hands: tsctlAsEtcdctl,
      captured: new Map(),
    }
    const hooks = groupHooks(name, stage, servers)
    await hooks.open()
    for (const [at, scene] of scenes.entries()) {
      settle[at]?.(await runScene(scene, stage, hooks).catch((failure) => ({ failure })))
    }
  } catch (failure) {
    // Results that are already settled are unaffected.
    for (const resolve of settle) resolve({ failure })
  }
}

async function runScene(
  { before, expecting }: CaseWithSetup,
  stage: ReplayContext,
  hooks: GroupHooks,
): Promise<Result> {
  for (const setupCase of before) {
    await hooks.before(setupCase)
    await runCase(setupCase, { ...stage, client: stage.hands })
    await hooks.after(setupCase)
  }
  await hooks.before(expecting)
  if (stage.client.programName === 'tsctl' && expecting.name in ownNameExitCodes) {
    const result = await runUnderOwnName(expecting, stage)
    await hooks.after(expecting)
    return result
  }
  const outcome = await runCase(expecting, stage)
  await hooks.after(expecting)
  const actual = toComparable(outcome, expecting, stage)
  const wanted = expectedComparable(expecting, stage)
  const error = stage.client.programName === 'tsctl' && ownNameFailures[expecting.name]
  return { actual, wanted: error ? { ...wanted, exit: 1, stderr: [error] } : wanted }
}

/** Compares only the exit code. A refused case is repeated as etcdctl, for the later cases. */
async function runUnderOwnName(testCase: GoldenCase, stage: ReplayContext): Promise<Result> {
  const wanted = { exit: ownNameExitCodes[testCase.name] ?? 0, stdout: '', stderr: [] }
  const { exit, stderr } = await runCase({ ...testCase, steps: undefined }, stage)
  if (exit !== 0) await runCase({ ...testCase, setup: [] }, { ...stage, client: stage.hands })
  if (testCase.name in ownNameErrors) expect(stderr).toContain(ownNameErrors[testCase.name])
  else expect(exit, 'the case no longer differs').not.toBe(testCase.exit)
  return { actual: { ...wanted, exit }, wanted }
}
