// Tests that `pastEvents` returns every event between two revisions exactly once, even if the
// server does not signal the end or the connection breaks in the middle of a revision.
import { expect, test, vi } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import type { CallStream, Calls } from '../../../../src/connection/contracts/calls.js'
import type { PastSpan } from '../../../../src/connection/contracts/watch.js'
import { CompactedError } from '../../../../src/connection/errors.js'
import { pastEvents } from '../../../../src/connection/watch/past/past-events.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import {
  type DeepPartial,
  RangeRequest,
  StatusResponse,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import type { KeyRange } from '../../../../src/protocol/etcd/key-range.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import type { ClientStream } from '../../../../src/protocol/grpc/client/channel.js'
import { MessageQueue } from '../../../../src/protocol/grpc/message-queue.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'
import { open } from '../../../support/clients/connecting.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startFakeServer } from '../../../support/servers/fake-server.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

const key = Buffer.from('k')
const singleKey: KeyRange = { key, range_end: Buffer.alloc(0) }
const allKeys: KeyRange = { key: openEnd, range_end: openEnd }

/** Returns the revision and the key of each event in `span`. */
async function events(connection: Connection, span: PastSpan): Promise<string[]> {
  const received: string[] = []
  for await (const changes of connection.pastEvents(span, { deadlineMs: 60_000 })) {
    received.push(...changes.map(({ revision, pair }) => `${revision} ${pair.key}`))
  }
  return received
}

/**
 * Checks that a long history is read completely. Old etcd versions respond to a progress request
 * before they have sent all earlier events.
 */
async function checkLongHistory(connection: Connection): Promise<void> {
  // A response has at most 1000 revisions.
  const count = repetitions({ always: 1100, all: 2500 })
  for (let at = 0; at < count; at += 50) {
    const values = Array.from({ length: 50 }, (_, i) => Buffer.from(`${at + i}`))
    await Promise.all(values.map((value) => connection.kv.put({ key, value })))
  }
  // Delete the key, so that its mod revision no longer identifies the last event.
  await connection.kv.deleteRange({ key })
  await connection.kv.put({ key: Buffer.from('other') })
  const to = count + 3
  const received = await events(connection, { range: singleKey, from: 1, to })
  expect(received).toEqual(Array.from({ length: count + 1 }, (_, at) => `${at + 2} k`))
  await connection.kv.compact({ revision: '100' })
  const early = events(connection, { range: singleKey, from: 99, to })
  await expect(early).rejects.toThrow(CompactedError)
  await expect(early).rejects.toMatchObject({ compactRevision: 100 })
}

/**
 * Checks resumption after broken connections. Each revision has 14 events, which etcd splits across
 * responses.
 */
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
  expect(await events(connection, { range: allKeys, from: 1, to: 8 })).toEqual(expected)
  expect(limits).toEqual([])
  await connection.close()
}

describeWithEtcd('a real etcd', () => {
  test('reads a long history completely although progress responses overtake events', async () => {
    await using etcd = await startRealEtcd()
    const connection = await open(etcd.endpoint)
    await checkLongHistory(connection)
    await connection.close()
  })

  test('a broken connection neither loses nor duplicates events', async () => {
    await using etcd = await startRealEtcd()
    await checkBrokenConnection(etcd.port)
  })
})

test('a large response is delivered in batches, up to the last revision', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await open(server.endpoint)
  const success = Array.from({ length: 100 }, (_, at) => ({
    request_put: { key: Buffer.from(`k${at}`) },
  }))
  for (let count = 0; count < 60; count++) await connection.kv.txn({ success })
  const log: (number | string)[] = []
  const onPartialResponse = () => log.push('partial')
  const span = { range: allKeys, from: 2, to: 46, onPartialResponse }
  for await (const changes of connection.pastEvents(span, { deadlineMs: 60_000 }))
    log.push(changes.length, changes.at(-1).revision)
  expect(log).toEqual(['partial', 2000, 21, 'partial', 2000, 41, 500, 46])
})

test('reads a long history completely from the bundled server', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  await checkLongHistory(connection)
  await connection.close()
})

