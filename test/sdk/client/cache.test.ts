// A live copy of a prefix, on the bundled server and on a real etcd: equal to the store after
// thousands of changes, whatever happens to connections, to history and to the cluster.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { type CacheChange, ValueError } from '../../../src/sdk/client/client.js'
import { seededRandom } from '../../support/cutting-proxy.js'
import { proveCache } from './cache-proof.js'
import { onBothServers } from './on-both-servers.js'

onBothServers((on) => {
  test('it equals the store after many changes, cuts, compactions and a restore', async () => {
    const proof = await proveCache({
      start: on.start,
      changeCount: 20_000,
      random: seededRandom(1),
    })
    expect(proof).toMatchObject({ restores: 1, wrongKeys: 0, gaps: 0 })
  })

  test('a program reads its own writes, typed, and the changes', async () => {
    const app = on.etcd.prefix('typed/')
    await app.putJson('a', 1)
    const errors: unknown[] = []
    await using cache = await app.cache<number>('', {
      schema: numbers,
      onError: (error) => errors.push(error),
    })
    const changes = cache.changes()
    const seen: CacheChange<number>[] = []
    await app.putJson('a', 2)
    await app.put('b', 'no number')
    await on.etcd.put('elsewhere', '')
    await cache.reaches()
    expect([cache.get('a'), cache.size, cache.has('b')]).toEqual([2, 1, false])
    expect(await app.put('a', '3', { ifRevision: cache.revisionOf('a') })).toBe(true)
    await app.delete('a')
    await cache.reaches()
    for await (const one of changes) {
      seen.push(one)
      if (one.value === undefined) break
    }
    // Nobody read them meanwhile: what the key is now, and was then.
    expect(seen).toEqual([{ key: 'a', value: undefined, previous: 1 }])
    expect(errors).toMatchObject([{ constructor: ValueError, problems: ['it is no JSON'] }])
  })

  test('it takes at most twice the memory of its keys and values', async () => {
    const value = 'v'.repeat(100)
    const names = Array.from({ length: 20_000 }, (_, at) => `large/${at}`)
    for (let at = 0; at < names.length; at += 100) {
      const txn = on.etcd.txn()
      txn.then((t) => names.slice(at, at + 100).map((name) => t.put(name, value)))
      await txn.commit()
    }
    const before = used()
    await using cache = await on.etcd.cache('large/')
    expect(cache.size).toBe(names.length)
    expect(used() - before).toBeLessThan(2 * names.length * ('large/12345'.length + value.length))
  })
})

setFlagsFromString('--expose-gc')
const collect: () => void = runInNewContext('gc')

function used(): number {
  // What the first round gives free may hold more.
  collect()
  collect()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

/** What zod and its like give. */
const numbers = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value: unknown) {
      if (typeof value === 'number') return { value }
      return { issues: [{ message: 'expected a number' }] }
    },
  },
} as const
