// These tests check the client's live cache of a prefix. It must equal the store after many
// changes, despite broken connections, compactions and a restored cluster.
import { setTimeout as delay } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { type CacheChange, ValueError } from '../../../src/sdk/client/client.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { onBundledServerFirst } from './on-both-servers.js'
import { verifyCache } from './verify-cache.js'

onBundledServerFirst((on) => {
  test('the cache equals the store after many changes, disconnects, compactions and a restore', async () => {
    const { seed, ...size } = repetitions({
      always: { seed: 2, changeCount: 1000, perTransaction: 10 },
      all: { seed: 1, changeCount: 20_000, perTransaction: 100 },
    })
    const verification = await verifyCache({ start: on.start, random: seededRandom(seed), ...size })
    expect(verification).toMatchObject({ restores: 1, wrongKeys: 0, gaps: 0 })
    expect(verification.cuts).toBeGreaterThan(0)
    expect(verification.compactions).toBeGreaterThan(0)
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
})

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
