// Tests that the server and the long-running commands without a lease keep working when the wall
// clock is set. `test/simulation/leases/` tests the commands that hold a lease.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Clock, systemClock } from '../../src/platform/clock.js'
import { connected } from '../connection/connecting.js'
import { Choices } from '../simulation/salvage/choices.js'
import { eventually } from '../support/cluster.js'
import { startEmbedded } from '../support/embedded.js'
import { liveRun } from './framework/live-run.js'
import { run } from './framework/run.js'

const hourMs = 3_600_000
const choices = new Choices(Number(process.env.SEED ?? 1))

test('the server, watch, mirror follow and backup follow work across steps', async () => {
  let offsetMs = 0
  const clock: Clock = { ...systemClock, wall: () => systemClock.wall() + offsetMs }
  await using source = await startEmbedded({ storage: 'memory', clock })
  await using copy = await startEmbedded({ storage: 'memory', clock, config: { name: 'copy' } })
  await using connection = await connected(source.endpoint)
  const folder = await mkdtemp(path.join(tmpdir(), 'clock-steps-'))
  onTestFinished(() => rm(folder, { recursive: true, force: true }))
  const backup = path.join(folder, 'backup')
  const env = { ETCDCTL_ENDPOINTS: source.endpoint }
  const key = Buffer.from('/app/key')
  const { ID: lease } = await connection.lease.leaseGrant({ TTL: '600' })
  await connection.kv.put({ key: Buffer.from('leased'), lease })
  await connection.kv.put({ key, value: Buffer.from('first') })

  const start = (...argv: string[]) => liveRun(argv, env, { clock })
  const watch = start('watch', '/app/key', '--rev=1', '--count=3')
  const agents = [
    start('mirror', 'follow', '/app', '--to', copy.endpoint),
    start('backup', 'follow', backup),
  ]
  const waitForValue = (value: string, ...flags: string[]) =>
    eventually(`${value} in ${flags}`, async () => {
      const { stdout } = await run(['get', '/app/key', ...flags], { connection: 'real', clock })
      return stdout.includes(value) || undefined
    })
  const waitForAll = async (value: string): Promise<void> => {
    await watch.waitForOutput(new RegExp(value))
    await waitForValue(value, '--endpoints', copy.endpoint)
    await waitForValue(value, '--snapshot', backup)
  }
  try {
    await waitForAll('first')
    // The clock ends behind its first reading, so that no step cancels another.
    for (const hours of [choices.between(1, 100), -choices.between(200, 300)]) {
      offsetMs += hours * hourMs
      await connection.kv.put({ key, value: Buffer.from(`step ${hours}`) })
      await waitForAll(`step ${hours}`)
      const { TTL } = await connection.lease.leaseTimeToLive({ ID: lease })
      expect(Number(TTL)).toBeGreaterThan(0)
      expect(Number(TTL)).toBeLessThanOrEqual(601)
    }
  } finally {
    for (const agent of agents) agent.interrupt()
  }
  expect(await Promise.all([watch, ...agents].map(({ code }) => code))).toEqual([0, 0, 0])
})

test('top measures its period while the clock is set at every reading', async () => {
  let offsetMs = 0
  const wall = (): number => {
    offsetMs += choices.pick([-1, 1]) * choices.between(1, 100) * hourMs
    return systemClock.wall() + offsetMs
  }
  await using server = await startEmbedded({ storage: 'memory' })
  const argv = ['top', '--for=200ms', '-w', 'json', '--endpoints', server.endpoint]
  const { code, stdout } = await run(argv, { connection: 'real', clock: { ...systemClock, wall } })
  expect(code).toBe(0)
  const { seconds } = JSON.parse(stdout.toString())
  expect(seconds).toBeGreaterThan(0)
  expect(seconds).toBeLessThan(hourMs / 1000)
})
