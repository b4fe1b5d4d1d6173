// Tests two peer transports against each other over real sockets.
import { describe, expect, test } from 'vitest'
import { type Message, MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import type { SnapshotBody } from '../../../src/server/peer/transport.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { freePorts } from '../../support/network/free-ports.js'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import {
  connect,
  postMessage,
  raftMessage,
  startTestMember,
  type TestMember,
  until,
  wakeWaiters,
} from './test-members.js'

const a = 0x10bbd00daf2ae0e1n
const b = 0xe4b8b1d2c3a4f506n
const message = (fields: Partial<Message>): Message => raftMessage({ from: a, to: b, ...fields })
const entryOf = (text: string) => ({ Type: 0 as const, Term: 0, Index: 0, Data: Buffer.from(text) })
const receivedIndexes = ({ received }: TestMember): number[] => received.map(({ index }) => index)

describe('messages between members', () => {
  test('of every type arrive unchanged', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    await connect(left, right, { a, b })
    const sent = Object.values(MessageType)
      .filter((type) => type !== MessageType.MsgSnap)
      .map((type) => message({ type, term: 5, index: type, context: Buffer.from('c') }))
    left.transport.send(sent)
    await until(() => right.received.length === sent.length)
    const received = [...right.received].sort((x, y) => x.type - y.type)
    const comparedFields = ({ type, index, term, context }: Message) => [type, index, term, context]
    // An append that continues from the previous one uses a compact encoding without a context
    // field.
    expect(received.map(comparedFields)).toEqual(sent.map(comparedFields))
    expect(left.unreachable).toEqual([])
  })

  test('keep their order on a stream, even when they are large', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    await connect(left, right, { a, b })
    const count = repetitions({ always: 10, all: 40 })
    for (let index = 0; index < count; index++) {
      const Data = Buffer.alloc(500_000, index)
      const entries = [{ Type: 0 as const, Term: 2, Index: index + 1, Data }]
      const fields = { term: 2, logTerm: index === 0 ? 1 : 2, index, entries }
      left.transport.send([message({ type: MessageType.MsgApp, ...fields })])
    }
    await until(() => right.received.length === count)
    expect(receivedIndexes(right)).toEqual(Array.from({ length: count }, (_, index) => index))
    for (const { index, entries } of right.received) {
      expect(entries[0]?.Data?.equals(Buffer.alloc(500_000, index))).toBe(true)
    }
  })

  test('are omitted if a later response in the same batch supersedes them', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    await connect(left, right, { a, b })
    const appendResponse = { type: MessageType.MsgAppResp }
    left.transport.send([
      message({ ...appendResponse, index: 1 }),
      message({ type: MessageType.MsgHeartbeatResp, index: 2 }),
      message({ ...appendResponse, index: 3 }),
    ])
    left.transport.send([message({ type: MessageType.MsgHeartbeatResp, index: 4 })])
    await right.message(({ index }) => index === 4)
    expect(receivedIndexes(right)).toEqual([2, 3, 4])
  })

  // A duplicate append is harmless to Raft, but a duplicate proposal would enter the log twice. So
  // a message that may or may not have been delivered is never sent again.
  test.each(firstSeeds(repetitions({ always: 1, all: 3 })))(
    'arrive at most once, wherever connections break (seed %i)',
    async (seed) => {
      await using left = await startTestMember({ id: a })
      await using right = await startTestMember({ id: b })
      const random = seededRandom(seed)
      const startBreakingProxy = ({ port }: TestMember) =>
        startCuttingProxy({
          target: { host: '127.0.0.1', port },
          nextLimitBytes: () => 100 + random(4_000),
        })
      // The streams from `left` pass through the first proxy; its requests and their responses pass
      // through the second.
      await using streams = await startBreakingProxy(left)
      await using requests = await startBreakingProxy(right)
      left.transport.addPeer(b, [`http://127.0.0.1:${requests.port}`])
      right.transport.addPeer(a, [`http://127.0.0.1:${streams.port}`])
      const count = 600
      const type = MessageType.MsgProp
      for (let index = 1; index <= count; index++) {
        left.transport.send([message({ type, index, entries: [entryOf(String(index))] })])
        if (random(3) === 0) await new Promise(setImmediate)
      }
      const isDone = () => receivedIndexes(right).includes(0)
      while (!isDone()) {
        left.transport.send([message({ index: 0 })])
        await new Promise(setImmediate)
      }
      const arrived = right.received.filter((each) => each.type === type).map(({ index }) => index)
      expect(arrived.length).toBe(new Set(arrived).size)
      expect(arrived.length).toBeGreaterThan(0)
      expect(streams.connectionCount + requests.connectionCount).toBeGreaterThan(5)
    },
  )

  test('are sent as requests when there is no stream, and a non-member can reply', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    left.transport.addRemote(b, [right.url])
    left.transport.send([message({ index: 1 })])
    await right.message(({ index }) => index === 1)
    // `right` learned the URL of `left` from the request.
    right.transport.send([raftMessage({ from: b, to: a, index: 2 })])
    await left.message(({ index }) => index === 2)
    expect(left.transport.activeSince(b)).toBeUndefined()
  })

  test('to an unknown member are dropped silently', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    await connect(left, right, { a, b })
    left.transport.send([message({ to: 77n, index: 1 }), message({ index: 2 })])
    await right.message(({ index }) => index === 2)
    expect(receivedIndexes(right)).toEqual([2])
    expect(left.unreachable).toEqual([])
  })

  test('that cannot be sent are reported as unreachable', async () => {
    const [deadPort] = await freePorts(1)
    await using left = await startTestMember({ id: a })
    left.transport.addPeer(b, [`http://127.0.0.1:${deadPort}`])
    left.transport.send([message({})])
    await until(() => left.unreachable.includes(b))
  })

  test('reach a member at its second URL and at an updated URL', async () => {
    const closedMember = await startTestMember({ id: b })
    await closedMember.transport.close()
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    right.transport.addPeer(a, [closedMember.url, left.url])
    left.transport.addPeer(b, [closedMember.url])
    left.transport.updatePeer(b, ['no url at all'])
    left.transport.updatePeer(b, [right.url])
    await until(() => left.transport.activeSince(b) !== undefined)
  })
})

