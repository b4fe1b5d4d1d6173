// Tests a `lock` or an `elect` that waits for its turn during an outage that outlasts its TTL.
import { describe, expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { AdvancingClock } from '../../../../src/sdk/test-server/clock.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { queueKeys, waitForQueueLength } from '../queue-keys.js'

/** Queues a command behind a holder, cuts it off, and lets its clock alone pass its TTL. */
async function startOutage(line: string) {
  const server = await startEmbedded({ storage: 'memory' })
  onTestFinished(() => server[Symbol.asyncDispose]())
  const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  onTestFinished(() => proxy[Symbol.asyncDispose]())
  const queue = { name: 'q', env: { ETCDCTL_ENDPOINTS: server.endpoint } }
  const tsctl = createTsctl({ env: queue.env })
  await tsctl('put q/0 holder')
  const clock = new AdvancingClock(systemClock)
  const waiter = liveRun([`--endpoints=127.0.0.1:${proxy.port}`, ...line.split(' ')], {}, { clock })
  await waitForQueueLength(2, queue)
  const [, key = ''] = await queueKeys(queue)
  function advance(ms: number): void {
    clock.shift(ms)
    clock.runDueTimers()
  }
  proxy.refuse()
  advance(61_000)
  return { proxy, queue, tsctl, waiter, key, lease: key.slice(2), advance }
}

const lines = ['lock q --ttl=60', 'lock q --ttl=60 --wait=1h', 'elect q proposal']

describe.each(lines)('`%s`', (line) => {
  test('keeps its position if the lease still exists', async () => {
    const { proxy, tsctl, waiter, key } = await startOutage(line)
    await tsctl('put', 'q/later', 'waiter')
    await tsctl('del', 'q/0')
    proxy.resume()
    await waiter.waitForOutput(new RegExp(`^${key}\n`))
    waiter.interrupt()
    expect(await waiter.code).toBe(0)
    expect(waiter.stderr()).not.toContain('lease')
  })

  test('joins the queue again if the lease is gone', async () => {
    const { proxy, queue, tsctl, waiter, key, lease } = await startOutage(line)
    await tsctl('lease', 'revoke', lease)
    proxy.resume()
    await waiter.waitForOutput(/the lease expired during an outage/)
    await waitForQueueLength(2, queue)
    expect(waiter.stdout()).toBe('')
    await tsctl('del', 'q/0')
    await waiter.waitForOutput(/^q\//)
    waiter.interrupt()
    expect(await waiter.code).toBe(0)
    expect(waiter.stdout()).not.toContain(key)
    expect(waiter.stderr()).not.toContain('no server has confirmed')
  })

  test('fails if only its key is gone', async () => {
    const { proxy, tsctl, waiter } = await startOutage(line)
    await tsctl('del', 'q/', '--prefix')
    proxy.resume()
    expect([await waiter.code, waiter.stdout()]).toEqual([1, ''])
  })

  test('does not join the queue again after a signal', async () => {
    const { proxy, tsctl, waiter, lease } = await startOutage(line)
    await tsctl('lease', 'revoke', lease)
    waiter.interrupt()
    proxy.resume()
    expect(await waiter.code).toBe(1)
  })

  test('gives up its turn in a second outage', async () => {
    const { proxy, tsctl, waiter, advance } = await startOutage(line)
    await tsctl('del', 'q/0')
    proxy.resume()
    await waiter.waitForOutput(/^q\//)
    proxy.refuse()
    advance(61_000)
    expect(await waiter.code).toBe(1)
    expect(waiter.stderr()).toMatch(/session expired\n$/)
  })
})

test('--wait ends during the outage', async () => {
  const { waiter, advance } = await startOutage('lock q --wait=1h --command-timeout=1s')
  advance(3_600_000)
  expect(await waiter.code).toBe(1)
  expect(waiter.stderr()).toContain('context deadline exceeded')
})
