// Runs the commands that report on the members, with a password, while one member is down and while
// two are. The scheduled tier adds the etcd on the PATH, and a client certificate.
import { describe, expect, test } from 'vitest'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { eventually, type Program } from '../../support/servers/cluster.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { logins } from './logins.js'
import { makeLeader } from './members.js'
import { direct } from './routes.js'
import { Trial } from './trial.js'

ignoreStalls()

const passwords = logins.filter(({ flags, hasShortTokens }) => flags.user && !hasShortTokens)
const env = { ETCDCTL_DIAL_TIMEOUT: '2s', ETCDCTL_COMMAND_TIMEOUT: '2s', NO_COLOR: '1' }
const terminal = { columns: 300 }

/** The exit code of a command, and the members that have a row on a terminal and in a pipe. */
type Row = readonly [line: string, code: number, onTerminal: string, inPipe: string]

/** With --cluster, the members share the login that has listed them, so no login fails. */
const withOneDown: readonly Row[] = [
  ['endpoint health', 1, 'm2 m3', 'm2 m3'],
  ['endpoint health --cluster', 1, 'm2 m3', 'm2 m3'],
  ['endpoint status', 2, 'm2 m3', ''],
  ['endpoint status --cluster', 1, 'm2 m3', 'm2 m3'],
  ['endpoint hashkv', 2, 'm2 m3', ''],
  ['endpoint hashkv --cluster', 1, 'm2 m3', 'm2 m3'],
]

const withTwoDown: readonly Row[] = [
  ['endpoint health', 1, '', ''],
  ['endpoint health --cluster', 1, '', ''],
  ['endpoint status', 2, '', ''],
  ['endpoint status --cluster', 1, '', ''],
  ['endpoint hashkv', 2, '', ''],
  ['endpoint hashkv --cluster', 1, '', ''],
]

async function checkRow(trial: Trial, [line, code, onTerminal, inPipe]: Row) {
  async function check(names: string, options = {}): Promise<void> {
    const output = await trial.attempt(line, { env, ...options })
    const listed = trial.members.all.filter((it) => output.stdout.includes(it.clientEndpoint))
    const result = [output.code, listed.map(({ name }) => name).join(' ')]
    expect(result, `${line}\n${output.stdout}${output.stderr}`).toEqual([code, names])
  }
  await Promise.all([check(onTerminal, { terminal }), check(inPipe)])
}

async function checkStatus(trial: Trial, health: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await trial.attempt('status --columns health', { env })
  expect([code, stdout.trim().split('\n').sort()], stderr).toEqual([1, health])
}

/** The error of any other command begins with the state of the cluster. */
async function checkExplanation(trial: Trial, line: string): Promise<void> {
  const { code, stderr } = await trial.attempt(line, { env, terminal })
  const verdict = /has no leader|too few for a quorum/
  expect([code, /^Error: .*/m.exec(stderr)?.[0]]).toEqual([2, expect.stringMatching(verdict)])
}

function testOutages(server: Program): void {
  test.each(repetitions({ always: passwords.slice(0, 1), all: passwords }))(
    'with $name',
    async (login) => {
      await using trial = await Trial.open({ server, route: direct, login, source: 'flags' })
      const [m1, m2, m3] = trial.members.all
      await makeLeader(trial.members.all, m3)
      await m1.process.stop('SIGKILL')
      await checkStatus(trial, ['healthy', 'healthy', 'no answer'])
      // These run one at a time, because the checks of their passwords would delay each other.
      for (const row of repetitions({ always: withOneDown.slice(2, 3), all: withOneDown }))
        await checkRow(trial, row)
      await m2.process.stop('SIGKILL')
      await eventually('the loss of the leader', async () => {
        return (await m3.connection.maintenance.status()).leader === '0' || undefined
      })
      await Promise.all([
        checkStatus(trial, ['no answer', 'no answer', 'no leader']),
        ...repetitions({ always: ['get k'], all: ['get k', 'endpoint status'] }).map((line) =>
          checkExplanation(trial, line),
        ),
      ])
      for (const row of repetitions({ always: [], all: withTwoDown })) await checkRow(trial, row)
    },
  )
}

describe('on the bundled server', () => testOutages('tsctl'))
if (repetitions({ always: false, all: true }))
  describeWithEtcd('on etcd', () => testOutages('etcd'))