describe('a member', () => {
  test('is active from when its streams are up in both directions until it disconnects', async () => {
    await using left = await startTestMember({ id: a })
    const right = await startTestMember({ id: b })
    left.transport.addPeer(b, [right.url])
    expect(left.transport.activeSince(b)).toBeUndefined()
    await connect(left, right, { a, b })
    const since = left.transport.activeSince(b)
    left.transport.send([message({ index: 1 })])
    await right.message(({ index }) => index === 1)
    expect(left.transport.activeSince(b)).toBe(since)
    await right.transport.close()
    await until(() => left.transport.activeSince(b) === undefined)
    expect(left.transport.activeSince(77n)).toBeUndefined()
  })

  test('is disconnected in both directions while paused, and reconnects on resume', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    await connect(left, right, { a, b })
    left.transport.pause(b)
    await until(() => right.transport.activeSince(a) === undefined)
    left.transport.send([message({ index: 1 })])
    await expect(postMessage(left, raftMessage({ from: b, to: a, index: 2 }))).rejects.toThrow()
    await until(() => left.unreachable.length > 0 && right.unreachable.length > 0)
    left.transport.resume(b)
    await until(() => right.transport.activeSince(a) !== undefined)
    await until(() => left.transport.activeSince(b) !== undefined)
    left.transport.send([message({ index: 3 })])
    right.transport.send([raftMessage({ from: b, to: a, index: 4 })])
    await right.message(({ index }) => index === 3)
    await left.message(({ index }) => index === 4)
    expect([...receivedIndexes(right), ...receivedIndexes(left)]).toEqual([3, 4])
  })

  test('that was removed is notified once, by the peer that it dials', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b, handlers: { isRemoved: (id) => id === a } })
    left.transport.addPeer(b, [right.url])
    await until(() => left.removedCount > 0)
    left.transport.send([message({})])
    await until(() => left.unreachable.length > 0)
    expect(left.removedCount).toBe(1)
    expect(right.received).toEqual([])
  })

  test('that is removed as a peer is no longer dialed and receives nothing', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startTestMember({ id: b })
    await connect(left, right, { a, b })
    left.transport.removePeer(b)
    await until(() => right.transport.activeSince(a) === undefined)
    left.transport.send([message({ index: 1 })])
    expect(left.transport.activeSince(b)).toBeUndefined()
    left.transport.addPeer(b, [right.url])
    await until(() => left.transport.activeSince(b) !== undefined)
    left.transport.send([message({ index: 2 })])
    await right.message(({ index }) => index === 2)
    expect(receivedIndexes(right)).toEqual([2])
  })
})