/** Returns a `Calls.stream` that opens the given stream, without a token. */
const opening = (stream: Partial<ClientStream>) => async () =>
  ({ ...stream, reportFailure: (_error) => false }) as CallStream

/**
 * Simulates an etcd 3.4 with a long history, which sends each watcher a thousand revisions per
 * round. Every lagging watcher is served in each round, in no fixed order.
 */
function fakeOldEtcd(batches: readonly (readonly number[])[], clock = systemClock): Calls {
  const responses = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const respond = (message: DeepPartial<WatchResponse>): void => {
    const whole = WatchResponse.fromPartial({ header: { revision: '9000' }, ...message })
    responses.push(Buffer.from(WatchResponse.encode(whole).finish()))
  }
  const eventsAt = (watch_id: string, revisions: readonly number[]): void => {
    const kvs = revisions.map((revision) => ({ key, mod_revision: String(revision) }))
    if (kvs.length > 0) respond({ watch_id, events: kvs.map((kv) => ({ kv })) })
  }
  let watches = 0
  const stream: Pick<ClientStream, 'write' | 'cancel' | typeof Symbol.asyncIterator> = {
    async write(bytes) {
      if (WatchRequest.decode(bytes).create_request === undefined) return
      const watch_id = String(watches++)
      respond({ watch_id, created: true })
      const isFirst = watches % 2 === 0
      const turn = batches[watches - 1] ?? []
      if (isFirst) eventsAt('0', turn)
      if (watch_id !== '0') eventsAt(watch_id, [9000])
      if (!isFirst) eventsAt('0', turn)
    },
    cancel() {},
    [Symbol.asyncIterator]: () => responses,
  }
  const version = Buffer.from(
    StatusResponse.encode(StatusResponse.fromPartial({ header: {}, version: '3.4.23' })).finish(),
  )
  const calls: Partial<Calls> = {
    clock,
    createController: () => new AbortController(),
    stream: opening(stream),
    unary: async () => version,
    recoverStream: () => false,
    convertError: (error) => error,
  }
  return calls as Calls
}

const batches = Array.from({ length: 6 }, (_, at) => [10 * at + 1, 10 * at + 2])

test('waits for events that arrive after those of the watch that probes for the end', async () => {
  const received: number[] = []
  const span = { range: singleKey, from: 1, to: 9000 }
  for await (const changes of pastEvents(fakeOldEtcd(batches), span)) {
    received.push(...changes.map(({ revision }) => revision))
  }
  expect(received).toEqual(batches.flat())
})

test('delivers no events after a compaction that an old etcd does not report', async () => {
  const etcd = fakeOldEtcd(batches)
  let compactRevision = 0
  const unary: Calls['unary'] = async (path, request, ...rest) => {
    const isRange = path.endsWith('/Range')
    if (isRange && Number(RangeRequest.decode(request).revision) < compactRevision)
      throw new EtcdError('compacted')
    return etcd.unary(path, request, ...rest)
  }
  const responses = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const eventAt = (mod_revision: string) => ({ events: [{ kv: { key, mod_revision } }] })
  for (const message of [{ created: true }, eventAt('5'), eventAt('20')])
    responses.push(Buffer.from(WatchResponse.encode(WatchResponse.fromPartial(message)).finish()))
  const stream = opening({ async write() {}, cancel() {}, [Symbol.asyncIterator]: () => responses })
  const events = pastEvents({ ...etcd, unary, stream }, { range: singleKey, from: 2, to: 20 })
  expect((await events.next()).value).toMatchObject([{ revision: 5 }])
  compactRevision = 10
  await expect(events.next()).rejects.toMatchObject({ compactRevision: 10 })
})

/**
 * Simulates an etcd 3.4 for a user who may read only some keys. The event at revision 50 arrives
 * with the third rejection.
 */
function fakeRestrictedEtcd({ hasEvent }: { hasEvent: boolean }): Calls {
  const responses = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const respond = (message: DeepPartial<WatchResponse>): void =>
    responses.push(Buffer.from(WatchResponse.encode(WatchResponse.fromPartial(message)).finish()))
  let rejectionCount = -1
  const stream: Partial<ClientStream> = {
    async write() {
      rejectionCount++
      respond({ watch_id: `${rejectionCount}`, created: true, canceled: rejectionCount > 0 })
      if (hasEvent && rejectionCount === 3)
        respond({ events: [{ kv: { key, mod_revision: '50' } }] })
    },
    cancel() {},
    [Symbol.asyncIterator]: () => responses,
  }
  return { ...fakeOldEtcd([]), stream: opening(stream) }
}

