// These tests step the wall clock of the test process under a client. The leases last ten minutes,
// and each step is an hour, so a lease is unconfirmed after it.
import { expect, onTestFinished, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { useSteppedClock } from '../../support/clocks/stepped-clock.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { eventually } from '../../support/servers/cluster.js'
import { startBundled } from './on-both-servers.js'

ignoreStalls()
const step = useSteppedClock()

const hourMs = 3_600_000
const ttl = '10m'
const server = suiteResource(() => startBundled())
const etcd = suiteResource(() => new Etcd({ endpoints: server.endpoint, timeout: '60s' }))

async function connectThroughProxy(...otherEndpoints: string[]) {
  const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  const endpoints = [`127.0.0.1:${proxy.port}`, ...otherEndpoints]
  const client = new Etcd({ endpoints, timeout: '60s' })
  onTestFinished(async () => {
    proxy.cut()
    await client.close()
    await proxy[Symbol.asyncDispose]()
  })
  return { proxy, client }
}

type Settings = { signal: AbortSignal }

const calls: Record<string, (settings: Settings) => Promise<unknown>> = {
  put: (settings) => etcd.put('key', 'value', settings),
  getAll: (settings) => etcd.getAll('key', settings),
  update: (settings) => etcd.update('key', () => 'value', settings),
  txn: (settings) => etcd.txn().commit(settings),
  transact: (settings) => etcd.transact((t) => t.put('key', 'value'), settings),
  lock: async (settings) => (await etcd.lock('inner', settings)).release(),
  tryLock: async (settings) => (await etcd.tryLock('inner', settings))?.release(),
  lease: async (settings) => (await etcd.lease(ttl, settings)).revoke(),
  register: async (settings) => (await etcd.register('worker', '', settings)).release(),
  async watch(settings) {
    const changes = etcd.watch('key', settings)
    await changes.ready()
    await changes.return?.()
  },
  async observe(settings) {
    for await (const _leader of etcd.observe('outer', settings)) break
  },
  async cache(settings) {
    await using cache = await etcd.cache('key', settings)
    step(hourMs)
    const changes = cache.changes(settings)
    await Promise.all([cache.reaches(cache.revision + 1, settings), etcd.put('key', 'next')])
    await changes.next()
  },
  services: async (settings) => (await etcd.services()).kv.range({ key: Buffer.of(1) }, settings),
}

test.each(Object.entries(calls))('%s with `lost` keeps a healthy lock', async (_name, call) => {
  await using lock = await etcd.lock('outer', { ttl })
  step(hourMs)
  await call({ signal: lock.lost })
  await etcd.get('key', { signal: lock.lost })
  expect(lock.lost.aborted).toBe(false)
})

test('a running watch and a call that fails keep a healthy lease', async () => {
  await using lease = await etcd.lease(ttl)
  const settings = { signal: lease.lost }
  const changes = etcd.watch('running', settings)
  await changes.ready()
  const failure = new Error('failed')
  const fail = () => {
    step(hourMs)
    throw failure
  }
  await expect(etcd.transact(fail, settings)).rejects.toBe(failure)
  await etcd.put('running', 'value', settings)
  expect((await changes.next()).value?.key).toBe('running')
  await changes.return?.()
})

test('no request is sent under a lease that etcd does not confirm', async () => {
  const { proxy, client } = await connectThroughProxy()
  const { lost: signal } = await client.lease(ttl)
  const errorOf = (call: Promise<unknown>) => call.catch((error) => error)
  const running = etcd.transact(
    (t) => {
      proxy.stall()
      step(hourMs)
      t.put('unconfirmed/running', '')
    },
    { signal },
  )
  const runningError = errorOf(running)
  await etcd.get('key')
  const errors = [runningError, errorOf(etcd.put('unconfirmed/new', '', { signal }))]
  for (const error of await Promise.all(errors)) expect(error).toBe(signal.reason)
  expect(signal.reason.message).toContain('the machine slept')
  expect(await etcd.count('unconfirmed/')).toBe(0)
})

test('another endpoint confirms a lease if the one that renews it is silent', async () => {
  const target = { host: '127.0.0.1', port: server.port }
  await using other = await startCuttingProxy({ target })
  other.refuse()
  const { proxy, client } = await connectThroughProxy(`127.0.0.1:${other.port}`)
  const { lost: signal } = await client.lease(ttl)
  step(hourMs)
  await etcd.get('key', { signal })
  other.resume()
  proxy.stall()
  step(hourMs)
  await etcd.get('key', { signal })
  expect(signal.aborted).toBe(false)
})

test('a program that reads `lost` before the confirmation gives up the lease', async () => {
  await using lease = await etcd.lease(ttl)
  step(hourMs)
  expect(lease.lost.aborted).toBe(true)
})

test('the age of a cache includes a jump until etcd has confirmed the cache', async () => {
  await using cache = await etcd.cache('aged')
  await cache.reaches()
  step(hourMs)
  expect(cache.ageMs).toBeGreaterThan(hourMs - 1000)
  await eventually('the confirmation', async () => cache.ageMs < hourMs / 2 || undefined)
})
