// Tests `elect`: argument parsing, and elections over a real socket among tsctl processes and with
// the real etcdctl. One candidate leads at a time while the others wait or listen.
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseElectOptions } from '../../../src/cli/commands/elect.js'
import { liveRun } from '../../support/cli/live-run.js'
import { failing, lastLine, run } from '../../support/cli/run.js'
import { etcdctl } from '../../support/cli/tools.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { queueKeys, waitForQueueLength } from './queue-keys.js'

test.each([
  [['e', 'p'], false, { name: 'e', proposal: 'p' }],
  [['e', ''], false, { name: 'e', proposal: '' }],
  [['e'], true, { name: 'e', proposal: undefined }],
])('parses elect %j with listen=%j', (args, listen, expected) => {
  expect(parseElectOptions({ listen }, args)).toEqual(expected)
})

const wrongCount = 'elect takes one election name argument and an optional proposal argument'

test.each([
  [[], wrongCount],
  [['-l'], wrongCount],
  [['a', 'b', 'c'], wrongCount],
  [['e1'], 'no proposal argument but -l not set'],
  [['-l', 'e1', 'p1'], 'proposal given but -l is set'],
  [['--listen', 'e1', 'p1'], 'proposal given but -l is set'],
])('rejects elect %j', async (args, message) => {
  const result = await run(['elect', ...args])
  expect(result).toMatchObject({ code: 128, dialled: [] })
  expect(lastLine(result)).toBe(`Error: ${message}`)
})

test('elect --listen fails if it can no longer read the election', async () => {
  const connection = () => ({ kv: { range: failing(new Error('etcdserver: permission denied')) } })
  const result = await run(['elect', '-l', 'e'], { connection })
  expect([result.code, lastLine(result)]).toEqual([1, 'Error: elect: observer lost'])
})

interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
}

