// What happened between two revisions, whole and once: where the server says nothing of the end,
// and where the connection breaks in the middle of a revision.
import { expect, test } from 'vitest'
import type { Calls } from '../../src/connection/calls.js'
import type { Connection } from '../../src/connection/connect.js'
import { CompactedError } from '../../src/connection/errors.js'
import { type KeyRange, openEnd } from '../../src/connection/key-range.js'
import { type PastSpan, pastEvents } from '../../src/connection/past-events.js'
import { type Clock, systemClock } from '../../src/platform/clock.js'
import {
  type DeepPartial,
  StatusResponse,
  WatchRequest,
  WatchResponse,
} from '../../src/protocol/etcd/gen/rpc.js'
import type { ClientStream } from '../../src/protocol/grpc/client/channel.js'
import { MessageQueue } from '../../src/protocol/grpc/message-queue.js'
import { open } from '../data/keyspace/stores.js'
import { startCuttingProxy } from '../support/cutting-proxy.js'
import { startEmbedded } from '../support/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../support/real-etcd.js'
import { startFakeServer } from './fake-server.js'

const key = Buffer.from('k')
const one: KeyRange = { key, range_end: Buffer.alloc(0) }
const all: KeyRange = { key: openEnd, range_end: openEnd }

/** The revision and the key of each event. */
async function events(connection: Connection, span: PastSpan): Promise<string[]> {
  const found: string[] = []
  for await (const changes of connection.pastEvents(span, { deadlineMs: 60_000 })) {
    found.push(...changes.map(({ revision, pair }) => `${revision} ${pair.key}`))
  }
  return found
}

/** Old versions answer a request for progress before events that are still to come. */
async function checkLongHistory(connection: Connection): Promise<void> {
  const count = 2500
  for (let at = 0; at < count; at += 50) {
    const values = Array.from({ length: 50 }, (_, i) => Buffer.from(`${at + i}`))
    await Promise.all(values.map((value) => connection.kv.put({ key, value })))
  }
  // The key itself does not tell the end any more.
  await connection.kv.deleteRange({ key })
  await connection.kv.put({ key: Buffer.from('other') })
  const to = count + 3
  const found = await events(connection, { range: one, from: 1, to })
  expect(found).toEqual(Array.from({ length: count + 1 }, (_, at) => `${at + 2} k`))
  await connection.kv.compact({ revision: '100' })
  const early = events(connection, { range: one, from: 99, to })
  await expect(early).rejects.toThrow(CompactedError)
  await expect(early).rejects.toMatchObject({ compactRevision: 100 })
}

/** In revisions of 14 events each, which the answers of etcd do not keep together. */
async function checkBrokenConnection(port: number): Promise<void> {
  const writer = await open(`127.0.0.1:${port}`)
  const value = Buffer.alloc(100_000)
  const expected: string[] = []
  for (let revision = 2; revision < 9; revision++) {
    const names = Array.from({ length: 14 }, (_, at) => String(at).padStart(2, '0'))
    const success = names.map((name) => ({ request_put: { key: Buffer.from(name), value } }))
    await writer.kv.txn({ success })
    expected.push(...names.map((name) => `${revision} ${name}`))
  }
  await writer.close()
  const limits = [6_000_000, 50_000, 4_500_000]
  const target = { host: '127.0.0.1', port }
  await using proxy = await startCuttingProxy({ target, nextLimitBytes: () => limits.pop() })
  const connection = await open(`127.0.0.1:${proxy.port}`)
  expect(await events(connection, { range: all, from: 1, to: 8 })).toEqual(expected)
  expect(limits).toEqual([])
  await connection.close()
}

describeWithEtcd('etcd 3.4.23', () => {
  test('the end is found although progress overtakes events', async () => {
    await using etcd = await startRealEtcd()
    const connection = await open(etcd.endpoint)
    await checkLongHistory(connection)
    await connection.close()
  })

  test('a broken connection costs no event, and none comes twice', async () => {
    await using etcd = await startRealEtcd()
    await checkBrokenConnection(etcd.port)
  })
})

test('the bundled server tells a long history, too', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  await checkLongHistory(connection)
  await connection.close()
})

/**
 * An etcd 3.4 with a long history, which gives each watch a thousand revisions a round. Every watch
 * that is behind has its turn in it, and which comes first is left to chance.
 */
function roundsOfOldEtcd(batches: readonly (readonly number[])[], clock = systemClock): Calls {
  const answers = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const answer = (message: DeepPartial<WatchResponse>): void => {
    const whole = WatchResponse.fromPartial({ header: { revision: '9000' }, ...message })
    answers.push(Buffer.from(WatchResponse.encode(whole).finish()))
  }
  const eventsAt = (watch_id: string, revisions: readonly number[]): void => {
    const kvs = revisions.map((revision) => ({ key, mod_revision: String(revision) }))
    if (kvs.length > 0) answer({ watch_id, events: kvs.map((kv) => ({ kv })) })
  }
  let watches = 0
  const stream: Pick<ClientStream, 'write' | 'cancel' | typeof Symbol.asyncIterator> = {
    async write(bytes) {
      if (WatchRequest.decode(bytes).create_request === undefined) return
      const watch_id = String(watches++)
      answer({ watch_id, created: true })
      const isFirst = watches % 2 === 0
      const turn = batches[watches - 1] ?? []
      if (isFirst) eventsAt('0', turn)
      if (watch_id !== '0') eventsAt(watch_id, [9000])
      if (!isFirst) eventsAt('0', turn)
    },
    cancel() {},
    [Symbol.asyncIterator]: () => answers,
  }
  const version = Buffer.from(
    StatusResponse.encode(StatusResponse.fromPartial({ version: '3.4.23' })).finish(),
  )
  const calls: Partial<Calls> = {
    clock,
    signal: () => new AbortController().signal,
    stream: () => stream as ClientStream,
    unary: async () => version,
    convertError: (error) => error,
  }
  return calls as Calls
}