describe('a snapshot', () => {
  const snapshot = {
    data: Buffer.from('{}'),
    metadata: {
      conf_state: {
        voters: [a],
        learners: [b],
        voters_outgoing: [],
        learners_next: [],
        auto_leave: false,
      },
      index: 42,
      term: 3,
    },
  }
  const snap = message({ type: MessageType.MsgSnap, term: 3, snapshot })

  function database(chunkCount: number, chunkBytes = 64 * 1024): SnapshotBody & { made: number } {
    const body = {
      made: 0,
      sizeBytes: chunkCount * chunkBytes,
      async *chunks() {
        for (let i = 0; i < chunkCount; i++) {
          body.made++
          yield Buffer.alloc(chunkBytes, i)
        }
      },
    }
    return body
  }

  async function startReceiver(receive: (body: AsyncIterable<Buffer>) => Promise<void>) {
    const heads: Message[] = []
    const right = await startTestMember({
      id: b,
      handlers: {
        async receiveSnapshot(head, body) {
          heads.push(head)
          await receive(body).finally(wakeWaiters)
        },
      },
    })
    return Object.assign(right, { heads })
  }

  test('is passed to Raft after its database has arrived, and is reported as successful', async () => {
    const chunks: Buffer[] = []
    let steppedAtEnd = -1
    await using left = await startTestMember({ id: a })
    await using right = await startReceiver(async (body) => {
      for await (const chunk of body) chunks.push(chunk)
      steppedAtEnd = right.received.length
    })
    left.transport.addPeer(b, [right.url])
    left.transport.sendSnapshot(snap, database(20))
    await until(() => left.snapshots.length > 0)
    expect(left.snapshots).toEqual([{ id: b, ok: true }])
    expect(steppedAtEnd).toBe(0)
    expect(right.received).toEqual(right.heads)
    expect(right.heads[0]?.snapshot).toEqual(snapshot)
    const expected = Buffer.concat(Array.from({ length: 20 }, (_, i) => Buffer.alloc(64 * 1024, i)))
    expect(Buffer.concat(chunks).equals(expected)).toBe(true)
  })

  test('that is shorter than announced fails on both sides', async () => {
    let problem: unknown
    await using left = await startTestMember({ id: a })
    await using right = await startReceiver(async (body) => {
      try {
        for await (const _ of body);
      } catch (error) {
        problem = error
        throw error
      }
    })
    left.transport.addPeer(b, [right.url])
    left.transport.sendSnapshot(snap, { ...database(3), sizeBytes: 4 * 64 * 1024 })
    await until(() => left.snapshots.length > 0 && problem !== undefined)
    expect(left.snapshots).toEqual([{ id: b, ok: false }])
    expect(right.received).toEqual([])
  })

  test('that the receiver cannot save is reported as failed', async () => {
    await using left = await startTestMember({ id: a })
    await using right = await startReceiver(async () => {
      throw new Error('no space left on device')
    })
    left.transport.addPeer(b, [right.url])
    left.transport.sendSnapshot(snap, database(100))
    await until(() => left.snapshots.length > 0)
    expect(left.snapshots).toEqual([{ id: b, ok: false }])
    expect(right.received).toEqual([])
  })

  test('is produced only as fast as the receiver reads it, and only one at a time', async () => {
    let release: () => void = () => {}
    const released = new Promise<void>((resolve) => {
      release = resolve
    })
    await using left = await startTestMember({ id: a })
    await using right = await startReceiver(async (body) => {
      await released
      for await (const _ of body);
    })
    left.transport.addPeer(b, [right.url])
    // Half of the chunks are more than the socket buffers hold.
    const chunkCount = repetitions({ always: 800, all: 2_000 })
    const large = database(chunkCount)
    left.transport.sendSnapshot(snap, large)
    await until(() => right.heads.length > 0)
    left.transport.sendSnapshot(snap, database(1))
    await until(() => left.snapshots.length > 0)
    expect(left.snapshots).toEqual([{ id: b, ok: false }])
    // The chunks produced so far fill the socket buffers; the rest have not been produced.
    expect(large.made).toBeLessThan(chunkCount / 2)
    release()
    await until(() => left.snapshots.length > 1)
    expect(left.snapshots.at(-1)).toEqual({ id: b, ok: true })
    expect(large.made).toBe(chunkCount)
  })

  test('to an unknown member is reported as failed', async () => {
    await using left = await startTestMember({ id: a })
    left.transport.sendSnapshot(snap, database(1))
    await until(() => left.snapshots.length > 0)
    expect(left.snapshots).toEqual([{ id: b, ok: false }])
  })
})

test('a stream delivers no message of a removed member', async () => {
  await using sender = await startTestMember({ id: 1n })
  await using receiver = await startTestMember({
    id: 2n,
    handlers: { isRemoved: (id) => id === 3n },
  })
  await connect(sender, receiver, { a: 1n, b: 2n })
  sender.transport.send([raftMessage({ from: 3n, to: 2n }), raftMessage({ from: 1n, to: 2n })])
  await receiver.message(({ from }) => from === 1n)
  expect(receiver.received.map(({ from }) => from)).toEqual([1n])
})
