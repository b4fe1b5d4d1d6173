// These tests check that the concurrent conditional writes of one client take turns, so that their
// number of RPCs is linear, and that a call which waits keeps its timeout and its signal.
import { expect, onTestFinished, test, vi } from 'vitest'
import { systemClock } from '../../../src/platform/time/clock.js'
import { Etcd, TimeoutError } from '../../../src/sdk/client/client.js'
import { type CallDeadline, KeyQueue } from '../../../src/sdk/client/key-queue.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { startEmbedded } from '../../support/servers/embedded.js'

const increment = (count = '0'): string => String(Number(count) + 1)

const callCount = repetitions({ always: 40, all: 200 })

test.each<[string, number, number, (etcd: Etcd) => Promise<unknown>]>([
  ['update()', repetitions({ always: 40, all: 1000 }), 2, (etcd) => etcd.update('k', increment)],
  ['put() with retry', callCount, 2, (etcd) => etcd.put('k', 'v', { retry: true })],
  [
    'transact()',
    callCount,
    4,
    (etcd) => etcd.transact(async (t) => t.put('k', increment(await t.get('k')))),
  ],
])('%s: %i concurrent calls take at most %i RPCs each', async (_name, count, rpcs, write) => {
  await using server = await startEmbedded({ storage: 'memory' })
  let rpcCount = 0
  await using etcd = new Etcd({
    endpoints: server.endpoint,
    timeout: '60s',
    onCall: () => rpcCount++,
  })
  await Promise.all(Array.from({ length: count }, () => write(etcd)))
  expect(rpcCount).toBeLessThanOrEqual(rpcs * count)
  expect((await etcd.entry('k'))?.version).toBe(count)
})

test('calls that time out, are aborted or throw do not disturb the order of the others', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
  let finishFirst = (_value: string): void => {}
  const firstValue = new Promise<string>((resolve) => (finishFirst = resolve))
  const controller = new AbortController()
  const first = etcd.update('k', () => firstValue)
  const late = etcd.update('k', increment, { timeout: 1 }).catch((error) => error)
  const aborted = etcd.update('k', increment, { signal: controller.signal }).catch((error) => error)
  const throwing = etcd.update('k', () => Promise.reject('thrown')).catch((error) => error)
  const last = etcd.update('k', increment)
  expect(await late).toMatchObject({
    constructor: TimeoutError,
    message: expect.stringContaining('earlier writes of this client'),
  })
  controller.abort('aborted')
  expect(await aborted).toBe('aborted')
  finishFirst('10')
  expect(await Promise.all([first, throwing, last])).toEqual(['10', 'thrown', '11'])
})

test('a call that never returns blocks its key only until its deadline', async () => {
  const queue = new KeyQueue()
  const key = Buffer.from('k')
  const within = (deadlineMs: number): CallDeadline => ({ deadlineMs, extendFrom() {} })
  void queue.run(key, within(1), () => new Promise(() => {}))
  expect(await queue.run(key, within(60_000), async () => 'next')).toBe('next')
})

test('the default timeout starts again when an earlier call succeeds; a call’s own does not', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using etcd = new Etcd({ endpoints: server.endpoint, timeout: '10m' })
  const realNow = systemClock.now
  let skippedMs = 0
  const now = vi.spyOn(systemClock, 'now').mockImplementation(() => realNow() + skippedMs)
  onTestFinished(() => now.mockRestore())
  const takeSixMinutes = (count?: string): string => {
    skippedMs += 6 * 60_000
    return increment(count)
  }
  const results = await Promise.allSettled([
    etcd.update('k', takeSixMinutes),
    etcd.update('k', takeSixMinutes),
    etcd.update('k', increment, { timeout: '10m' }),
    etcd.update('k', increment),
  ])
  expect(results).toMatchObject([
    { value: '1' },
    { value: '2' },
    { reason: { code: 'timeout' } },
    { value: '3' },
  ])
})

test('a function of update() can write its own key', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using etcd = new Etcd({ endpoints: server.endpoint, timeout: '20s' })
  const result = await etcd.update('k', async (count) => {
    if ((await etcd.get('k')) === undefined) await etcd.put('k', '10', { retry: true })
    return increment(count)
  })
  expect(result).toBe('11')
})

test('a repeated function of transact() can write the key of its conflict', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using etcd = new Etcd({ endpoints: server.endpoint, timeout: '20s' })
  await etcd.transact(async (t) => {
    const count = await t.get('k')
    if (count !== '2') await etcd.update('k', increment)
    t.put('k', increment(count))
  })
  expect(await etcd.get('k')).toBe('3')
})