const batches = Array.from({ length: 6 }, (_, at) => [10 * at + 1, 10 * at + 2])

test('events are awaited that come behind those of a watch that is asked for the end', async () => {
  const found: number[] = []
  const span = { range: one, from: 1, to: 9000 }
  for await (const changes of pastEvents(roundsOfOldEtcd(batches), span)) {
    found.push(...changes.map(({ revision }) => revision))
  }
  expect(found).toEqual(batches.flat())
})

/** An etcd 3.4 as a user of some keys sees it. The event at 50 comes with the third refusal. */
function refusingEtcd({ hasEvent }: { hasEvent: boolean }): Calls {
  const answers = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const answer = (message: DeepPartial<WatchResponse>): void =>
    answers.push(Buffer.from(WatchResponse.encode(WatchResponse.fromPartial(message)).finish()))
  let refusals = -1
  const stream: Partial<ClientStream> = {
    async write() {
      refusals++
      answer({ watch_id: `${refusals}`, created: true, canceled: refusals > 0 })
      if (hasEvent && refusals === 3) answer({ events: [{ kv: { key, mod_revision: '50' } }] })
    },
    cancel() {},
    [Symbol.asyncIterator]: () => answers,
  }
  return { ...roundsOfOldEtcd([]), stream: () => stream as ClientStream }
}

test('an old etcd that tells a user of some keys no end is not taken at its silence', async () => {
  const span = { range: one, from: 1, to: 50, needsEnd: true }
  const events = pastEvents(refusingEtcd({ hasEvent: false }), span)
  await expect(events.next()).rejects.toMatchObject({ code: 'permissionDenied' })
})

test('an event at the last revision tells that user the end', async () => {
  const span = { range: one, from: 1, to: 50, needsEnd: true }
  const found: number[] = []
  for await (const changes of pastEvents(refusingEtcd({ hasEvent: true }), span)) {
    found.push(...changes.map(({ revision }) => revision))
  }
  expect(found).toEqual([50])
})

test('a server that is slow is asked for nothing else where the last event is known', async () => {
  const answers = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const answer = (message: DeepPartial<WatchResponse>): void =>
    answers.push(Buffer.from(WatchResponse.encode(WatchResponse.fromPartial(message)).finish()))
  let requestCount = 0
  const stream: Partial<ClientStream> = {
    async write() {
      requestCount++
      answer({ created: true })
    },
    cancel() {},
    [Symbol.asyncIterator]: () => answers,
  }
  let silenceCount = 0
  const clock = {
    now: () => systemClock.now(),
    after(_ms: number, callback: () => void) {
      if (++silenceCount === 5) answer({ events: [{ kv: { key, mod_revision: '50' } }] })
      return systemClock.after(0, callback)
    },
  } as Clock
  const slow: Calls = { ...roundsOfOldEtcd([]), clock, stream: () => stream as ClientStream }
  const span = { range: one, from: 1, to: 50, isLastKnown: true }
  const found: number[] = []
  for await (const changes of pastEvents(slow, span)) {
    found.push(...changes.map(({ revision }) => revision))
  }
  expect([found, requestCount]).toEqual([[50], 1])
})

test('whoever reads may take longer than the server', async () => {
  let readingMs = 0
  const clock = {
    now: () => systemClock.now() + readingMs,
    after: systemClock.after.bind(systemClock),
  } as Clock
  const span = { range: one, from: 1, to: 9000 }
  let count = 0
  for await (const changes of pastEvents(roundsOfOldEtcd(batches, clock), span, {
    deadlineMs: 5000,
  })) {
    count += changes.length
    readingMs += 60_000
  }
  expect(count).toBe(batches.flat().length)
})

test('fragments are asked for only behind an answer that is too large to be taken whole', async () => {
  const asked: string[] = []
  const large = Buffer.alloc(80 * 1024 * 1024)
  await using server = await startFakeServer({
    streams: {
      async 'Watch/Watch'(stream) {
        for await (const message of stream) {
          const { create_request: create } = WatchRequest.decode(message)
          if (create === undefined) continue
          asked.push(`from ${create.start_revision}, ${create.fragment ? 'fragments' : 'whole'}`)
          const event = (revision: number, value = Buffer.alloc(0)) => ({
            events: [{ kv: { key, mod_revision: String(revision), value } }],
          })
          const answers = create.fragment
            ? [event(2), { ...event(3), fragment: true }, event(4)]
            : [event(2), event(3, large)]
          for (const answer of [{ created: true }, ...answers]) {
            await stream.write(WatchResponse.encode(WatchResponse.fromPartial(answer)).finish())
          }
        }
      },
    },
  })
  const connection = await open(server.endpoint)
  expect(await events(connection, { range: all, from: 2, to: 4 })).toEqual(['2 k', '3 k', '4 k'])
  expect(asked).toEqual(['from 2, whole', 'from 2, fragments'])
  await connection.close()
})
