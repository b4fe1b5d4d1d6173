// Tests the time-dependent behavior of the peer transport with a manual clock: link heartbeats,
// read timeouts, redialing and stalled peers.
import { once } from 'node:events'
import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import { hexId } from '../../../src/protocol/etcd/ids.js'
import { createMessageEncoder, encodeFramed } from '../../../src/server/peer/message-stream.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { freePorts } from '../../support/network/free-ports.js'
import { loopbackTurn } from '../../support/network/loopback-turn.js'
import {
  clusterId,
  raftMessage,
  startTestMember,
  type TestMember,
  until,
  wakeWaiters,
} from './test-members.js'

const a = 0x10bbd00daf2ae0e1n
const b = 0xe4b8b1d2c3a4f506n
const message = (index: number) => raftMessage({ from: a, to: b, index })

const cleanups: (() => void)[] = []
afterEach(() => {
  for (const close of cleanups.splice(0)) close()
})

/** Starts a scripted peer that records every request and handles it with `serve`. */
async function startPeer(serve: http.RequestListener) {
  const requests: string[] = []
  const server = http.createServer((request, response) => {
    requests.push(request.url ?? '')
    wakeWaiters()
    serve(request, response)
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  cleanups.push(() => {
    server.closeAllConnections()
    server.close()
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const dials = (kind: string) =>
    requests.filter((path) => path.includes(`/stream/${kind}/`)).length
  return { url, requests, dials }
}

/** Opens a stream to the test member, as member `b` would. */
async function dial(member: TestMember, kind = 'message') {
  const request = http.get({
    host: '127.0.0.1',
    port: member.port,
    path: `/raft/stream/${kind}/${hexId(b)}`,
    agent: false,
    headers: {
      'X-Server-Version': '3.4.23',
      'X-Min-Cluster-Version': '3.0.0',
      'X-Etcd-Cluster-ID': hexId(clusterId),
      'X-Raft-To': hexId(a),
    },
  })
  cleanups.push(() => request.destroy())
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  expect(response.statusCode).toBe(200)
  const state = { bytes: Buffer.alloc(0), isEnded: false, isBroken: false, response }
  const note = (change: () => void) => () => {
    change()
    wakeWaiters()
  }
  request.on(
    'error',
    note(() => Object.assign(state, { isBroken: true })),
  )
  response.on(
    'error',
    note(() => Object.assign(state, { isBroken: true })),
  )
  response.on(
    'end',
    note(() => Object.assign(state, { isEnded: true })),
  )
  return Object.assign(state, {
    /** Starts collecting the incoming bytes. */
    read(): typeof state {
      response.on('data', (bytes: Buffer) => {
        state.bytes = Buffer.concat([state.bytes, bytes])
        wakeWaiters()
      })
      return state
    },
  })
}

/** Accepts streams and never writes to them. */
const silent: http.RequestListener = (_, response) => {
  response.writeHead(200)
  response.flushHeaders()
}

describe('a stream dialed by a peer', () => {
  test.each([
    ['message', Buffer.from(createMessageEncoder().heartbeat)],
    ['msgapp', Buffer.from([0])],
  ])(
    'of kind %s sends three heartbeats in five seconds, also between messages',
    async (kind, heartbeat) => {
      const clock = createManualClock()
      await using member = await startTestMember({ id: a, clock })
      member.transport.addPeer(b, ['http://127.0.0.1:1'])
      const stream = (await dial(member, kind)).read()
      clock.advance(5_000)
      await until(() => stream.bytes.length >= 3 * heartbeat.length)
      expect(stream.bytes).toEqual(Buffer.concat([heartbeat, heartbeat, heartbeat]))
      const append = raftMessage({ from: a, to: b, type: MessageType.MsgApp, index: 1 })
      member.transport.send([append])
      await until(() => stream.bytes.length > 3 * heartbeat.length)
      clock.advance(1_667)
      await until(() => stream.bytes.subarray(-heartbeat.length).equals(heartbeat))
    },
  )

  test('ends cleanly and is replaced when the peer dials again', async () => {
    await using member = await startTestMember({ id: a })
    member.transport.addPeer(b, ['http://127.0.0.1:1'])
    const first = (await dial(member)).read()
    const second = (await dial(member)).read()
    await until(() => first.isEnded)
    member.transport.send([message(7)])
    await until(() => second.bytes.length > 0)
    expect(second.bytes).toEqual(Buffer.concat(encodeFramed(message(7))))
    expect([first.bytes.length, first.isBroken]).toEqual([0, false])
  })

  test('has a bounded buffer for a peer that does not read, and closes after five seconds', async () => {
    const clock = createManualClock()
    await using member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, ['http://127.0.0.1:1'])
    const stream = await dial(member)
    // This is more than the socket buffers hold, so the stream stalls. Nothing is reported yet.
    const Data = Buffer.alloc(1024 * 1024)
    const entries = [{ Type: 0 as const, Term: 1, Index: 1, Data }]
    for (let i = 0; i < 64; i++) member.transport.send([{ ...message(i), entries }])
    await new Promise((resolve) => setImmediate(resolve))
    expect(member.unreachable).toEqual([])
    for (let i = 0; i < 4_200; i++) member.transport.send([message(i)])
    await until(() => member.unreachable.length > 0)
    clock.advance(5_000)
    await until(() => stream.isBroken || stream.response.destroyed || member.unreachable.length > 1)
    stream.read()
    await until(() => stream.isBroken)
    // A new stream starts with an empty queue.
    const next = (await dial(member)).read()
    member.transport.send([message(8)])
    await until(() => next.bytes.length > 0)
    expect(next.bytes).toEqual(Buffer.concat(encodeFramed(message(8))))
  })
})

describe('a stream dialed to a peer', () => {
  test('is closed and redialed after five seconds without data', async () => {
    const clock = createManualClock()
    const peer = await startPeer(silent)
    await using member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, [peer.url])
    await dial(member)
    await until(() => member.transport.activeSince(b) !== undefined)
    clock.advance(4_999)
    expect(member.transport.activeSince(b)).toBe(0)
    clock.advance(1)
    await until(() => member.transport.activeSince(b) === undefined)
    await advanceUntilDialed(clock, () => peer.dials('message') >= 2, 100)
  })

  test('is redialed every 100 ms, with all headers, while the peer does not know the member', async () => {
    const clock = createManualClock()
    let headers: http.IncomingHttpHeaders = {}
    const peer = await startPeer((request, response) => {
      headers = request.headers
      response.writeHead(404).end('error sender not found\n')
    })
    await using member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, [peer.url])
    // Both streams are waiting to retry, and no other timer is due that soon.
    await until(() => clock.pending().filter((delayMs) => delayMs <= 100).length === 2)
    for (let count = 2; count < 6; count++) {
      await advanceUntilDialed(clock, () => peer.dials('message') >= count, 100)
    }
    expect(headers).toMatchObject({
      'x-server-from': hexId(a),
      'x-server-version': '3.4.23',
      'x-min-cluster-version': '3.0.0',
      'x-etcd-cluster-id': hexId(clusterId),
      'x-raft-to': hexId(b),
      'x-peerurls': member.url,
    })
  })

  test('is never redialed after the peer reports that the member was removed', async () => {
    const clock = createManualClock()
    const peer = await startPeer((_, response) => {
      response.writeHead(410).end('removed member\n')
    })
    await using member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, [peer.url])
    await until(() => member.removedCount === 1 && peer.requests.length === 2)
    clock.advance(2_000)
    expect(peer.requests.filter((path) => path.includes('stream'))).toHaveLength(2)
  })

  test('stays open as long as data arrives in time', async () => {
    const clock = createManualClock()
    const streams: http.ServerResponse[] = []
    const peer = await startPeer((request, response) => {
      silent(request, response)
      if (request.url?.includes('/message/')) streams.push(response)
    })
    await using member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, [peer.url])
    await dial(member)
    await until(() => member.transport.activeSince(b) !== undefined)
    for (let index = 1; index < 4; index++) {
      clock.advance(4_000)
      const frames = encodeFramed(raftMessage({ from: b, to: a, index }))
      for (const stream of streams) stream.write(Buffer.concat(frames))
      await member.message((message) => message.index === index)
    }
    expect(member.transport.activeSince(b)).toBe(0)
    expect(peer.dials('message')).toBe(1)
  })

  test('delivers only messages addressed to this member', async () => {
    const peer = await startPeer((request, response) => {
      response.writeHead(200)
      if (!request.url?.includes('/message/')) return
      const toOther = raftMessage({ from: b, to: 77n, index: 1 })
      const toUs = raftMessage({ from: b, to: a, index: 2 })
      response.write(Buffer.concat([...encodeFramed(toOther), ...encodeFramed(toUs)]))
    })
    await using member = await startTestMember({ id: a })
    member.transport.addPeer(b, [peer.url])
    await member.message(({ index }) => index === 2)
    expect(member.received).toHaveLength(1)
  })

  test('is closed and redialed when it carries malformed data', async () => {
    const clock = createManualClock()
    const peer = await startPeer((_, response) => {
      response.writeHead(200)
      response.write(Buffer.alloc(64, 0xff))
    })
    await using member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, [peer.url])
    await advanceUntilDialed(
      clock,
      () => peer.dials('message') >= 2 && peer.dials('msgapp') >= 2,
      100,
    )
    expect(member.received).toEqual([])
  })
})

