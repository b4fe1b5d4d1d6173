// Tests that the cost of undoing revisions, or of comparing with an older revision, depends on what
// has changed and not on the size of the store.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { findChangedKeysByWatch } from '../../../../src/data/keyspace/history/touched-keys.js'
import { compareSources } from '../../../../src/data/keyspace/plans/compare.js'
import { createClusterSource } from '../../../../src/data/keyspace/sources/cluster-source.js'
import { systemClock as clock } from '../../../../src/platform/time/clock.js'
import { PutRequest } from '../../../../src/protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../../src/protocol/etcd/key-value-view.js'
import { requestField } from '../../../../src/server/proposer.js'
import { run } from '../../../support/cli/run.js'
import { open } from '../../../support/clients/connecting.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { countingConnection } from '../counting-connection.js'

test.each([[[]], [['app/']]])(
  'rollback %j --changes reads only the keys that were deleted',
  async (prefixArgs) => {
    await using server = await startEmbedded({ storage: 'memory' })
    const real = await open(server.endpoint)
    const value = Buffer.from('v')
    for (const directory of ['app', 'other']) {
      for (let at = 0; at < 3000; at += 100) {
        const keys = Array.from({ length: 100 }, (_, i) => Buffer.from(`${directory}/${at + i}`))
        await real.kv.txn({ success: keys.map((key) => ({ request_put: { key, value } })) })
      }
    }
    const app = { key: Buffer.from('app/1'), range_end: Buffer.from('app/2') }
    const { deleted, header } = await real.kv.deleteRange(app)
    const { connection, keysRead } = countingConnection(real)
    const args = ['rollback', ...prefixArgs, '--changes', `${header?.revision}`]
    const { stdout } = await run(args, { connection: () => connection })
    expect(stdout.toString()).toBe(`${deleted} written, 0 deleted\n`)
    expect(Number(deleted)).toBe(1111)
    // The keys are read in each of two passes: one to plan and one to execute.
    expect(keysRead()).toBeLessThan(3 * 1111)
    await real.close()
  },
)

test('an undo does not read more because of unrelated writes between its revisions', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const real = await open(server.endpoint)
  const write = async (keys: readonly string[], text: string): Promise<string | undefined> => {
    const value = Buffer.from(text)
    const success = keys.map((key) => ({ request_put: { key: Buffer.from(key), value } }))
    return (await real.kv.txn({ success })).header?.revision
  }
  const keyGroups = Array.from({ length: 50 }, (_, part) =>
    Array.from({ length: 20 }, (_, at) => `app/${1000 + part * 20 + at}`),
  )
  for (const keys of keyGroups) await write(keys, 'old')
  const { proposer } = server.server.service
  const unrelated = PutRequest.encode(
    PutRequest.fromPartial({ key: Buffer.from('other') }),
  ).finish()
  const revisions: unknown[] = []
  for (const keys of keyGroups) {
    revisions.push(await write(keys, 'new'))
    // In total, these are more changes than are watched for a single range of revisions.
    await Promise.all(
      Array.from({ length: 82 }, () => proposer.propose(requestField.put, unrelated)),
    )
  }
  const { connection, keysRead, callCount } = countingConnection(await open(server.endpoint))
  const args = ['rollback', 'app/', '--changes', revisions.join()]
  const { stdout } = await run(args, { connection: () => connection })
  expect(stdout.toString()).toBe('1000 written, 0 deleted\n')
  // Each of the two passes reads every key three times: before the change, after it, and now.
  expect(keysRead()).toBeLessThanOrEqual(6 * 1000)
  expect(callCount()).toBeLessThan(keyGroups.length)
  const { kvs } = await real.kv.range(prefixRange(Buffer.from('app/')))
  expect(kvs.map(({ value }) => `${value}`)).toEqual(Array(1000).fill('old'))
  await real.close()
})

test('a comparison with an older revision reads only the keys that changed', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const real = await open(server.endpoint)
  const value = Buffer.from('v')
  await Promise.all(
    Array.from({ length: 160 }, (_, part) => {
      const keys = Array.from({ length: 128 }, (_, at) => Buffer.from(`rest/${part}/${at}`))
      return real.kv.txn({ success: keys.map((key) => ({ request_put: { key, value } })) })
    }),
  )
  const { connection, keysRead } = countingConnection(real)
  const at = (revision: number) =>
    createClusterSource({ connection, clock, call: {} }, { name: 'c', revision })
  const store = new Map<string, string>()
  const executeWrite = async ([key, text]: readonly [
    string,
    string | undefined,
  ]): Promise<number> => {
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
  // Delete this existing key, so that the model knows the state of every key that the test uses.
  await executeWrite(['rest/7/8', undefined])
  await fc.assert(
    fc.asyncProperty(
      writes,
      writes,
      range,
      fc.boolean(),
      async (first, later, keyRange, isReversed) => {
        let [older, newer] = [0, 0]
        for (const one of first) older = await executeWrite(one)
        const olderState = new Map(store)
        for (const one of later) newer = await executeWrite(one)
        const [beforeState, afterState] = isReversed ? [store, olderState] : [olderState, store]
        const [before, after] = isReversed ? [at(newer), at(older)] : [at(older), at(newer)]
        const actual: unknown[] = []
        for await (const batch of compareSources({ before, after }, keyRange)) {
          actual.push(...batch.map((one) => [`${one.key}`, text(one.before), text(one.after)]))
        }
        const names = ['a', 'rest/', 'rest/7/7x', 'rest/7/8', 'z'].filter(
          (key) => keyRange.key.equals(openEnd) || key.startsWith('rest/'),
        )
        const expected = names
          .map((key) => [key, beforeState.get(key), afterState.get(key)])
          .filter(([, one, other]) => one !== other)
        expect(actual).toEqual(expected)
      },
    ),
    { seed: 7, numRuns: repetitions({ always: 5, all: 25 }) },
  )
  expect(keysRead()).toBeLessThan(1000)
  await real.close()
})

test('does not watch a long history to find the keys of a few old revisions', async () => {
  const past = () => {
    throw new Error('a watch was begun')
  }
  const limits = { newestRevision: 9000, changesMax: 10, bytesMax: 10 }
  const range = { key: openEnd, range_end: openEnd }
  const span = { first: 10, last: 12 }
  expect(await findChangedKeysByWatch(past, { ranges: [range], span, ...limits })).toBeUndefined()
})

const text = (kv: KeyValueView | undefined): string | undefined => kv && String(kv.value)
