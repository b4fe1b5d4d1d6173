// Tests `member replace` on etcd and on the bundled server. The commands that it prints must start
// the new member and promote it. A replacement that would fail midway is rejected before anything
// changes.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { Writable } from 'node:stream'
import { afterEach, expect, test } from 'vitest'
import type { ConnectOptions } from '../../../../src/connection/connect.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { RangeResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { createTsctl, type TsctlResult } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { skippingClock } from '../../../support/clocks/skipping-clock.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { programCommand } from '../../../support/programs/program.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import {
  eventually,
  type ProcessCluster,
  type Program,
  startProcessCluster,
  waitForLeader,
} from '../../../support/servers/cluster.js'
import { needsEtcd, needsEtcdIf } from '../../../support/servers/real-etcd.js'

let cluster: ProcessCluster | undefined
let newMemberProcess: ChildProcess | undefined
afterEach(async () => {
  const ended = newMemberProcess && once(newMemberProcess, 'close')
  newMemberProcess?.kill('SIGKILL')
  await ended
  await cluster?.[Symbol.asyncDispose]()
  newMemberProcess = cluster = undefined
})

// Without the strict check, the members need not have been connected for five seconds.
const flags = ['--strict-reconfig-check=false', '--heartbeat-interval=50']

const programs = repetitions<Program[]>({ always: ['etcd'], all: ['tsctl', 'etcd'] })

for (const program of programs) {
  test(`replaces a dead member of a ${program} cluster`, needsEtcdIf(program === 'etcd'), () =>
    replaceDeadMember(program),
  )
}

async function replaceDeadMember(program: Program) {
  cluster = await startProcessCluster({ programs: [program, program, program], flags })
  const [first, second, third] = cluster.members
  const tsctl = createTsctl({ server: `${third?.endpoint},${first?.endpoint}` })
  const conflict = await tsctl('member replace m3', `--peer-urls=${second?.peerUrl}`)
  expect([conflict.code, lastLine(conflict)]).toEqual([
    1,
    `Error: nothing was changed: ${second?.peerUrl} is the peer URL of m2`,
  ])
  await third?.stop('SIGKILL')
  // The killed member may have been the leader.
  await waitForLeader(cluster.members)
  const [port] = await freePorts(1)
  const { code, stdout, stderr } = await tsctl([
    'member',
    'replace',
    'm3',
    `--peer-urls=http://127.0.0.1:${port}`,
  ])
  expect([code, `${stdout}${code === 0 ? '' : stderr}`]).toEqual([
    0,
    expect.stringMatching(/removed from.*added as learner/s),
  ])
  const [, printedProgram, start = '', promote = ''] =
    /^ {2}(etcd|tsctl server) (.*)\n.*\n {2}tsctl (.*)$/m.exec(stderr) ?? []
  expect(printedProgram).toBe(program === 'etcd' ? 'etcd' : 'tsctl server')
  // etcd does not start if a peer that it queries does not yet know the new member.
  for (const { endpoint } of [first, second].flatMap((member) => member ?? [])) {
    await eventually(`${endpoint} knows of it`, async () => {
      const args = ['member', 'list', '--consistency=s', '--endpoints', endpoint]
      const { stdout } = await run(args, { connection: 'real' })
      return `${stdout}`.includes(`:${port},`) || undefined
    })
  }
  // The learner has this peer URL now, and must not be replaced in turn.
  const byUrl = await tsctl('member replace', `http://127.0.0.1:${port}`)
  expect([byUrl.code, byUrl.stdout]).toEqual([0, ''])
  const repeated = await tsctl('member replace m3')
  expect([repeated.code, repeated.stdout]).toEqual([0, ''])
  expect(repeated.stderr).toContain(`--name m3 --initial-cluster-state existing`)
  expect(lastLine(repeated)).toContain(promote.slice(promote.indexOf('member promote')))
  const server = program === 'etcd' ? 'etcd' : `${programCommand()} server`
  const env = { PATH: process.env.PATH }
  newMemberProcess = spawn('sh', ['-c', `exec ${server} ${start}`], {
    cwd: testDir(),
    env,
    stdio: 'ignore',
  })
  await eventually('it has a vote', async () => {
    const promoted = await run(promote.split(' '), { connection: 'real' })
    return promoted.code === 0 || undefined
  })
  const { stdout: list } = await tsctl('member list -w csv --columns name,isLearner')
  expect(`${list}`.split('\n').sort().slice(1, 4)).toEqual([
    '"m1",false',
    '"m2",false',
    '"m3",false',
  ])
}

