// Tests the Watch service over a socket, response by response: many watchers on one stream, history
// before new events, no lost events when connections break, and the corner cases that clients rely
// on.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  type DeepPartial,
  PutRequest,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import type { Channel, ClientStream } from '../../../src/protocol/grpc/client/channel.js'
import { bytes } from '../../support/bytes.js'
import { connected } from '../../support/clients/connecting.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { openPlainChannel } from '../../support/network/open-plain-channel.js'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const server = suiteServer({ config: { watchProgressNotifyIntervalMs: 100 } })
const client = suiteResource(() => connected(server.endpoint))
let channel: Channel

beforeAll(() => {
  channel = openPlainChannel(server.port)
})
afterAll(() => channel?.close())

async function put(key: string, value = 'v'): Promise<number> {
  const { header } = await client.kv.put({ key: bytes(key), value: bytes(value) })
  return Number(header?.revision)
}

/** One Watch stream, driven with raw protocol messages. */
class RawWatchStream {
  readonly #stream: ClientStream = channel.stream('/etcdserverpb.Watch/Watch')
  readonly #responses = this.#stream[Symbol.asyncIterator]()

  send(request: DeepPartial<WatchRequest>): Promise<void> {
    return this.#stream.write(WatchRequest.encode(WatchRequest.fromPartial(request)).finish())
  }
  async create(request: DeepPartial<WatchCreateRequest>): Promise<WatchResponse> {
    await this.send({ create_request: request })
    return this.next()
  }
  async next(): Promise<WatchResponse> {
    const { value, done } = await this.#responses.next()
    if (done) throw new Error('the stream has ended')
    return WatchResponse.decode(value)
  }
  end(): void {
    this.#stream.end()
  }
  [Symbol.dispose](): void {
    this.#stream.cancel()
  }
}

const events = ({ events: all }: WatchResponse) =>
  all.map(({ type, kv }) => `${type === 0 ? 'put' : 'delete'} ${kv?.key}=${kv?.value}`)

