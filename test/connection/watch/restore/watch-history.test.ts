// Tests that a watch detects a changed history after a reconnect. Two servers with the same cluster
// ID and Raft term stand for the cluster before and after a restore.
import { EventEmitter, once } from 'node:events'
import { expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { isHistoryChanged } from '../../../../src/connection/errors.js'
import { WatchHistory } from '../../../../src/connection/watch/restore/watch-history.js'
import {
  RangeResponse,
  ResponseHeader,
  WatchResponse,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { connected } from '../../../support/clients/connecting.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const watched = prefixRange(Buffer.from('w'))

/** Applies a history, in which `wa=1` is a put and `-wa` a deletion. */
async function apply({ kv }: Connection, history: string): Promise<void> {
  for (const step of history.split(' ')) {
    const [key = '', value = ''] = step.split('=')
    if (key.startsWith('-')) await kv.deleteRange({ key: Buffer.from(key.slice(1)) })
    else await kv.put({ key: Buffer.from(key), value: Buffer.from(value) })
  }
}

/** Returns whether a watch that has followed one history is canceled when it finds another. */
async function detectsChange(before: string, after: string, { samplesStart = false } = {}) {
  await using first = await startEmbedded({ storage: 'memory' })
  await using second = await startEmbedded({ storage: 'memory' })
  const target = { host: '127.0.0.1', port: first.port }
  await using proxy = await startCuttingProxy({ target })
  await using toFirst = await connected(first.endpoint)
  await using toSecond = await connected(second.endpoint)
  await using connection = await connected(`127.0.0.1:${proxy.port}`)
  // The steps before a `|` are the baseline of the watch, and those after it are its events.
  const [unwatched = '', steps = ''] = before.split(' | ')
  await apply(toFirst, unwatched)
  const { kvs, header } = await toFirst.kv.range(watched)
  const revision = BigInt(header?.revision ?? 0)
  const listing = { keyCount: kvs.length, newestKey: kvs.at(-1) }
  const resumed = new AbortController()
  const received = new EventEmitter()
  const options = {
    baseline: { revision, ...(!samplesStart && listing) },
    samplesStart,
    signal: resumed.signal,
    onResume: () => resumed.abort(),
    onResponse: () => received.emit('response'),
  }
  const create = { ...watched, start_revision: String(revision + 1n) }
  const responses = connection.watch(create, options)[Symbol.asyncIterator]()
  await responses.next()
  for (const step of steps.split(' ').filter(Boolean)) {
    await apply(toFirst, step)
    if (/^-?w/.test(step)) await responses.next()
  }
  const end = responses.next()
  // The response with the sample is not delivered.
  if (samplesStart) await once(received, 'response')
  await apply(toSecond, after)
  target.port = second.port
  proxy.cut()
  const { done, value } = await end
  return !done && isHistoryChanged(value)
}

test.each([
  ['a lower revision', 'x=1 x=2 x=3', 'x=1'],
  ['another key at the last event', 'x=1 | wa=1', 'x=1 wb=1 x=2'],
  ['another value at the last event', 'x=1 | wa=1', 'x=1 wa=2 x=2'],
  ['another value than the empty one', 'x=1 | wa=', 'x=1 wa=2 x=2'],
  ['a deletion that did not happen', 'wa=1 | -wa', 'wa=1 x=1 x=2'],
  ['a deletion at another revision', 'wa=1 | x=1 -wa', 'wa=1 -wa x=1 x=2'],
  ['another put before the same deletion', 'wa=1 | wb=1 -wa', 'wa=1 wb=2 -wa x=1'],
  ['a key of the baseline that has another value', 'wa=1', 'wa=2 x=1'],
  ['a key that was deleted before the baseline', 'wa=1 wb=1 -wa', 'wa=1 wb=1 x=1'],
  ['a key that was changed after the newest of the baseline', 'wa=1 wb=1 x=1', 'wa=1 wb=1 wa=2'],
])('%s is a changed history', async (_what, before, after) => {
  expect(await detectsChange(before, after)).toBe(true)
})

test.each([
  ['no events', 'wa=1 x=1', 'wa=1 x=1 wa=2'],
  ['a put', 'wa=1 | wb=1', 'wa=1 wb=1 -wb'],
  ['a deletion', 'wa=1 | -wa', 'wa=1 -wa wa=2'],
])('the same history resumes after %s', async (_what, before, after) => {
  expect(await detectsChange(before, after)).toBe(false)
})

test.each([
  ['wa=2 x=1', true],
  ['wa=1 x=1', false],
])('without a listing, the sample wa=1 shows that %s is changed: %s', async (after, expected) => {
  expect(await detectsChange('wa=1', after, { samplesStart: true })).toBe(expected)
})

test.each([
  [{ cluster_id: '8' }, true],
  [{ raft_term: '2' }, true],
  [{ revision: '49' }, true],
  [{ raft_term: '4', revision: '51' }, false],
])('a header with %j contradicts the history: %s', (change, expected) => {
  const header = ResponseHeader.fromPartial({ cluster_id: '7', raft_term: '3', revision: '50' })
  const history = new WatchHistory(watched, {})
  history.record(WatchResponse.fromPartial({ header }))
  expect(history.contradicts({ ...header, ...change })).toBe(expected)
})

test.each([
  ['5', false],
  ['7', true],
])('one read checks a single key, here of revision %s', async (mod_revision, expected) => {
  const key = Buffer.from('k')
  const header = ResponseHeader.fromPartial({ cluster_id: '7', revision: '50' })
  const history = new WatchHistory({ key, start_revision: '2' }, {})
  history.record(
    WatchResponse.fromPartial({ header, events: [{ kv: { key, mod_revision: '5' } }] }),
  )
  let readCount = 0
  async function range(): Promise<RangeResponse> {
    readCount++
    return RangeResponse.fromPartial({ header, kvs: [{ key, mod_revision }] })
  }
  const hasChanged = await history.hasChanged(50n, header, {
    connection: { abilities: {}, kv: { range } },
    call: {},
  })
  expect([hasChanged, readCount]).toEqual([expected, 1])
})
