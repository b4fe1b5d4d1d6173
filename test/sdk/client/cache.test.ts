// These tests check the client's live cache of a prefix, on the bundled server and on a real etcd.
// It must equal the store after thousands of changes, despite broken connections, compactions and a
// restored cluster.
import { setTimeout as delay } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { type CacheChange, ValueError } from '../../../src/sdk/client/client.js'
import { seededRandom } from '../../support/cutting-proxy.js'
import { onBothServers } from './on-both-servers.js'
import { verifyCache } from './verify-cache.js'

onBothServers((on) => {
  test('the cache equals the store after many changes, disconnects, compactions and a restore', async () => {
    const verification = await verifyCache({
      start: on.start,
      changeCount: 20_000,
      random: seededRandom(1),
    })
    expect(verification).toMatchObject({ restores: 1, wrongKeys: 0, gaps: 0 })
  })

  test('keys that are not UTF-8 are left out and reported, and the cache stays current', async () => {
    const key = (id: number) => Buffer.concat([Buffer.from('binary/'), Buffer.of(id)])
    await on.etcd.put(key(0x80), 'a')
    await on.etcd.put('binary/\ufffd', 'valid')
    const errors: unknown[] = []
    await using cache = await on.etcd.cache('binary/', { onError: (error) => errors.push(error) })
    await on.etcd.put(key(0x81), 'b')
    await on.etcd.put(key(0x81), 'c')
    await on.etcd.delete(key(0x80))
    await on.etcd.put('elsewhere', '')
    await cache.reaches()
    expect([...cache]).toEqual([['binary/\ufffd', 'valid']])
    expect(errors.map((error) => /792f(..) is not valid/.exec(String(error))?.[1])).toEqual([
      '80',
      '81',
    ])
  })

  test('a key that is not UTF-8 is reported once, also if one response has two changes of it', async () => {
    const key = Buffer.concat([Buffer.from('batched/'), Buffer.of(0x81)])
    await on.etcd.put('batched/first', '')
    const errors: unknown[] = []
    await using cache = await on.etcd.cache('batched/', {
      onError: (error) => errors.push(error),
      // These changes precede the watch, so the server sends them together.
      parse: async () => {
        await on.etcd.put(key, 'a')
        await on.etcd.put(key, 'b')
      },
    })
    await cache.reaches()
    expect(errors.map(String)).toEqual([expect.stringContaining('2f81 is not valid UTF-8')])
  })

  test('the changes of a closed cache end', async () => {
    const cache = await on.etcd.cache('closed/')
    const pending = cache.changes().next()
    await cache.close()
    const results = await Promise.all([pending, cache.changes().next()])
    expect(results.map(({ done }) => done)).toEqual([true, true])
  })

  test('the cache returns the client’s own writes as typed values and reports the changes', async () => {
    const app = on.etcd.prefix('typed/')
    await app.putJson('a', 1)
    const errors: unknown[] = []
    await using cache = await app.cache<number>('', {
      schema: numberSchema,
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
    // Unread changes are merged into one, with the current value and the original value.
    expect(seen).toEqual([{ key: 'a', value: undefined, previous: 1 }])
    expect(errors).toMatchObject([{ constructor: ValueError, problems: ['it is not valid JSON'] }])
  })

  test('reaches() covers registrations, locks and calls of services()', async () => {
    const app = on.etcd.prefix('covered/')
    // The parser is slower than a response, so the cache lags behind each write.
    const parse = (value: string) => delay(10, value)
    await using cache = await app.cache<unknown>('', { parse })
    const valueAfter = async (write: Promise<unknown>): Promise<unknown[]> => {
      await write
      await cache.reaches()
      return [...cache.values()]
    }
    const registration = app.register('me', 'starting')
    expect(await valueAfter(registration)).toEqual(['starting'])
    expect(await valueAfter((await registration).set('ready'))).toEqual(['ready'])
    expect(await valueAfter((await registration).release())).toEqual([])
    const { kv } = await app.services()
    const raw = { key: Buffer.from('covered/a'), value: Buffer.from('raw') }
    expect(await valueAfter(kv.put(raw))).toEqual(['raw'])
    expect(await valueAfter(app.elect('boss', 'me'))).toEqual(['raw', 'me'])
  })

  test('reaches() throws when the cache is closed', async () => {
    const cache = await on.etcd.cache('closed/')
    const reaching = expect(cache.reaches(1e9)).rejects.toMatchObject({ code: 'closed' })
    await cache.close()
    await reaching
  })

  test('the cache uses at most twice the size of its keys and values in memory', async () => {
    const value = 'v'.repeat(100)
    const names = Array.from({ length: 20_000 }, (_, at) => `large/${at}`)
    for (let at = 0; at < names.length; at += 100) {
      const txn = on.etcd.txn()
      txn.then((t) => names.slice(at, at + 100).map((name) => t.put(name, value)))
      await txn.commit()
    }
    const before = usedMemoryBytes()
    await using cache = await on.etcd.cache('large/')
    expect(cache.size).toBe(names.length)
    expect(usedMemoryBytes() - before).toBeLessThan(
      2 * names.length * ('large/12345'.length + value.length),
    )
  })
})

setFlagsFromString('--expose-gc')
const collectGarbage: () => void = runInNewContext('gc')

function usedMemoryBytes(): number {
  // Objects that the first collection frees may still hold other memory.
  collectGarbage()
  collectGarbage()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

/** A Standard Schema for numbers, as zod and similar libraries provide. */
const numberSchema = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value: unknown) {
      if (typeof value === 'number') return { value }
      return { issues: [{ message: 'expected a number' }] }
    },
  },
} as const
