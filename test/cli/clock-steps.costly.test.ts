// Tests that the server and the long-running commands without a lease keep working when the wall
// clock is set or their process is suspended.
// `test/simulation/leases/` tests the commands that hold a lease.
import path from 'node:path'
import { expect, test } from 'vitest'
import { systemClock } from '../../src/platform/time/clock.js'
import { Choices } from '../simulation/salvage/choices.js'
import { liveRun } from '../support/cli/live-run.js'
import { run } from '../support/cli/run.js'
import { connected } from '../support/clients/connecting.js'
import { createMachineClock } from '../support/clocks/machine-clock.js'
import { testDir } from '../support/disks/test-dirs.js'
import { eventually } from '../support/servers/cluster.js'
import { startEmbedded } from '../support/servers/embedded.js'

const hourMs = 3_600_000
const choices = new Choices(Number(process.env.SEED ?? 1))

test('the server, watch and both agents work across steps and suspensions', async () => {
  const serverClock = createMachineClock()
  const clock = createMachineClock()
  const options = { storage: 'memory', clock: serverClock } as const
  await using source = await startEmbedded(options)
  await using copy = await startEmbedded({ ...options, config: { name: 'copy' } })
  await using connection = await connected(source.endpoint)
  const folder = testDir()
  const backup = path.join(folder, 'backup')
  const env = { ETCDCTL_ENDPOINTS: source.endpoint }
  const key = Buffer.from('/app/key')
  const { ID: lease } = await connection.lease.leaseGrant({ TTL: '600' })
  await connection.kv.put({ key: Buffer.from('leased'), lease })
  await connection.kv.put({ key, value: Buffer.from('first') })

  const start = (...argv: string[]) => liveRun(argv, env, { clock })
  const watch = start('watch', '/app/key', '--rev=1', '--count=6')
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
      for (const each of [serverClock, clock]) each.step(hours * hourMs)
      await connection.kv.put({ key, value: Buffer.from(`step ${hours}`) })
      await waitForAll(`step ${hours}`)
      const { TTL } = await connection.lease.leaseTimeToLive({ ID: lease })
      expect(Number(TTL)).toBeGreaterThan(0)
      expect(Number(TTL)).toBeLessThanOrEqual(601)
    }
    for (const [index, suspended] of [[clock], [serverClock], [clock, serverClock]].entries()) {
      // The commands have yet to process the event of this write.
      await connection.kv.put({ key, value: Buffer.from(`suspension ${index}`) })
      const durationMs = choices.between(1, 100) * hourMs
      for (const each of suspended) each.suspend(durationMs)
      await waitForAll(`suspension ${index}`)
    }
    // Unlike a step, a suspension of the server is time that has elapsed.
    await eventually('the end of the lease', async () => {
      const { count } = await connection.kv.range({ key: Buffer.from('leased') })
      return count === '0' || undefined
    })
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

test('top counts a suspension in its period', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const clock = createMachineClock()
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const top = liveRun(['top', '--for=1h', '-w', 'json'], env, { clock, isTerminal: true })
  await top.waitForOutput(/measuring for/)
  const hours = choices.between(2, 100)
  clock.suspend(hours * hourMs)
  expect(await top.code).toBe(0)
  const { seconds } = JSON.parse(top.stdout())
  expect(Math.floor((seconds * 1000) / hourMs)).toBe(hours)
})
