// To take back some revisions, and to compare with the past, costs what was changed since, whatever
// else is in the store.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { openEnd, prefixRange } from '../../../src/connection/key-range.js'
import { createClusterSource } from '../../../src/data/keyspace/cluster-source.js'
import { compareSources } from '../../../src/data/keyspace/compare.js'
import { findTouchedKeys } from '../../../src/data/keyspace/touched-keys.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import type { KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'
import { run } from '../../cli/framework/run.js'
import { startEmbedded } from '../../support/embedded.js'
import { counting } from './counting.js'
import { open } from './stores.js'

test.each([[[]], [['app/']]])(
  'rollback %j --changes reads the keys that were deleted',
  async (level) => {
    await using server = await startEmbedded({ storage: 'memory' })
    const real = await open(server.endpoint)
    const value = Buffer.from('v')
    for (const below of ['app', 'other']) {
      for (let at = 0; at < 3000; at += 100) {
        const keys = Array.from({ length: 100 }, (_, i) => Buffer.from(`${below}/${at + i}`))
        await real.kv.txn({ success: keys.map((key) => ({ request_put: { key, value } })) })
      }
    }
    const app = { key: Buffer.from('app/1'), range_end: Buffer.from('app/2') }
    const { deleted, header } = await real.kv.deleteRange(app)
    const { connection, keysRead } = counting(real)
    const words = ['rollback', ...level, '--changes', `${header?.revision}`]
    const { stdout } = await run(words, { connection: () => connection })
    expect(stdout.toString()).toBe(`${deleted} written, 0 deleted\n`)
    expect(Number(deleted)).toBe(1111)
    // It is read for each of the passes: what would be done, and doing it.
    expect(keysRead()).toBeLessThan(3 * 1111)
    await real.close()
  },
)

test('an undo reads no more for the writes of others between its revisions', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const real = await open(server.endpoint)
  const write = async (keys: readonly string[], text: string): Promise<string | undefined> => {
    const value = Buffer.from(text)
    const success = keys.map((key) => ({ request_put: { key: Buffer.from(key), value } }))
    return (await real.kv.txn({ success })).header?.revision
  }
  const parts = Array.from({ length: 50 }, (_, part) =>
    Array.from({ length: 20 }, (_, at) => `app/${1000 + part * 20 + at}`),
  )
  for (const keys of parts) await write(keys, 'old')
  const revisions: unknown[] = []
  for (const keys of parts) {
    revisions.push(await write(keys, 'new'))
    // More in all than are watched for one span.
    await Promise.all(Array.from({ length: 100 }, () => write(['other'], '')))
  }
  const { connection, keysRead, callCount } = counting(await open(server.endpoint))
  const words = ['rollback', 'app/', '--changes', revisions.join()]
  const { stdout } = await run(words, { connection: () => connection })
  expect(stdout.toString()).toBe('1000 written, 0 deleted\n')
  // Before, after and now, for each of the two passes.
  expect(keysRead()).toBeLessThanOrEqual(6 * 1000)
  expect(callCount()).toBeLessThan(parts.length)
  const { kvs } = await real.kv.range(prefixRange(Buffer.from('app/')))
  expect(kvs.map(({ value }) => `${value}`)).toEqual(Array(1000).fill('old'))
  await real.close()
})

test('what differs from the past is found among the keys that were touched', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const real = await open(server.endpoint)
  const value = Buffer.from('v')
  await Promise.all(
    Array.from({ length: 160 }, (_, part) => {
      const keys = Array.from({ length: 128 }, (_, at) => Buffer.from(`rest/${part}/${at}`))
      return real.kv.txn({ success: keys.map((key) => ({ request_put: { key, value } })) })
    }),
  )
  const { connection, keysRead } = counting(real)
  const at = (revision: number) =>
    createClusterSource({ connection, clock, call: {} }, { name: 'c', revision })
  const store = new Map<string, string>()
  const carryOut = async ([key, text]: readonly [string, string | undefined]): Promise<number> => {
    const [name, written] = [Buffer.from(key), Buffer.from(text ?? '')]
    if (text === undefined) store.delete(key)
    else store.set(key, text)
    const { kv } = real
    const { header } = await (text === undefined
      ? kv.deleteRange({ key: name })
      : kv.put({ key: name, value: written }))
    return Number(header?.revision)
  }
  const name = fc.constantFrom('a', 'rest/', 'rest/7/7x', 'rest/7/8', 'z')
  const write = fc.tuple(name, fc.option(fc.constantFrom('1', '2'), { nil: undefined }))
  const writes = fc.array(write, { minLength: 1, maxLength: 8 })
  const range = fc.constantFrom(
    { key: openEnd, range_end: openEnd },
    prefixRange(Buffer.from('rest/')),
  )
  // So that the model knows all of these keys.
  await carryOut(['rest/7/8', undefined])
  await fc.assert(
    fc.asyncProperty(writes, writes, range, fc.boolean(), async (first, later, asked, isBack) => {
      let [older, newer] = [0, 0]
      for (const one of first) older = await carryOut(one)
      const then = new Map(store)
      for (const one of later) newer = await carryOut(one)
      const [was, is] = isBack ? [store, then] : [then, store]
      const [before, after] = isBack ? [at(newer), at(older)] : [at(older), at(newer)]
      const found: unknown[] = []
      for await (const some of compareSources({ before, after }, asked)) {
        found.push(...some.map((one) => [`${one.key}`, text(one.before), text(one.after)]))
      }
      const names = ['a', 'rest/', 'rest/7/7x', 'rest/7/8', 'z'].filter(
        (key) => asked.key.equals(openEnd) || key.startsWith('rest/'),
      )
      const expected = names
        .map((key) => [key, was.get(key), is.get(key)])
        .filter(([, one, other]) => one !== other)
      expect(found).toEqual(expected)
    }),
    { seed: 7, numRuns: 25 },
  )
  expect(keysRead()).toBeLessThan(1000)
  await real.close()
})

test('no server reads a long history for a few revisions of long ago', async () => {
  const past = () => {
    throw new Error('a watch was begun')
  }
  const limits = { newest: 9000, changesMax: 10, bytesMax: 10 }
  const range = { key: openEnd, range_end: openEnd }
  const span = { first: 10, last: 12 }
  expect(await findTouchedKeys(past, { ranges: [range], span, ...limits })).toBeUndefined()
})

const text = (pair: KeyValueView | undefined): string | undefined => pair && String(pair.value)