describe('a watch stream', () => {
  test('assigns watch IDs from 0 and accepts IDs chosen by the client', async () => {
    using stream = new RawWatchStream()
    const key = bytes('numbered')
    expect(await stream.create({ key })).toMatchObject({ watch_id: '0', created: true })
    expect(await stream.create({ key, watch_id: '-7' })).toMatchObject({ watch_id: '-7' })
    expect(await stream.create({ key })).toMatchObject({ watch_id: '1' })
    expect(await stream.create({ key, watch_id: '1' })).toMatchObject({
      watch_id: '-1',
      created: true,
      canceled: true,
      cancel_reason: 'mvcc: duplicate watch ID provided on the WatchStream',
    })
  })

  test('keeps apart IDs that differ only beyond the precision of a number', async () => {
    using stream = new RawWatchStream()
    const key = bytes('large-ids')
    const ids = [2n ** 53n - 1n, 2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n].map(String)
    for (const watch_id of ids) {
      expect(await stream.create({ key, watch_id })).toMatchObject({ watch_id, canceled: false })
    }
    for (const watch_id of ids) {
      await stream.send({ cancel_request: { watch_id } })
      expect(await stream.next()).toMatchObject({ watch_id, canceled: true })
    }
  })

  test.each([
    [{ key: bytes('b'), range_end: bytes('a') }, 'mvcc: watcher range is empty'],
    [
      { key: bytes('b'), start_revision: '-1' },
      'etcdserver: mvcc: required revision has been compacted',
    ],
  ])('rejects %j and stays open', async (create, cancel_reason) => {
    using stream = new RawWatchStream()
    const rejection = { watch_id: '-1', created: true, canceled: true, cancel_reason }
    expect(await stream.create(create)).toMatchObject(rejection)
    expect(await stream.create({ key: bytes('b') })).toMatchObject({ watch_id: '0' })
  })

  test('sends history first, then one response per new revision', async () => {
    const first = await put('told', '1')
    await put('told', '2')
    using stream = new RawWatchStream()
    await stream.create({ key: bytes('told'), start_revision: String(first), prev_kv: true })
    const history = await stream.next()
    expect(events(history)).toEqual(['put told=1', 'put told=2'])
    expect(history.events.map(({ prev_kv }) => prev_kv?.value.toString())).toEqual([undefined, '1'])
    await put('told', '3')
    await client.kv.deleteRange({ key: bytes('told') })
    const third = await stream.next()
    expect(events(third)).toEqual(['put told=3'])
    const last = await stream.next()
    expect(last.events[0]).toMatchObject({
      type: 1,
      kv: { create_revision: '0', version: '0', mod_revision: last.header?.revision },
      prev_kv: { value: bytes('3') },
    })
  })

  test('keeps the events of a transaction together and applies filters', async () => {
    using stream = new RawWatchStream()
    const range = { key: bytes('tx'), range_end: bytes('ty') }
    await stream.create({ ...range, watch_id: '5' })
    await stream.create({ ...range, watch_id: '6', filters: [0] })
    await put('tx0')
    const change = { request_put: { key: bytes('tx1'), value: bytes('v') } }
    await client.kv.txn({ success: [change, { request_delete_range: { key: bytes('tx0') } }] })
    const responses = [await stream.next(), await stream.next(), await stream.next()]
    const of = (id: string) => responses.filter(({ watch_id }) => watch_id === id).map(events)
    expect(of('5')).toEqual([['put tx0=v'], ['put tx1=v', 'delete tx0=']])
    expect(of('6')).toEqual([['delete tx0=']])
  })

  test('cancels without a reason, ignores unknown watch IDs, and continues after a half-close', async () => {
    using stream = new RawWatchStream()
    await stream.create({ key: bytes('c1') })
    await stream.create({ key: bytes('c2') })
    await stream.send({ cancel_request: { watch_id: '99' } })
    await stream.send({ cancel_request: { watch_id: '0' } })
    expect(await stream.next()).toMatchObject({ watch_id: '0', canceled: true, cancel_reason: '' })
    await put('c1')
    stream.end()
    await put('c2', 'still')
    expect(events(await stream.next())).toEqual(['put c2=still'])
  })

  test('waits for a future start revision', async () => {
    const now = await put('future', 'before')
    using stream = new RawWatchStream()
    await stream.create({ key: bytes('future'), start_revision: String(now + 2) })
    await put('future', 'too early')
    await put('future', 'in time')
    expect(events(await stream.next())).toEqual(['put future=in time'])
  })

  test('responds to a progress request with the store revision', async () => {
    using stream = new RawWatchStream()
    await stream.create({ key: bytes('quiet') })
    const revision = await put('another')
    await stream.send({ progress_request: {} })
    expect(await stream.next()).toMatchObject({
      watch_id: '-1',
      events: [],
      header: { revision: String(revision) },
    })
  })

  test('sends periodic progress notifications if requested', async () => {
    using stream = new RawWatchStream()
    await stream.create({ key: bytes('quiet'), progress_notify: true })
    const revision = await put('another')
    let response = await stream.next()
    while (response.header?.revision !== String(revision)) response = await stream.next()
    expect(response).toMatchObject({ watch_id: '0', created: false, canceled: false, events: [] })
  })

  test('fragments an oversized response only for watchers that request it', async () => {
    const names = ['big1', 'big2', 'big3', 'big4']
    for (const name of names) await put(name, 'x'.repeat(900_000))
    using stream = new RawWatchStream()
    using whole = new RawWatchStream()
    const range = { key: bytes('big'), range_end: bytes('bih'), prev_kv: true }
    await stream.create({ ...range, fragment: true })
    await whole.create(range)
    // A single revision whose events carry all the deleted values.
    const { header } = await client.kv.deleteRange(range)
    const fragments = [await stream.next()]
    while (fragments.at(-1)?.fragment) fragments.push(await stream.next())
    expect(fragments.length).toBeGreaterThan(1)
    const all = fragments.flatMap((part) => part.events)
    expect(all.map(({ kv }) => kv?.key.toString())).toEqual(names)
    expect(fragments.every((part) => part.header?.revision === header?.revision)).toBe(true)
    expect(await whole.next()).toMatchObject({ fragment: false, events: { length: 4 } })
  })
})