/** Defines the election tests for one kind of server. Each test uses its own election name. */
function electionTests(
  startServer: () => Promise<RunningServer>,
  { includesAllCases }: { includesAllCases: boolean },
): void {
  const server = suiteResource(() => startServer())
  let env: Record<string, string>
  let name: string
  let count = 0
  beforeAll(() => {
    env = { ETCDCTL_ENDPOINTS: server.endpoint }
  })
  beforeEach(() => {
    count++
    name = `election${count}`
  })

  const tsctl = createTsctl(() => ({ env }))
  const keys = () => queueKeys({ name, env })
  const waitForKeyCount = (keyCount: number) => waitForQueueLength(keyCount, { name, env })

  test.each(['SIGINT', 'SIGTERM'] as const)('leads until %s, then resigns', async (signal) => {
    const leader = liveRun(['elect', name, 'p1'], env)
    await leader.waitForOutput(/p1\n/)
    const [key] = await keys()
    expect(leader.stdout()).toBe(`${key}\np1\n`)
    const { stdout } = await tsctl('lease timetolive', key?.split('/')[1] ?? '')
    expect(stdout).toMatch(/TTL\(60s\)/)
    leader.interrupt(signal)
    expect(await leader.code).toBe(0)
    expect(leader.stderr()).toBe('')
    expect(await keys()).toEqual([])
  })

  test('a leader exits when its key is deleted', async () => {
    const leader = liveRun(['elect', name, 'p1'], env)
    await leader.waitForOutput(/p1\n/)
    await tsctl('del --prefix', `${name}/`)
    expect([await leader.code, leader.stderr()]).toEqual([1, 'Error: elect: session expired\n'])
  })

  if (!includesAllCases) return

  test('a signal while waiting deletes the key of the candidate', async () => {
    const leader = liveRun(['elect', name, 'p1'], env)
    await leader.waitForOutput(/p1\n/)
    const waiter = liveRun(['elect', name, 'p2'], env)
    await waitForKeyCount(2)
    waiter.interrupt()
    expect(await waiter.code).toBe(1)
    expect(waiter.stderr()).toBe('Error: context canceled\n')
    expect(await keys()).toHaveLength(1)
    leader.interrupt()
    expect(await leader.code).toBe(0)
  })

  test('a listener prints each new leader and each changed proposal', async () => {
    const listener = liveRun(['elect', '-l', name], env)
    const first = liveRun(['elect', name, 'p1'], env)
    await listener.waitForOutput(/p1\n/)
    const [key] = await keys()
    await tsctl('put', key ?? '', 'p1, changed', '--ignore-lease')
    await listener.waitForOutput(/p1, changed\n/)
    const second = liveRun(['elect', name, 'p2'], env)
    await waitForKeyCount(2)
    first.interrupt()
    await second.waitForOutput(/p2\n/)
    await listener.waitForOutput(/p2\n/)
    second.interrupt()
    expect(await second.code).toBe(0)
    const third = liveRun(['elect', name, 'p3'], env)
    await listener.waitForOutput(/p3\n/)
    third.interrupt()
    await third.code
    listener.interrupt()
    expect(await listener.code).toBe(0)
    const values = listener
      .stdout()
      .split('\n')
      .filter((_, index) => index % 2 === 1)
    expect(values).toEqual(['p1', 'p1, changed', 'p2', 'p3'])
    expect(listener.stderr()).toBe('')
  })

  test('a listener started before any leader prints the first leader as JSON and exits with 0', async () => {
    const listener = liveRun(['elect', '-l', name, '-w', 'json'], env)
    const leader = liveRun(['elect', name, 'p'], env)
    await listener.waitForOutput(/\n/)
    const [key] = await keys()
    const { kvs, count: counted } = JSON.parse(listener.stdout())
    expect(Buffer.from(kvs[0].key, 'base64').toString()).toBe(key)
    expect(counted).toBeUndefined()
    leader.interrupt()
    listener.interrupt()
    expect([await leader.code, await listener.code]).toEqual([0, 0])
  })

  describeWithEtcd('with etcdctl', () => {
    const etcdctlEnv = () => ({ ETCDCTL_ENDPOINTS: server.endpoint })

    test('etcdctl waits until tsctl resigns, and observes tsctl as the leader', async () => {
      const ours = liveRun(['elect', name, 'ours'], env)
      await ours.waitForOutput(/ours\n/)
      const theirs = etcdctl.start(['elect', name, 'theirs'], etcdctlEnv())
      const listener = etcdctl.start(['elect', '-l', name], etcdctlEnv())
      await waitForKeyCount(2)
      await listener.waitForOutput(/ours\n/)
      expect(theirs.stdout()).toBe('')
      ours.interrupt()
      await theirs.waitForOutput(/theirs\n/)
      await listener.waitForOutput(/theirs\n/)
      await Promise.all([theirs.end(), listener.end()])
    })

    test('tsctl waits until etcdctl resigns, and observes etcdctl as the leader', async () => {
      const theirs = etcdctl.start(['elect', name, 'theirs'], etcdctlEnv())
      await theirs.waitForOutput(/theirs\n/)
      const ours = liveRun(['elect', name, 'ours'], env)
      const listener = liveRun(['elect', '-l', name], env)
      await waitForKeyCount(2)
      await listener.waitForOutput(/theirs\n/)
      expect(ours.stdout()).toBe('')
      await theirs.end()
      await ours.waitForOutput(/ours\n/)
      await listener.waitForOutput(/ours\n/)
      ours.interrupt()
      listener.interrupt()
      expect([await ours.code, await listener.code]).toEqual([0, 0])
    })

    test('only one of several candidates leads at a time', async () => {
      const candidates = Array.from({ length: repetitions({ always: 4, all: 20 }) }, (_, index) => {
        const args = ['elect', name, `candidate${index}`]
        if (index % 2 === 0) {
          const run = liveRun(args, env)
          return { ...run, end: () => run.interrupt() }
        }
        return etcdctl.start(args, etcdctlEnv())
      })
      await waitForKeyCount(candidates.length)
      for (let left = candidates.length; left > 0; left--) {
        await Promise.race(running().map((one) => one.waitForOutput(/candidate/)))
        const leaders = running().filter((one) => one.stdout() !== '')
        expect(leaders).toHaveLength(1)
        const [leader] = leaders
        if (leader !== undefined) ended.add(leader)
        await leader?.end()
        await waitForKeyCount(left - 1)
      }
      function running() {
        return candidates.filter((one) => !ended.has(one))
      }
    })
    const ended = new Set<unknown>()
  })
}

describe('elections on the bundled server', () =>
  electionTests(() => startEmbedded({ storage: 'memory' }), { includesAllCases: true }))
describeWithEtcd('elections on a real etcd', () =>
  electionTests(() => startRealEtcd(), {
    includesAllCases: repetitions({ always: false, all: true }),
  }),
)
