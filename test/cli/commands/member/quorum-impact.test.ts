// Tests what `member add` and `member remove` report about the quorum on a terminal, and that they
// neither report nor prompt otherwise.
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import {
  assessQuorumRisk,
  type MembershipChange,
} from '../../../../src/cli/commands/member/quorum-impact.js'
import { main } from '../../../../src/cli/main.js'
import { assessCluster } from '../../../../src/health/cluster-health.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import type { Clock } from '../../../../src/platform/time/clock.js'
import { run } from '../../../support/cli/run.js'
import { frozenClock, longTimeoutClock } from '../../../support/clocks/timeout-clocks.js'
import { type MemberReport, memberViews } from '../../../support/health/member-reports.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

/** The members are healthy, dead, a healthy learner, and the leader of another cluster. */
const reportsByLetter: Record<string, MemberReport> = {
  h: {},
  d: { absence: 'down' },
  l: { isLearner: true },
  o: { cluster: 8, leader: 3 },
}

/** Builds members 1, 2 and so on from one letter each. */
const cluster = (letters: string) =>
  assessCluster({ members: memberViews(...[...letters].map((it) => reportsByLetter[it] ?? {})) })
    .members

const add: MembershipChange = { add: 'new', isLearner: false }

test.each<[string, MembershipChange, string, boolean]>([
  [
    'h',
    add,
    'with 2 voting members the quorum is 2, and 1 is healthy: the cluster cannot accept writes until',
    true,
  ],
  [
    'hh',
    add,
    'with 3 voting members the quorum is 2, and 2 are healthy: tolerates no failure until',
    false,
  ],
  ['hhh', add, 'and 3 are healthy: tolerates no failure until new has started', false],
  ['hhd', add, 'quorum is 3, and 2 are healthy: the cluster cannot accept writes', true],
  ['hhd', { removeId: '3' }, 'and 2 are healthy: tolerates no failure', false],
  ['hho', { removeId: '2' }, 'and 1 is healthy: the cluster cannot accept writes', true],
  ['hhd', { removeId: '2' }, 'and 1 is healthy: the cluster cannot accept writes', true],
])('describes the quorum of the cluster %s after %j', (letters, change, text, isLost) => {
  const effect = assessQuorumRisk(change, cluster(letters))
  expect(effect?.text).toContain(text)
  expect(effect?.losesQuorum).toBe(isLost)
})

test.each<[string, MembershipChange]>([
  ['h', { add: 'new', isLearner: true }],
  ['hhl', { removeId: '3' }],
  ['hhhh', { removeId: '4' }],
  ['hhhh', add],
])('finds no risk for the cluster %s in %j', (letters, change) => {
  expect(assessQuorumRisk(change, cluster(letters))).toBeUndefined()
})

/** Time passes only in the pauses between polls, so that a status request cannot time out. */
function createPollingClock(): Clock {
  let nowMs = 0
  return {
    ...frozenClock,
    now: () => nowMs,
    after: (delayMs, callback) =>
      frozenClock.after(delayMs, () => {
        nowMs += delayMs
        callback()
      }),
  }
}

test('prompts on a terminal and changes nothing if declined, but does not prompt with --yes or as etcdctl', async () => {
  const config = { listenPeerUrls: ['http://127.0.0.1:0'] }
  await using server = await startEmbedded({ config, clock: longTimeoutClock })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_COMMAND_TIMEOUT: '60s' }
  const runOnTerminal = async (
    args: string[],
    reply: string,
    program: 'tsctl' | 'etcdctl' = 'tsctl',
  ) => {
    const terminal = () => Object.assign(new PassThrough(), { isTTY: true })
    const [stdin, stdout, stderr] = [terminal(), terminal(), terminal()]
    stdin.write(reply)
    const code = await main(args, {
      stdin,
      stdout,
      stderr,
      program,
      env,
      files: systemFiles,
      random: systemRandom,
      clock: createPollingClock(),
      onInterrupt: () => () => undefined,
      stayAwake: () => () => undefined,
    })
    return { code, asked: `${stderr.read(stderr.readableLength) ?? ''}` }
  }
  const [port, another] = await freePorts(2)
  const args = ['member', 'add', 'b', `--peer-urls=http://127.0.0.1:${port}`]
  const declined = await runOnTerminal(args, 'n\n')
  expect(declined.code).toBe(7)
  expect(declined.asked).toMatch(
    /quorum is 2, and 1 is healthy[\s\S]*\[y\/N\] Error: nothing changed/,
  )
  expect((await run(['member', 'list'], { env, connection: 'real' })).stdout.toString()).toMatch(
    /^[^\n]*\n$/,
  )
  const learner = [...args, '--learner']
  expect(await runOnTerminal(learner, '', 'etcdctl')).toEqual({ code: 0, asked: '' })
  const { stdout } = await run(['member', 'list', '-w', 'jsonl'], { env, connection: 'real' })
  const added = `${stdout}`
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  const { id } = added.find(({ isLearner }) => isLearner)
  const removed = await runOnTerminal(['member', 'remove', id], '')
  expect(removed).toEqual({ code: 0, asked: '' })
  const argsWithYes = ['member', 'add', 'c', `--peer-urls=http://127.0.0.1:${another}`, '--yes']
  expect(await runOnTerminal(argsWithYes, '')).toEqual({ code: 0, asked: '' })
})
