// Tests the end of `watch --timeout` and `wait --timeout` during an outage, and just after one.
import { describe, expect, onTestFinished, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { AdvancingClock } from '../../../../src/sdk/test-server/clock.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connected } from '../../../support/clients/connecting.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

const limitMs = 600_000

/**
 * Starts a command behind a proxy, and returns once the server has accepted its watch. The later
 * responses of the watch wait for `released`, or for the end of the watch.
 */
async function start(
  server: { endpoint: string },
  line: string,
  { overrides = {}, released = Promise.resolve(), baseClock = systemClock } = {},
) {
  const port = Number(server.endpoint.split(':').at(-1))
  const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port } })
  onTestFinished(() => proxy[Symbol.asyncDispose]())
  let onCreated = (): void => {}
  const created = new Promise<void>((resolve) => {
    onCreated = resolve
  })
  let onInterrupted = (): void => {}
  const interrupted = new Promise<void>((resolve) => {
    onInterrupted = resolve
  })
  async function connectAndObserve(...args: Parameters<typeof connect>) {
    const connection = await connect(...args)
    const { watch } = connection
    async function* observe(...[create, options]: Parameters<typeof watch>) {
      const ended = new Promise((resolve) => options?.signal?.addEventListener('abort', resolve))
      const onInterrupt = (...args): void => {
        options?.onInterrupt?.(...args)
        onInterrupted()
      }
      for await (const response of watch(create, { ...options, onInterrupt })) {
        yield response
        onCreated()
        await Promise.race([released, ended])
      }
    }
    const replaced = Object.getOwnPropertyDescriptors({ watch: observe, ...overrides })
    return Object.defineProperties(connection, replaced)
  }
  const clock = new AdvancingClock(baseClock)
  const timeout = line.includes('--timeout') ? [] : [`--timeout=${limitMs}ms`]
  const limits = [...timeout, `--command-timeout=${limitMs}ms`]
  const args = [`--endpoints=127.0.0.1:${proxy.port}`, ...line.split(' '), ...limits]
  const command = liveRun(args, {}, { clock, connect: connectAndObserve })
  await created
  /** The first call ends --timeout, and the second one --command-timeout. */
  function expire(ms = limitMs): void {
    clock.shift(ms)
    clock.runDueTimers()
  }
  return { proxy, command, expire, interrupted }
}

const startBundled = () => startEmbedded({ storage: 'memory' })

const fromOtherMember = (response) => ({
  ...response,
  header: { ...response.header, member_id: '1' },
})

const quietCodes: [string, number][] = [
  ['watch k', 0],
  ['watch k --initial', 0],
  ['watch k --count=1', 7],
  ['wait k', 7],
]

test.each(quietCodes)('`%s` exits with %i if its server responds', async (line, code) => {
  await using server = await startBundled()
  const { command, expire } = await start(server, line)
  expire()
  expect(await command.code).toBe(code)
})

describe.each(['refuse', 'discardResponses'] as const)('after %s() of the proxy', (fault) => {
  test.each(quietCodes)('`%s` exits with 2, and not with %i', async (line) => {
    await using server = await startBundled()
    const { proxy, command, expire } = await start(server, line)
    proxy[fault]()
    expire()
    expire()
    expect(await command.code).toBe(2)
    expect(command.stderr()).toContain('timed out during an outage')
  })
})

test.each([
  ['watch k', 2],
  ['wait k', 2],
  ['watch idle', 0],
  ['wait idle', 7],
])(
  '`%s` exits with %i if its member is frozen, and another one serves reads',
  async (line, code) => {
    await using server = await startBundled()
    await using direct = await connected(server.endpoint)
    let onChecked = (): void => {}
    const checked = new Promise<void>((resolve) => {
      onChecked = resolve
    })
    const otherMember = {
      kv: { range: async (...args) => fromOtherMember(await direct.kv.range(...args)) },
      async *pastEvents(...args) {
        yield* direct.pastEvents(...args)
        onChecked()
      },
    }
    const { proxy, command, expire } = await start(server, line, { overrides: otherMember })
    proxy.discardResponses()
    await direct.kv.put({ key: Buffer.from('k') })
    expire()
    await Promise.race([checked, command.code])
    if (code === 2) expire()
    expect(await command.code).toBe(code)
  },
)

// The clock stands still, so a grace period ends only if the watch has caught up or has failed.
test.each([
  ['watch k --rev=4', 'no delay', 0, 'PUT\nk\n3\n'],
  ['watch newest --rev=5', 'no delay', 0, 'PUT\nnewest\n1\n'],
  ['watch k --rev=2', 'no delay', 5, ''],
  ['watch k --rev=2', 'a slow read', 5, ''],
  ['watch k --rev=2', 'an outage', 5, ''],
])('a new `%s` after a compaction and %s exits with %i', async (line, delay, ...expected) => {
  await using server = await startBundled()
  await using direct = await connected(server.endpoint)
  const tsctl = createTsctl({ server })
  for (const write of ['put k 1', 'put k 2', 'put k 3', 'put newest 1', 'compaction 4'])
    await tsctl(write)
  let release = (): void => {}
  const released = new Promise<void>((resolve) => {
    release = resolve
  })
  // The timeout has finished its reads before the watch receives its first update.
  const overrides = {
    kv: {
      async range(request, call) {
        try {
          const response = await direct.kv.range(request, call)
          // With the timeout, the watch is then older than a second.
          if (delay === 'a slow read' && Number(request.revision) === 0) expire(1000)
          return delay === 'an outage' ? fromOtherMember(response) : response
        } finally {
          if (Number(request.revision) > 0) setImmediate(release)
        }
      },
    },
    async *pastEvents(...args) {
      try {
        yield* direct.pastEvents(...args)
      } finally {
        setImmediate(release)
      }
    },
  }
  const options = { overrides, released, baseClock: createManualClock() }
  const { command, expire } = await start(server, `${line} --timeout=50ms`, options)
  expire(50)
  expect([await command.code, command.stdout()]).toEqual(expected)
})