test('fails instead of assuming the end when an old etcd denies the probe to a restricted user', async () => {
  const span = { range: singleKey, from: 1, to: 50, needsEnd: true }
  const events = pastEvents(fakeRestrictedEtcd({ hasEvent: false }), span)
  await expect(events.next()).rejects.toMatchObject({ code: 'permissionDenied' })
})

test('an event at the last revision marks the end for a restricted user', async () => {
  const span = { range: singleKey, from: 1, to: 50, needsEnd: true }
  const received: number[] = []
  for await (const changes of pastEvents(fakeRestrictedEtcd({ hasEvent: true }), span)) {
    received.push(...changes.map(({ revision }) => revision))
  }
  expect(received).toEqual([50])
})

test('sends no extra requests to a slow server if the last event is known', async () => {
  const responses = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const respond = (message: DeepPartial<WatchResponse>): void =>
    responses.push(Buffer.from(WatchResponse.encode(WatchResponse.fromPartial(message)).finish()))
  let requestCount = 0
  const stream: Partial<ClientStream> = {
    async write() {
      requestCount++
      respond({ created: true })
    },
    cancel() {},
    [Symbol.asyncIterator]: () => responses,
  }
  let silenceCount = 0
  const clock = {
    now: () => systemClock.now(),
    after(_ms: number, callback: () => void) {
      if (++silenceCount === 5) respond({ events: [{ kv: { key, mod_revision: '50' } }] })
      return systemClock.after(0, callback)
    },
  } as Clock
  const slow: Calls = { ...fakeOldEtcd([]), clock, stream: opening(stream) }
  const span = { range: singleKey, from: 1, to: 50, isLastKnown: true }
  const received: number[] = []
  for await (const changes of pastEvents(slow, span)) {
    received.push(...changes.map(({ revision }) => revision))
  }
  expect([received, requestCount]).toEqual([[50], 1])
})

test('a response that keeps arriving does not time out', async () => {
  const responses = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
  const respond = (message: DeepPartial<WatchResponse>): void =>
    responses.push(Buffer.from(WatchResponse.encode(WatchResponse.fromPartial(message)).finish()))
  let onData = () => {}
  const stream: Calls['stream'] = (_path, options) => {
    onData = options.onData ?? onData
    const write = async () => respond({ created: true })
    return opening({ write, cancel() {}, [Symbol.asyncIterator]: () => responses })()
  }
  let seconds = 0
  const clock = {
    now: () => seconds * 1000,
    after(_ms: number, callback: () => void) {
      if (++seconds === 20) respond({ events: [{ kv: { key, mod_revision: '50' } }] })
      onData()
      return systemClock.after(0, callback)
    },
  } as Clock
  const span = { range: singleKey, from: 1, to: 50, isLastKnown: true }
  const read = pastEvents({ ...fakeOldEtcd([]), clock, stream }, span, { deadlineMs: 5000 })
  expect((await read.next()).value).toMatchObject([{ revision: 50 }])
  await read.return()
})

test('time that the consumer spends does not count toward the deadline', async () => {
  let readingMs = 0
  const clock = {
    now: () => systemClock.now() + readingMs,
    after: systemClock.after.bind(systemClock),
  } as Clock
  const span = { range: singleKey, from: 1, to: 9000 }
  let count = 0
  for await (const changes of pastEvents(fakeOldEtcd(batches, clock), span, {
    deadlineMs: 5000,
  })) {
    count += changes.length
    readingMs += 60_000
  }
  expect(count).toBe(batches.flat().length)
})

