// Tests that a write which may have been proposed gets no response that etcd's Go client repeats,
// and that a write with such a response is never applied. `scripts/chaos/go-client.ts` runs the
// real client.
import { describe, expect, onTestFinished, test } from 'vitest'
import { PutRequest } from '../../src/protocol/etcd/gen/rpc.js'
import { errorCode } from '../../src/protocol/grpc/h2/frames.js'
import { HpackDecoder } from '../../src/protocol/grpc/h2/hpack-decoder.js'
import { frameMessage } from '../../src/protocol/grpc/message-framing.js'
import { Status } from '../../src/protocol/grpc/status.js'
import type { ServerConfig } from '../../src/server/config.js'
import type { Server } from '../../src/server/server.js'
import { bytes } from '../support/bytes.js'
import { TokenClient } from '../support/clients/token-client.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { ignoreStalls } from '../support/clocks/stalls.js'
import { serve } from '../support/grpc/harness.js'
import {
  callHeadersFrame,
  endHeaders,
  endStream,
  type Frame,
  frameBytes,
  frameType,
  RawHttp2,
} from '../support/network/raw-http2.js'
import { eventually } from '../support/servers/cluster.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { createInProcessMembers, dropMessages } from '../support/servers/in-process-members.js'

ignoreStalls()

const putPath = '/etcdserverpb.KV/Put'

/** What the client has received for a call. All of it is missing if the connection just broke. */
interface CallEnd {
  status?: number
  message?: string
  resetCode?: number
  /** The last stream ID of the last GOAWAY. */
  lastStreamId?: number
}

/** After these errors, the client repeats a write with a new token or on another endpoint. */
const repeatedMessages = [
  'etcdserver: invalid auth token',
  'etcdserver: revision of auth store is old',
  'etcdserver: user name is empty',
  'etcdserver: rpc not supported for learner',
  'there is no address available',
  'there is no connection available',
]

/** Returns whether etcd's client, or grpc-go below it, repeats a write that has time left. */
const isRepeated = (stream: number, end: CallEnd): boolean =>
  (end.status === undefined && stream > (end.lastStreamId ?? stream)) ||
  end.resetCode === errorCode.refusedStream ||
  end.resetCode === errorCode.cancel ||
  end.status === Status.canceled ||
  end.status === Status.deadlineExceeded ||
  repeatedMessages.includes(end.message ?? '')

/** A connection that sends puts, and decodes the frames that end them. */
async function connect(port: number) {
  const connection = await RawHttp2.connect(port)
  onTestFinished(() => connection[Symbol.dispose]())
  const isEndOf = (id: number) => (frame: Frame) =>
    frame.stream === id && (frame.type === frameType.reset || (frame.flags & endStream) !== 0)
  return {
    connection,
    hasEnded: (stream: number) => connection.received.some(isEndOf(stream)),
    put(stream: number, key: string, metadata = {}): Promise<void> {
      const request = PutRequest.encode(PutRequest.fromPartial({ key: bytes(key) })).finish()
      const data = { stream, flags: endStream, payload: frameMessage(request) }
      const headers = callHeadersFrame(putPath, stream, endHeaders, metadata)
      return connection.send(headers, frameBytes(frameType.data, data))
    },
    async endOf(id: number): Promise<CallEnd> {
      const lastFrame = await connection.frame(isEndOf(id))
      const decoder = new HpackDecoder({ maxHeaderListBytes: 2 ** 20 })
      const end: CallEnd = {}
      for (const frame of connection.received) {
        const { type, payload } = frame
        if (type === frameType.goaway) end.lastStreamId = payload.readUInt32BE(0)
        if (type === frameType.reset && frame === lastFrame) end.resetCode = payload.readUInt32BE(0)
        if (type !== frameType.headers) continue
        const { headers } = decoder.decode(payload, 0, payload.length)
        if (frame !== lastFrame) continue
        end.status = Number(headers['grpc-status'])
        end.message = headers['grpc-message'] ?? ''
      }
      return end
    },
  }
}

function tokenClient(port: number): TokenClient {
  const client = new TokenClient(port)
  onTestFinished(() => client[Symbol.asyncDispose]())
  return client
}

/** Returns each key with its version. The write before the read follows all earlier proposals. */
async function versions(client: TokenClient, token?: string): Promise<string[]> {
  await client.call('DeleteRange', { key: bytes('missing') }, token)
  const { kvs } = await client.call('Range', { key: bytes('a'), range_end: bytes('z') }, token)
  return kvs.map(({ key, version }) => `${key} ${version}`)
}

/** Starts two members. After `loseQuorum`, the leader proposes writes but cannot commit them. */
async function startCluster(config: Partial<ServerConfig> = {}) {
  const members = await createInProcessMembers(2)
  onTestFinished(() => members[Symbol.asyncDispose]())
  const settings = { electionTimeoutMs: 1000, bcryptCost: 4, ...config }
  const servers = await Promise.all([0, 1].map((at) => members.start(at, settings)))
  const isLeader = ({ service, memberId }: Server) => service.node.leader === memberId
  const [leader, follower] = servers.toSorted((a, b) => Number(isLeader(b)) - Number(isLeader(a)))
  if (leader === undefined || follower === undefined) throw new Error('a member is missing')
  const port = Number(new URL(leader.endpoints[0] ?? '').port)
  return {
    ...(await connect(port)),
    leader,
    client: tokenClient(port),
    kill: () => members.kill(leader),
    loseQuorum: () => dropMessages(leader, follower),
    untilPending: (count: number) =>
      eventually(
        'proposals',
        async () => leader.service.proposer.pendingCount >= count || undefined,
      ),
  }
}