test('--data-dir empties only the stopped directory of the named member', needsEtcd, async () => {
  cluster = await startProcessCluster({ programs: ['etcd', 'etcd', 'etcd'], flags })
  const [first, , third] = cluster.members
  if (first === undefined || third === undefined) throw new Error('the cluster lacks members')
  const tsctl = createTsctl({ server: first })
  const replace = (name: string) => tsctl('member replace', name, '--data-dir', third.dataDir)
  const before = (await tsctl('member list')).stdout

  expect(lastLine(await replace('m3'))).toContain('in use')
  await third.stop('SIGKILL')
  await waitForLeader(cluster.members)
  expect(lastLine(await replace('m2'))).toContain('is the data directory of m3')
  expect((await tsctl('member list')).stdout).toBe(before)
  expect(await readdir(third.dataDir)).toEqual(['member'])

  // An earlier run may have ended after the removal.
  const [id = ''] = /^\w+(?=, started, m3)/m.exec(before) ?? []
  expect((await tsctl('member remove', id)).code).toBe(0)
  const result = await replace(id)
  expect([result.code, result.stdout]).toEqual([0, expect.stringContaining('as learner')])
  const kept = await readdir(third.dataDir)
  expect(await readdir(`${third.dataDir}/${kept.at(-1)}/snap`)).toContain('db')
  expect(existsSync(`${third.dataDir}/member/snap/db`)).toBe(false)
  const repeated = await replace(id)
  expect([repeated.code, repeated.stderr]).toEqual([0, expect.stringContaining('--name m3 ')])
  expect(repeated.stderr).toContain(`--advertise-client-urls ${third.clientUrl} `)
  expect(await readdir(third.dataDir)).toEqual(kept)

  // The new member has no name until it starts, so only the directory still has it.
  const learnerIdIn = ({ stdout }: TsctlResult) => /(\w+) added as learner/.exec(stdout)?.[1] ?? ''
  const named = await replace(learnerIdIn(result))
  expect(named.shown).toMatch(/ETCD_NAME="m3".*--name m3 /s)
  const unnamed = await tsctl('member replace', learnerIdIn(named))
  expect(unnamed.shown).toMatch(/ETCD_NAME="\$\{MEMBER_NAME:\?\}"/)
  for (const { stderr } of [unnamed, await tsctl('member replace', id)]) {
    const script = `echo ${/^ {2}etcd (.*)$/m.exec(stderr)?.[1]}`
    const expand = (env: NodeJS.ProcessEnv) =>
      `${spawnSync('/bin/sh', ['-c', script], { env }).stdout}`
    expect(expand({})).toBe('')
    expect(expand({ MEMBER_NAME: 'm3' })).toMatch(RegExp(`^--name m3 .*[ ,]m3=${third.peerUrl}`))
  }
})

/**
 * Returns a connection to a cluster of the members a, p and l, of which l leads, and the changes
 * that it receives. After the removal of l, an election takes three status requests. As in etcd
 * 3.4 at its slowest, a removal blocks the next change until a linearizable read has been served.
 */