test('an unreachable peer is logged as info at first, and a peer that returns an error as a warning', async () => {
  const clock = createManualClock()
  const levels: string[] = []
  const note = (level: string) => (msg: string) => {
    if (msg.startsWith('peer stream is down')) levels.push(level)
    wakeWaiters()
  }
  const log = { debug: wakeWaiters, info: note('info'), warn: note('warn'), error: note('error') }
  await using member = await startTestMember({ id: a, clock, parts: { log } })
  const [port] = await freePorts(1)
  const urls = [`http://127.0.0.1:${port}`]
  member.transport.addPeer(b, urls)
  await until(() => levels.length === 2)
  const peer = await startPeer((_, response) => response.writeHead(500).end())
  member.transport.updatePeer(b, [peer.url])
  clock.advance(100)
  await until(() => levels.length === 4)
  expect(levels).toEqual(['info', 'info', 'warn', 'warn'])
})

test('a peer is probed every four seconds, over a pooled and a new connection', async () => {
  const clock = createManualClock()
  const peer = await startPeer((request, response) => {
    if (request.url === '/raft/probing') response.end('{"OK":true,"Now":"2026-01-01T00:00:00Z"}\n')
    else silent(request, response)
  })
  await using member = await startTestMember({ id: a, clock })
  member.transport.addPeer(b, [peer.url])
  clock.advance(4_000)
  await until(() => peer.requests.filter((path) => path === '/raft/probing').length === 2)
})