test('requests fragments only after a response exceeds the receive limit', async () => {
  const requests: string[] = []
  const large = Buffer.alloc(80 * 1024 * 1024)
  await using server = await startFakeServer({
    streams: {
      async 'Watch/Watch'(stream) {
        for await (const message of stream) {
          const { create_request: create } = WatchRequest.decode(message)
          if (create === undefined) continue
          requests.push(create.fragment ? 'fragments' : 'whole')
          const event = (revision: number, value = Buffer.alloc(0)) => ({
            events: [{ kv: { key, mod_revision: String(revision), value } }],
          })
          const responses = create.fragment
            ? [event(2), { ...event(3), fragment: true }, event(4)].slice(
                Number(create.start_revision) - 2,
              )
            : [event(2), event(3, large)]
          for (const response of [{ created: true }, ...responses]) {
            await stream.write(WatchResponse.encode(WatchResponse.fromPartial(response)).finish())
          }
        }
      },
    },
  })
  const connection = await open(server.endpoint)
  const span = { range: allKeys, from: 2, to: 4, onIndivisible: vi.fn() }
  expect(await events(connection, span)).toEqual(['2 k', '3 k', '4 k'])
  expect(requests).toEqual(['whole', 'fragments'])
  // A caller that continued after revision 3 with other watches would lose the rest of it.
  expect(span.onIndivisible).toHaveBeenCalled()
  await connection.close()
})

/** Simulates an etcd 3.4 on which each new watch receives the responses that `respond` returns. */
function scriptedEtcd(
  respond: (request: WatchCreateRequest) => readonly DeepPartial<WatchResponse>[],
  clock: Clock = systemClock,
): Calls {
  const stream = (): ReturnType<Calls['stream']> => {
    const responses = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
    let watchCount = 0
    return opening({
      async write(bytes) {
        const { create_request: request } = WatchRequest.decode(bytes)
        if (request === undefined) return
        const watch_id = String(watchCount++)
        for (const response of [{ created: true }, ...respond(request)]) {
          const whole = WatchResponse.fromPartial({ header: {}, watch_id, ...response })
          responses.push(Buffer.from(WatchResponse.encode(whole).finish()))
        }
      },
      cancel() {},
      [Symbol.asyncIterator]: () => responses,
    })()
  }
  return { ...fakeOldEtcd([], clock), stream }
}

const eventsOf = (revision: number, length: number) => ({
  events: Array.from({ length }, (_, at) => ({
    kv: { key: Buffer.from(`a${at}`), mod_revision: String(revision) },
  })),
})

/** Returns a clock on which each timer fires at once, and moves the time by its delay. */
function hurriedClock(): Clock {
  let nowMs = 0
  return {
    now: () => nowMs,
    after: (ms: number, callback: () => void) =>
      systemClock.after(0, () => {
        nowMs += ms
        callback()
      }),
  } as Clock
}

test('only one probe of a connection receives a large last revision', async () => {
  const probes: string[] = []
  const calls = scriptedEtcd(({ key: watched, range_end: end, start_revision: start }) => {
    if (start === '1') return []
    probes.push(end.length > 0 ? 'all' : `${watched}`)
    return [eventsOf(Number(start), end.length > 0 ? 1000 : 1)]
  }, hurriedClock())
  for (const to of [50, 50, 51]) await pastEvents(calls, { range: singleKey, from: 1, to }).next()
  expect(probes.join(' ')).toBe('all a0 a0 a0 a0 a0 all a0 a0')
})

test('requests whole responses again when the fragments of a large deletion stall', async () => {
  const requests: string[] = []
  const scripted = scriptedEtcd(({ fragment, start_revision: start }) => {
    requests.push(`${fragment ? 'fragments' : 'whole'} from ${start}`)
    if (!fragment) return [eventsOf(3, 5)]
    return [eventsOf(2, 10_000), { ...eventsOf(3, 2), fragment: true }]
  }, hurriedClock())
  const tooLarge = new RpcError(Status.resourceExhausted, 'message larger than max')
  const stream = vi.fn(scripted.stream).mockRejectedValueOnce(tooLarge)
  const span = { range: allKeys, from: 2, to: 3, isLastKnown: true }
  const counts: number[] = []
  for await (const changes of pastEvents({ ...scripted, stream }, span, { deadlineMs: 5000 }))
    counts.push(changes.length)
  expect(counts).toEqual([10_000, 2, 3])
  expect(requests).toEqual(['fragments from 2', 'whole from 3'])
})