function fakeCluster({ down }: { down?: string } = {}) {
  const member = (ID: string, host: string) => {
    const urls = { peerURLs: [`http://${host}:2380`], clientURLs: [`http://${host}:2379`] }
    return { ID, name: host, ...urls, isLearner: false }
  }
  const members = [member('1', 'a'), member('2', 'p'), member('3', 'l')]
  const calls: string[] = []
  let leaders = ['3']
  let isChangePending = false
  const connection = ({ endpoints }: ConnectOptions) => {
    const { ID, name } = members.find((it) => endpoints[0]?.endsWith(`${it.name}:2379`)) ?? {}
    const change =
      (what: string, more = {}) =>
      async () => {
        calls.push(`${what} at ${name}`)
        return { header: undefined, members, ...more }
      }
    return {
      clock: systemClock,
      cluster: {
        memberList: async () => ({ header: undefined, members }),
        memberRemove(request: { ID: string }) {
          if (request.ID === '3') leaders = ['3', '3', '0', '1']
          isChangePending = true
          return change('remove')()
        },
        memberAdd: () =>
          change(leaders.length > 1 || isChangePending ? 'lost add' : 'add', {
            member: members[1],
          })(),
      },
      kv: {
        async range({ serializable = false }) {
          if (!serializable && leaders.length === 1) isChangePending = false
          return RangeResponse.fromPartial({})
        },
      },
      maintenance: {
        async status() {
          if (name === down) throw new Error('connection refused')
          if (leaders.length > 1) leaders.shift()
          return StatusResponse.fromPartial({ header: { member_id: ID }, leader: leaders[0] })
        },
      },
    }
  }
  return { connection, calls }
}

test.each([
  ['p', 'the leader', ['remove at l', 'add at l']],
  ['l', 'another member, which first elects a leader', ['remove at a', 'add at a']],
])('sends both changes for %s to %s', async (name, _, expected) => {
  const { connection, calls } = fakeCluster()
  const clock = skippingClock()
  await run(['member', 'replace', name, '--yes', '--endpoints', 'a:2379'], { connection, clock })
  expect(calls).toEqual(expected)
})

test.each([
  { name: 'asks about a healthy member', reply: 'n', asks: true, code: 7 },
  { name: 'replaces a healthy member after a yes', reply: 'y', asks: true, code: 0 },
  { name: 'does not ask with --yes', flags: ['--yes'], asks: false, code: 0 },
  { name: 'does not ask about a failed member', down: 'p', asks: false, code: 0 },
])('on a terminal, $name', async ({ reply = 'n', flags = [], down = '', asks, code }) => {
  const { connection, calls } = fakeCluster({ down })
  const result = await run(['member', 'replace', 'p', '--endpoints', 'a:2379', ...flags], {
    connection,
    clock: skippingClock(),
    terminal: { columns: 200 },
    stdin: `${reply}\n`,
  })
  const question = /member p is healthy, but .* from the cluster permanently.*\[y\/N\]/s
  expect(question.test(result.stderr)).toBe(asks)
  expect([result.code, calls.length]).toEqual([code, code === 0 ? 2 : 0])
})

test.each([
  { name: 'refuses a healthy member', code: 7 },
  { name: 'refuses a healthy member under --strict', flags: ['--strict'], code: 7 },
  { name: 'refuses to lose the quorum', down: 'l', code: 7 },
  { name: 'replaces a healthy member with --yes', flags: ['--yes', '--strict'], code: 0 },
  { name: 'replaces a failed member', down: 'p', code: 0 },
])('without a terminal, $name', async ({ flags = [], down = '', code }) => {
  const { connection, calls } = fakeCluster({ down })
  const args = ['member', 'replace', 'p', '--endpoints', 'a:2379', ...flags]
  const result = await run(args, { connection, clock: skippingClock(), stdin: 'y\n' })
  expect([result.code, calls.length]).toEqual([code, code === 0 ? 2 : 0])
  expect(result.stderr.includes('add --yes')).toBe(code === 7)
})

test('completes the replacement and prints the remaining steps even if stdout is closed', async () => {
  const { connection, calls } = fakeCluster()
  const { stderr } = await run(['member', 'replace', 'p', '--yes', '--endpoints', 'a:2379'], {
    stdout: new Writable({
      write: (_chunk, _encoding, callback) =>
        callback(Object.assign(new Error(), { code: 'EPIPE' })),
    }),
    connection,
  })
  expect(calls).toEqual(['remove at l', 'add at l'])
  expect(stderr).toContain('--listen-peer-urls http://0.0.0.0:2380')
  expect(stderr).toContain('promote it once')
})

test('the printed promotion names the context, which has the user and the TLS settings', async () => {
  using contexts = await withContexts()
  await contexts.run(['context', 'set', 'prod', '--endpoints=a:2379'])
  const args = ['--context=prod', 'member', 'replace', 'p', '--yes']
  const { stderr } = await contexts.run(args, { connection: fakeCluster().connection })
  expect(stderr).toContain('tsctl --context prod member promote 2')
})