describe('messages sent as HTTP requests', () => {
  test('are queued up to a limit and then dropped', async () => {
    const waiting: http.ServerResponse[] = []
    const peer = await startPeer((_, response) => {
      waiting.push(response)
    })
    await using member = await startTestMember({ id: a })
    member.transport.addRemote(b, [peer.url])
    for (let i = 0; i < 4 + 64; i++) member.transport.send([message(i)])
    await until(() => waiting.length === 4)
    expect(member.unreachable).toEqual([])
    member.transport.send([message(100)])
    await until(() => member.unreachable.length === 1)
    for (let done = 0; done < 4 + 64; done++) {
      await until(() => waiting.length > done)
      waiting[done]?.writeHead(204).end()
    }
    expect(member.unreachable).toEqual([b])
    expect(peer.requests).toHaveLength(4 + 64)
  })

  test('time out when the peer stalls', async () => {
    const clock = createManualClock()
    const peer = await startPeer(() => {})
    await using member = await startTestMember({ id: a, clock })
    member.transport.addRemote(b, [peer.url])
    member.transport.send([message(1)])
    await until(() => peer.requests.length === 1)
    clock.advance(10_000)
    await until(() => member.unreachable.length === 1)
  })
})

describe('a snapshot sent to a disconnected peer', () => {
  const snapshot = {
    data: Buffer.alloc(0),
    metadata: { index: 42, term: 3, conf_state: undefined },
  }
  const snap = raftMessage({ from: a, to: b, type: MessageType.MsgSnap, snapshot })
  const database = {
    sizeBytes: 5,
    async *chunks() {
      yield Buffer.from('whole')
    },
  }

  test('fails if the TLS handshake does not finish within the dial timeout', async () => {
    let dialCount = 0
    const server = net.createServer((socket) => {
      dialCount++
      socket.on('error', () => {})
      cleanups.push(() => socket.destroy())
      wakeWaiters()
    })
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    cleanups.push(() => server.close())
    const clock = createManualClock()
    await using member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, [`https://127.0.0.1:${(server.address() as AddressInfo).port}`])
    await until(() => dialCount === 2)
    member.transport.sendSnapshot(snap, database)
    await until(() => dialCount === 3)
    clock.advance(2_000)
    await until(() => member.snapshots.length > 0)
    expect(member.snapshots).toEqual([{ id: b, ok: false }])
  })

  /**
   * Sets up a peer that has received the whole database but has not responded, and whose streams
   * went down and came back up.
   */
  async function interruptedSnapshot() {
    const clock = createManualClock()
    let snapshotResponse: http.ServerResponse | undefined
    const peer = await startPeer((request, response) => {
      if (request.url !== '/raft/snapshot') return silent(request, response)
      request.resume().on('end', () => {
        snapshotResponse = response
        wakeWaiters()
      })
    })
    const member = await startTestMember({ id: a, clock })
    member.transport.addPeer(b, [peer.url])
    await dial(member)
    await until(() => member.transport.activeSince(b) !== undefined)
    member.transport.sendSnapshot(snap, database)
    await until(() => snapshotResponse !== undefined)
    clock.advance(5_000)
    await until(() => member.transport.activeSince(b) === undefined)
    expect(member.snapshots).toEqual([])
    await dial(member)
    while (member.transport.activeSince(b) === undefined) {
      clock.advance(100)
      await loopbackTurn()
    }
    return { end: member, clock, snapshotResponse }
  }

  test('is aborted if the peer reconnects and the transfer makes no progress', async () => {
    const { end: member, clock } = await interruptedSnapshot()
    await using _ = member
    clock.advance(500)
    await until(() => member.snapshots.length > 0)
    expect(member.snapshots).toEqual([{ id: b, ok: false }])
  })

  test('is not aborted if the peer was only busy', async () => {
    const { end: member, clock, snapshotResponse } = await interruptedSnapshot()
    await using _ = member
    snapshotResponse?.writeHead(204).end()
    await until(() => member.snapshots.length > 0)
    clock.advance(500)
    expect(member.snapshots).toEqual([{ id: b, ok: true }])
  })
})

/** Advances the clock in steps until the peer has been dialed. */
async function advanceUntilDialed(
  clock: ReturnType<typeof createManualClock>,
  isDialed: () => boolean,
  stepMs: number,
): Promise<void> {
  while (!isDialed()) {
    clock.advance(stepMs)
    await loopbackTurn()
  }
}

test.each([
  ['cannot process message from removed member', 1],
  ['cannot process message to mismatch member', 0],
])('a posted message that etcd rejects with "%s" reports %i removals', async (text, count) => {
  const peer = await startPeer((_, response) => {
    response.writeHead(403).end(JSON.stringify({ message: text }))
  })
  await using member = await startTestMember({ id: a, clock: createManualClock() })
  member.transport.addRemote(b, [peer.url])
  member.transport.send([message(1)])
  await until(() => member.unreachable.length > 0)
  expect(member.removedCount).toBe(count)
})