type Cluster = Awaited<ReturnType<typeof startCluster>>

const repeat = (count: number, frame: Buffer) => Array.from({ length: count }, () => frame)

describe('a proposed write', () => {
  test.each<[string, (cluster: Cluster) => unknown, CallEnd]>([
    [
      'the leader steps down and the server times out',
      () => {},
      { status: Status.unavailable, message: expect.stringContaining('request timed out') },
    ],
    ['the server stops', ({ leader }) => leader.close(), { lastStreamId: expect.any(Number) }],
    ['the server is killed', ({ kill }) => kill(), {}],
    [
      'the client pings too often',
      ({ connection }) =>
        connection.send(...repeat(5, frameBytes(frameType.ping, { payload: Buffer.alloc(8) }))),
      { lastStreamId: 1 },
    ],
    [
      'the connection has a protocol error',
      ({ connection }) => connection.send(frameBytes(frameType.data, { stream: 0 })),
      { lastStreamId: 1 },
    ],
  ])('is not repeated if %s', async (_, disturb, expected) => {
    const cluster = await startCluster()
    cluster.loseQuorum()
    await cluster.put(1, 'key', { hasleader: 'true' })
    await cluster.untilPending(1)
    await disturb(cluster)
    const end = await cluster.endOf(1)
    expect(end).toMatchObject(expected)
    expect(isRepeated(1, end)).toBe(false)
  })

  test('is not repeated after the final GOAWAY, and a later write never starts', async () => {
    const cluster = await startCluster()
    const { connection, leader } = cluster
    const partition = cluster.loseQuorum()
    await cluster.put(1, 'early')
    await cluster.untilPending(1)
    const closed = leader.close()
    const ping = await connection.frame(({ type, flags }) => type === frameType.ping && flags === 0)
    await connection.send(frameBytes(frameType.ping, { flags: 1, payload: ping?.payload }))
    await cluster.put(3, 'late')
    expect(await cluster.endOf(3)).toEqual({ lastStreamId: 1, resetCode: errorCode.refusedStream })
    expect(leader.service.proposer.pendingCount).toBeLessThan(2)
    partition.heal()
    expect(isRepeated(1, await cluster.endOf(1))).toBe(false)
    await closed
  })

  test('is not refused for the limit of streams, and a refused write never starts', async () => {
    const cluster = await startCluster({ maxConcurrentStreams: 1 })
    const partition = cluster.loseQuorum()
    await cluster.put(1, 'accepted')
    await cluster.put(3, 'refused')
    expect(isRepeated(3, await cluster.endOf(3))).toBe(true)
    partition.heal()
    expect(await cluster.endOf(1)).toMatchObject({ status: Status.ok })
    expect(await versions(cluster.client)).toEqual(['accepted 1'])
  })

  test('is either applied or repeated if its token is invalidated meanwhile', async () => {
    const cluster = await startCluster()
    const { client } = cluster
    await client.call('UserAdd', { name: 'root', password: 'old' })
    await client.call('UserGrantRole', { user: 'root', role: 'root' })
    await client.call('AuthEnable', {})
    const token = await client.logIn('root', 'old')
    const partition = cluster.loseQuorum()
    await cluster.put(1, 'before', { token })
    await cluster.untilPending(1)
    const changed = client.call('UserChangePassword', { name: 'root', password: 'new' }, token)
    await cluster.untilPending(2)
    await cluster.put(3, 'after', { token })
    await cluster.untilPending(3)
    partition.heal()
    await changed
    expect(await cluster.endOf(1)).toMatchObject({ status: Status.ok })
    expect(isRepeated(3, await cluster.endOf(3))).toBe(true)
    expect(await versions(client, await client.logIn('root', 'new'))).toEqual(['before 1'])
  })
})

describe('a deadline', () => {
  test('is reported only when all of the timeout has passed', async () => {
    const clock = createManualClock()
    const handle = () => new Promise<never>(() => {})
    const { port } = await serve({ [putPath]: { kind: 'unary', handle } }, { clock })
    const { connection, put, hasEnded, endOf } = await connect(port)
    await put(1, 'key', { 'grpc-timeout': '99990u' })
    await connection.settled()
    clock.advance(99.98)
    connection.received.length = 0
    await connection.settled()
    expect(hasEnded(1)).toBe(false)
    clock.advance(0.02)
    expect(await endOf(1)).toMatchObject({ status: Status.deadlineExceeded })
  })

  test.each(['0n', '0S'])('of %s starts no write', async (timeout) => {
    await using server = await startEmbedded({ storage: 'memory' })
    const { put, endOf } = await connect(server.port)
    await put(1, 'late', { 'grpc-timeout': timeout })
    await put(3, 'timely', { 'grpc-timeout': '1H' })
    expect(await endOf(1)).toMatchObject({ status: Status.deadlineExceeded })
    expect(await endOf(3)).toMatchObject({ status: Status.ok })
    expect(await versions(tokenClient(server.port))).toEqual(['timely 1'])
  })
})