test.each([
  ['watch k --rev=2', 0],
  ['watch k --rev=2 --count=1', 7],
])('a new `%s` ignores an event that follows the end of its time', async (line, code) => {
  await using server = await startBundled()
  await using direct = await connected(server.endpoint)
  await direct.kv.put({ key: Buffer.from('other') })
  const overrides = {
    kv: {
      async range(request, call) {
        // The read at the start revision follows the read of the cluster's revision.
        if (Number(request.revision) > 0) await direct.kv.put({ key: Buffer.from('k') })
        return direct.kv.range(request, call)
      },
    },
  }
  const options = { overrides, baseClock: createManualClock() }
  const { command, expire } = await start(server, `${line} --timeout=50ms`, options)
  expire(50)
  expect([await command.code, command.stdout()]).toEqual([code, ''])
})

test.each([
  ['stays', 0],
  ['is lost', 2],
])('a new idle watch whose server %s in the grace period exits with %i', async (fate, code) => {
  await using server = await startBundled()
  await using direct = await connected(server.endpoint)
  const tsctl = createTsctl({ server })
  for (const write of ['put other 1', 'put other 2', 'compaction 3']) await tsctl(write)
  let hasGraceEnded = false
  async function endGrace(): Promise<void> {
    if (fate === 'is lost') {
      proxy.refuse()
      await interrupted
    }
    hasGraceEnded = true
    expire(300)
  }
  const overrides = {
    kv: {
      async range(request, call) {
        const response = await direct.kv.range(request, call)
        if (hasGraceEnded) setImmediate(expire)
        else if (Number(request.revision) > 0) setImmediate(endGrace)
        return response
      },
    },
  }
  const options = { overrides, baseClock: createManualClock() }
  const line = 'watch idle --rev=3 --timeout=50ms'
  const { proxy, command, expire, interrupted } = await start(server, line, options)
  expire(50)
  expect(await command.code).toBe(code)
})

test('the wait for the report of a compaction does not count against --command-timeout', async () => {
  await using server = await startBundled()
  await using direct = await connected(server.endpoint)
  const tsctl = createTsctl({ server })
  const overrides = {
    kv: { range: async (...args) => fromOtherMember(await direct.kv.range(...args)) },
    async *pastEvents(...args) {
      try {
        yield* direct.pastEvents(...args)
      } finally {
        expire(limitMs - 100)
        setImmediate(() => expire(1000))
      }
    },
  }
  const options = { overrides, baseClock: createManualClock() }
  const { command, expire } = await start(server, 'watch idle', options)
  for (const write of ['put other 1', 'put other 2', 'compaction 3']) await tsctl(write)
  expire()
  expect(await command.code).toBe(0)
})

const afterOutage: [string, number, string][] = [
  ['watch k', 0, 'PUT\nk\n1\nDELETE\nk\n\n'],
  ['watch k --only=delete', 0, 'DELETE\nk\n\n'],
  ['watch k --count=3', 7, 'PUT\nk\n1\nDELETE\nk\n\n'],
  ['watch idle', 0, ''],
  ['wait k', 0, ''],
  ['wait idle', 7, ''],
]

async function runAfterOutage(server: { endpoint: string }, line: string) {
  const tsctl = createTsctl({ server })
  const { proxy, command, expire } = await start(server, line)
  proxy.refuse()
  for (const write of ['put k 1', 'del k', 'put other 1']) await tsctl(write)
  expire()
  proxy.resume()
  return [await command.code, command.stdout()]
}

test.each(afterOutage)('`%s` handles what it has missed', async (line, ...expected) => {
  await using server = await startBundled()
  expect(await runAfterOutage(server, line)).toEqual(expected)
})

describeWithEtcd('etcd', () => {
  test.each(afterOutage.slice(2, 4))('`%s` handles what it has missed', async (line, ...result) => {
    await using etcd = await startRealEtcd()
    expect(await runAfterOutage(etcd, line)).toEqual(result)
  })
})

test('a watch is not kept waiting by a compaction that follows an outage', async () => {
  await using server = await startBundled()
  const tsctl = createTsctl({ server })
  const { proxy, command, expire } = await start(server, 'watch k')
  expire(limitMs / 2)
  proxy.refuse()
  proxy.resume()
  await tsctl('put k 1')
  await command.waitForOutput(/PUT/)
  for (const write of ['put other 1', 'put other 2', 'put other 3', 'compaction 5'])
    await tsctl(write)
  expire(limitMs / 2)
  expect(await command.code).toBe(0)
})

test('`watch --initial` lists a change that was compacted during the outage', async () => {
  await using server = await startBundled()
  const tsctl = createTsctl({ server })
  const { proxy, command, expire } = await start(server, 'watch k --initial')
  proxy.refuse()
  for (const write of ['put k 1', 'put other 1', 'put other 2', 'compaction 4']) await tsctl(write)
  expire()
  proxy.resume()
  expect([await command.code, command.stdout()]).toEqual([0, 'PUT\nk\n1\n'])
})
