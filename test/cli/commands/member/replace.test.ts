// member replace: what it prints starts the new member and gives it a vote, on etcd and on ours;
// what would fail half-way is refused before anything changes.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Writable } from 'node:stream'
import { afterEach, expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/clock.js'
import { StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import {
  eventually,
  leaderOf,
  type ProcessCluster,
  type Program,
  startProcessCluster,
} from '../../../support/cluster.js'
import { freePorts } from '../../../support/free-ports.js'
import { programWords } from '../../../support/program.js'
import { etcdSkipReason, skipsEtcd } from '../../../support/real-etcd.js'
import { allowSlowTests } from '../../../support/timeouts.js'
import { lastLine, run } from '../../framework/run.js'

allowSlowTests()

let cluster: ProcessCluster | undefined
let started: ChildProcess | undefined
let dir: string | undefined
afterEach(async () => {
  const ended = started && once(started, 'close')
  started?.kill('SIGKILL')
  await ended
  await cluster?.[Symbol.asyncDispose]()
  if (dir !== undefined) await rm(dir, { recursive: true })
  started = cluster = dir = undefined
})

// Without the check nothing has to be up for five seconds.
const flags = ['--strict-reconfig-check=false', '--heartbeat-interval=50']

const programs: Program[] = ['tsctl', 'etcd']

test.for(programs)('a dead member of %s is replaced', async (program, { skip }) => {
  skip(program === 'etcd' && skipsEtcd, etcdSkipReason)
  cluster = await startProcessCluster({ programs: [program, program, program], flags })
  const [first, second, third] = cluster.members
  const tsctl = (...words: string[]) =>
    run(words, {
      env: { ETCDCTL_ENDPOINTS: `${third?.endpoint},${first?.endpoint}` },
      connection: 'real',
    })
  const taken = await tsctl('member', 'replace', 'm3', `--peer-urls=${second?.peerUrl}`)
  expect([taken.code, lastLine(taken)]).toEqual([
    1,
    `Error: nothing was changed: ${second?.peerUrl} is the peer URL of m2`,
  ])
  await third?.stop('SIGKILL')
  // It may have been the leader.
  await leaderOf(cluster.members)
  const [port] = await freePorts(1)
  const { code, stdout, stderr } = await tsctl(
    ...['member', 'replace', 'm3', `--peer-urls=http://127.0.0.1:${port}`],
  )
  expect([code, `${stdout}${code === 0 ? '' : stderr}`]).toEqual([
    0,
    expect.stringMatching(/removed from.*added as learner/s),
  ])
  const [, start = '', promote = ''] =
    /^ {2}tsctl server (.*)\n.*\n {2}tsctl (.*)$/m.exec(stderr) ?? []
  // etcd does not start while a member that it asks has not heard of it.
  for (const { endpoint } of [first, second].flatMap((member) => member ?? [])) {
    await eventually(`${endpoint} knows of it`, async () => {
      const words = ['member', 'list', '--consistency=s', '--endpoints', endpoint]
      const { stdout } = await run(words, { connection: 'real' })
      return `${stdout}`.includes(`:${port},`) || undefined
    })
  }
  dir = await mkdtemp(path.join(tmpdir(), 'replaced-'))
  const server = program === 'etcd' ? 'etcd' : `${programWords().join(' ')} server`
  const env = { PATH: process.env.PATH }
  started = spawn('sh', ['-c', `exec ${server} ${start}`], { cwd: dir, env, stdio: 'ignore' })
  await eventually('it has a vote', async () => {
    const promoted = await run(promote.split(' '), { connection: 'real' })
    return promoted.code === 0 || undefined
  })
  const { stdout: list } = await tsctl('member', 'list', '-w', 'csv', '--columns', 'name,isLearner')
  expect(`${list}`.split('\n').sort().slice(1, 4)).toEqual([
    '"m1",false',
    '"m2",false',
    '"m3",false',
  ])
})

test('a reader that is gone stops nothing half-way, and is told what is left to do', async () => {
  const member = (ID: string, host: string) => {
    const urls = { peerURLs: [`http://${host}:2380`], clientURLs: [`http://${host}:2379`] }
    return { ID, name: host, ...urls, isLearner: false }
  }
  const members = [member('1', 'a'), member('2', 'p')]
  const done: string[] = []
  const change =
    (what: string, more = {}) =>
    async () => {
      done.push(what)
      return { header: undefined, members, ...more }
    }
  const { stderr } = await run(['member', 'replace', 'p', '--endpoints', 'a:2379'], {
    stdout: new Writable({
      write: (_piece, _encoding, tell) => tell(Object.assign(new Error(), { code: 'EPIPE' })),
    }),
    connection: () => ({
      clock: systemClock,
      cluster: {
        memberList: async () => ({ header: undefined, members }),
        memberRemove: change('remove'),
        memberAdd: change('add', { member: members[1] }),
      },
      maintenance: {
        status: async () => StatusResponse.fromPartial({ header: { member_id: '1' } }),
      },
    }),
  })
  expect(done).toEqual(['remove', 'add'])
  expect(stderr).toContain('--listen-peer-urls http://0.0.0.0:2380')
  expect(stderr).toContain('Promote it once')
})
