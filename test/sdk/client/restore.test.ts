// These tests check what a cache and a lock report while the client is disconnected, and after the
// cluster has gone back to an earlier state. A second server with the same ID has that state.
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { Etcd, TimeoutError } from '../../../src/sdk/client/client.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'

async function startClusters() {
  const before = await startEmbedded({ storage: 'memory' })
  const after = await startEmbedded({ storage: 'memory' })
  const target = { host: '127.0.0.1', port: before.port }
  const proxy = await startCuttingProxy({ target })
  const etcd = new Etcd({ endpoints: `127.0.0.1:${proxy.port}`, timeout: '60s' })
  const restored = new Etcd({ endpoints: after.endpoint, timeout: '60s' })
  return {
    etcd,
    restored,
    proxy,
    restore(): void {
      target.port = after.port
      proxy.cut()
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const part of [etcd, restored, proxy, before, after]) await part[Symbol.asyncDispose]()
    },
  }
}

test('reaches() waits for a write at a lower revision than the cache had', async () => {
  await using clusters = await startClusters()
  const { etcd } = clusters
  for (const value of 'abcde') await etcd.put('k', value)
  await using cache = await etcd.cache('k')
  clusters.restore()
  await etcd.put('k', 'restored', { retry: true })
  await cache.reaches()
  expect([cache.get('k'), cache.revision]).toEqual(['restored', 2])
})

test('a cache reports a key that has another value at the same revision', async () => {
  await using clusters = await startClusters()
  await clusters.etcd.put('k', 'before')
  await clusters.restored.put('k', 'after')
  await using cache = await clusters.etcd.cache('k')
  const changes = cache.changes()
  clusters.restore()
  expect((await changes.next()).value).toEqual({ key: 'k', value: 'after', previous: 'before' })
})

test('a cache shows that it is cut off, and that it has caught up', async () => {
  await using clusters = await startClusters()
  await using cache = await clusters.etcd.cache('k')
  expect(cache.isConnected).toBe(true)
  clusters.proxy.refuse()
  await eventually('the disconnect', async () => !cache.isConnected || undefined)
  await expect(cache.reaches(1, { timeout: 200 })).rejects.toThrow(TimeoutError)
  const cutOffAt = performance.now() - cache.ageMs
  expect(cache.ageMs).toBeGreaterThanOrEqual(200)
  clusters.proxy.resume()
  await cache.reaches()
  expect(cache.isConnected).toBe(true)
  expect(performance.now() - cache.ageMs).toBeGreaterThan(cutOffAt + 100)
})

test('a lock is lost if the restored cluster has its lease but not its key', async () => {
  await using clusters = await startClusters()
  const lock = await clusters.etcd.lock('nightly', { ttl: '10m' })
  const { lease } = await clusters.restored.services()
  await lease.leaseGrant({ ID: String(BigInt(`0x${lock.key.split('/')[1]}`)), TTL: '600' })
  clusters.restore()
  await once(lock.lost, 'abort')
  expect(lock.lost.reason).toMatchObject({ code: 'keyNotFound' })
})
