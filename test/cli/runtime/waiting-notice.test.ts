// These tests check the notices that a command prints when it has no result or is waiting. Only
// interactive users may see them.
import { beforeAll, expect, test } from 'vitest'
import { noticeDelayMs } from '../../../src/cli/runtime/waiting-notice.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { liveRun } from '../../support/cli/live-run.js'
import { run } from '../../support/cli/run.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { runWithFastPath } from '../fast-path/run.js'

const server = suiteServer()
let env: Record<string, string>
beforeAll(() => {
  env = { ETCDCTL_ENDPOINTS: server.endpoint }
})

test('get prints no notice for an empty result', async () => {
  const terminal = { columns: 80 }
  const get = (args: string[], options: object) =>
    run(['get', ...args], { env, connection: 'real', ...options })
  expect(await get(['none'], { terminal })).toMatchObject({ code: 0, stderr: '' })
  expect((await get(['none/', '--prefix'], { terminal })).stderr).toBe('')
  expect((await get(['none'], {})).stderr).toBe('')
  expect((await get(['none'], { terminal, program: 'etcdctl' })).stderr).toBe('')
  expect((await get(['none', '-w', 'json'], { terminal })).stderr).toBe('')
  // Only the full CLI can suggest --prefix, so the fast path falls back.
  expect((await runWithFastPath(['get', 'none'], { env })).usedFullCli).toBe(false)
  expect((await runWithFastPath(['get', 'none'], { env, isInteractive: true })).usedFullCli).toBe(
    true,
  )
})

test('a watch that waits prints only its events', async () => {
  const watching = liveRun(['watch', 'w', '--time', '--rev=1', '--count=1'], env, {
    isTerminal: true,
  })
  await run(['put', 'w', '1'], { env, connection: 'real' })
  expect([await watching.code, watching.stderr()]).toEqual([0, ''])
  expect(watching.stdout()).toMatch(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d PUT\nw\n1\n$/)
})

test('lock and elect report that they are waiting', async () => {
  const isTerminal = { isTerminal: true }
  for (const args of [
    ['lock', 'l'],
    ['elect', 'e', 'me'],
  ]) {
    const first = liveRun(args, env)
    await first.waitForOutput(/\//)
    const second = liveRun(args, env, isTerminal)
    await second.waitForOutput(/waiting.*; press Ctrl-C to cancel\n/)
    first.interrupt()
    await second.waitForOutput(/\//)
    second.interrupt()
    await Promise.all([first.code, second.code])
  }
})

test.each(['lock free', 'lock free --wait=1m', 'elect vacant me'])(
  '%s does not report waiting, however slow the cluster is',
  async (line) => {
    // The delay of the notice passes before any response arrives.
    const after: Clock['after'] = (delayMs, callback) => {
      if (delayMs !== noticeDelayMs) return systemClock.after(delayMs, callback)
      callback()
      return { cancel() {} }
    }
    const command = liveRun(line.split(' '), env, {
      isTerminal: true,
      clock: { ...systemClock, after },
    })
    await command.waitForOutput(/\//)
    command.interrupt()
    await command.code
    expect(command.stderr()).not.toContain('waiting')
  },
)

test('watch --time works in row formats and is rejected in formats that print etcd messages', async () => {
  const args = ['watch', 'w', '--rev=1', '--count=1', '--time', '-w']
  const { stdout } = await run([...args, 'jsonl'], { env, connection: 'real' })
  expect(JSON.parse(`${stdout}`)).toMatchObject({ event: 'PUT', time: expect.stringMatching(/Z$/) })
  const rejected = await run([...args, 'json'], { env, connection: 'real' })
  expect([rejected.code, rejected.stderr]).toEqual([
    128,
    expect.stringContaining('use -w jsonl to get'),
  ])
})