test('a watch before the compaction revision is canceled, and one at that revision works', async () => {
  await using other = await startEmbedded({ storage: 'memory' })
  await using connection = await connected(other.endpoint)
  const key = bytes('k')
  for (const value of ['1', '2', '3']) await connection.kv.put({ key, value: bytes(value) })
  await connection.kv.compact({ revision: '3' })
  const responses: WatchResponse[] = []
  for await (const response of connection.watch({ key, start_revision: '2' }))
    responses.push(response)
  expect(responses.at(-1)).toMatchObject({
    canceled: true,
    compact_revision: '3',
    cancel_reason: '',
    header: { revision: '0' },
  })
  for await (const response of connection.watch({ key, start_revision: '3' })) {
    if (response.created) continue
    expect(events(response)).toEqual(['put k=2', 'put k=3'])
    break
  }
})

test('a thousand watchers receive the same events', async () => {
  using stream = new RawWatchStream()
  const watcherCount = 1000
  for (let at = 1; at <= watcherCount; at++) {
    void stream.send({ create_request: { key: bytes('shared'), watch_id: String(at) } })
  }
  for (let at = 1; at <= watcherCount; at++) await stream.next()
  const seen = new Map<string, string[]>()
  for (const value of ['1', '2', '3']) await put('shared', value)
  for (let remaining = 3 * watcherCount; remaining > 0; ) {
    const response = await stream.next()
    remaining -= response.events.length
    seen.set(response.watch_id, [...(seen.get(response.watch_id) ?? []), ...events(response)])
  }
  expect(seen.size).toBe(watcherCount)
  const expected = ['put shared=1', 'put shared=2', 'put shared=3']
  expect([...seen.values()].every((each) => each.join() === expected.join())).toBe(true)
})

describe('a watch from an old revision over connections that break', () => {
  const range = { key: bytes('cut/'), range_end: bytes('cut0') }
  const written: string[] = []
  let firstRevision = 0
  beforeAll(async () => {
    firstRevision = await put('before')
    const writes = Array.from({ length: 3000 }, (_, at) => write(`put ${at}`))
    await Promise.all(writes)
    for (let txn = 0; txn < 100; txn++) {
      const names = [0, 1, 2, 3].map((at) => `txn ${txn} ${at}`)
      await client.kv.txn({ success: names.map((name) => ({ request_put: keyValue(name) })) })
      written.push(...names)
    }
  })
  const keyValue = (name: string) => ({ key: bytes(`cut/${name}`), value: Buffer.alloc(40, 'v') })
  const write = async (name: string): Promise<void> => {
    await client.kv.put(PutRequest.fromPartial(keyValue(name)))
    written.push(name)
  }

  test.each(firstSeeds(repetitions({ always: 2, all: 5 })))(
    'delivers every event exactly once and in order (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      await using proxy = await startCuttingProxy({
        target: { host: '127.0.0.1', port: server.port },
        nextLimitBytes: () => 1 + random(250_000),
      })
      await using connection = await connected(`127.0.0.1:${proxy.port}`)
      const last = `last ${seed}`
      let writing: Promise<unknown> | undefined
      const names: string[] = []
      const revisions: number[] = []
      const create = { ...range, start_revision: String(firstRevision) }
      for await (const { events: all } of connection.watch(create)) {
        writing ??= Promise.all([0, 1, 2].map((at) => write(`live ${seed} ${at}`))).then(() =>
          write(last),
        )
        for (const { kv } of all) {
          names.push(kv?.key.subarray(4).toString() ?? '')
          revisions.push(Number(kv?.mod_revision))
        }
        if (names.at(-1) === last) break
      }
      await writing
      expect(names.toSorted()).toEqual(written.toSorted())
      expect(revisions).toEqual(revisions.toSorted((a, b) => a - b))
      expect(proxy.connectionCount).toBeGreaterThan(1)
    },
  )
})
