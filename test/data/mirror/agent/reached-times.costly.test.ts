// Tests the lag that a running agent stores when its clock is set. The agent's clock stands
// still between steps, so no heartbeat is ever due.
import { expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startMirroredServers } from '../../../support/servers/mirrored-servers.js'

const hourMs = 3_600_000
const startMs = 100 * hourMs

async function startAgent() {
  const { source, destination } = await startMirroredServers()
  await source.put('/app/a')
  const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: source.server.port } })
  const flags = ['--endpoints', `http://127.0.0.1:${proxy.port}`, '--to', destination.url]
  let wallMs = startMs
  const clock = { ...systemClock, now: () => 0, wall: () => wallMs }
  const step = (ms: number): void => {
    wallMs += ms
  }
  const argv = ['mirror', 'follow', '/app', ...flags, '--position-key', 'position']
  const agent = liveRun(argv, {}, { clock })
  const stop = (): Promise<number> => {
    agent.interrupt()
    return agent.code
  }
  onTestFinished(async () => {
    await stop()
    await proxy[Symbol.asyncDispose]()
  })
  await agent.waitForOutput(/following the source/)
  const readReachedMs = async (): Promise<number> =>
    JSON.parse((await destination.read('position')).position ?? '').reachedMs
  /** Steps the clock, and returns the stored time once it has changed. */
  const stepAndRead = async (ms: number): Promise<number> => {
    const beforeMs = await readReachedMs()
    step(ms)
    return eventually('another time', async () => {
      const reachedMs = await readReachedMs()
      return reachedMs === beforeMs ? undefined : reachedMs
    })
  }
  return { agent, proxy, step, stop, readReachedMs, stepAndRead }
}

test('an agent that cannot reach the source moves the time by each step back, once', async () => {
  const { agent, proxy, step, stop, readReachedMs, stepAndRead } = await startAgent()
  proxy.refuse()
  await agent.waitForOutput(/mirror interrupted/)
  expect(await stepAndRead(-30_000)).toBe(startMs - 30_000)
  expect(await stepAndRead(-hourMs)).toBe(startMs - 30_000 - hourMs)
  // The machine may have slept for this hour, so it stays a part of the lag.
  step(hourMs)
  expect(await stop()).toBe(0)
  expect(await readReachedMs()).toBe(startMs - 30_000 - hourMs)
})

test('a session stores the time after a step, and needs no source for a step back', async () => {
  const { proxy, stepAndRead } = await startAgent()
  expect(await stepAndRead(hourMs)).toBe(startMs + hourMs)
  proxy.stall()
  expect(await stepAndRead(-30_000)).toBe(startMs + hourMs - 30_000)
})

test('a takeover moves the time by a step back during the wait', async () => {
  const { source, destination, follow } = await startMirroredServers()
  const first = await follow('/app', '--position-key', 'position')
  const position = JSON.parse((await destination.read('position')).position ?? '')
  await first.stop()
  // An agent that was killed leaves its position behind without releasing it.
  const abandoned = JSON.stringify({ ...position, reachedMs: startMs })
  const { header } = await destination.put('position', abandoned)
  let elapsedMs = 0
  let stepMs = 0
  const clock = { ...systemClock, now: () => elapsedMs, wall: () => startMs + elapsedMs + stepMs }
  const flags = ['--endpoints', source.url, '--to', destination.url, '--position-key', 'position']
  const agent = liveRun(['mirror', 'follow', '/app', ...flags], {}, { clock })
  onTestFinished(async () => {
    agent.interrupt()
    await agent.code
  })
  await agent.waitForOutput(/another agent owns/)
  stepMs = -20_000
  elapsedMs = 30_000
  await agent.waitForOutput(/verifying the copy/)
  const revision = String(Number(header?.revision) + 1)
  const { kvs } = await destination.connection.kv.range({ key: Buffer.from('position'), revision })
  expect(JSON.parse(`${kvs[0]?.value}`).reachedMs).toBe(startMs - 20_000)
})
