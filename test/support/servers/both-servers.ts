// This harness runs the same compatibility tests on the bundled server and, if it is installed, on
// a real etcd. The tests expect what the real etcd does. Where releases differ, they look up the
// expected value by the version that the server reports.
import { BinaryReader } from '@bufbuild/protobuf/wire'
import { afterAll, beforeAll, describe } from 'vitest'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import type { Channel, ClientStream } from '../../../src/protocol/grpc/client/channel.js'
import type { ServerConfig } from '../../../src/server/config.js'
import { TokenClient } from '../clients/token-client.js'
import { openPlainChannel } from '../network/open-plain-channel.js'
import { startEmbedded } from './embedded.js'
import { defaultTimingFlags, describeWithEtcd, freePorts, startRealEtcd } from './real-etcd.js'
import { byVersion, type VersionDifference } from './version-differences.js'

/** The settings with which both servers are started. */
export interface ServerOptions {
  config?: Partial<ServerConfig>
  /** The same settings as etcd flags. */
  flags?: readonly string[]
}

export interface ServerUnderTest {
  readonly port: number
  readonly client: TokenClient
  /** A raw channel for manually encoded calls. */
  readonly channel: Channel
  /** Returns the value that is expected from this server's version. */
  forVersion<Before, Now>(
    row: Pick<VersionDifference<unknown>, 'since'> & { before: Before; now: Now },
  ): Before | Now
}

interface StartedServer extends AsyncDisposable {
  readonly port: number
}

/**
 * Declares the suite once for each server. `server()` is available from the suite's hooks onward.
 */
export function describeOnBothServers(
  options: ServerOptions,
  suite: (server: () => ServerUnderTest, kind: { isRealEtcd: boolean }) => void,
): void {
  const flags = [...defaultTimingFlags, ...(options.flags ?? [])]
  const start = { ours: () => startEmbedded(options), theirs: () => startRealEtcd({ flags }) }
  describe('the bundled server', () =>
    describeOnServer(start.ours, (server) => suite(server, { isRealEtcd: false })))
  describeWithEtcd('etcd', () =>
    describeOnServer(start.theirs, (server) => suite(server, { isRealEtcd: true })),
  )
}

function describeOnServer(
  start: () => Promise<StartedServer>,
  suite: (server: () => ServerUnderTest) => void,
): void {
  let started: StartedServer | undefined
  let server: (ServerUnderTest & AsyncDisposable) | undefined
  beforeAll(async () => {
    started = await start()
    server = await connectToServer(started.port)
  })
  afterAll(async () => {
    await server?.[Symbol.asyncDispose]()
    await started?.[Symbol.asyncDispose]()
  })
  suite(() => {
    if (server === undefined) throw new Error('nothing is started yet')
    return server
  })
}

export async function connectToServer(port: number): Promise<ServerUnderTest & AsyncDisposable> {
  const client = new TokenClient(port)
  const channel = openPlainChannel(port)
  const { version } = await client.call('Status', {})
  return {
    port,
    client,
    channel,
    forVersion: (row) => byVersion(version, row),
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]()
      await channel.close()
    },
  }
}

/** Returns two unsorted peer URLs, as config and as flags. The member ID is derived from them. */
export async function twoPeerUrls(): Promise<ServerOptions> {
  const [first = 0, second = 0] = (await freePorts(2)).toSorted((a, b) => b - a)
  const urls = [`http://127.0.0.1:${first}`, `http://127.0.0.1:${second}`]
  const initialCluster = urls.map((url) => `default=${url}`).join()
  return {
    config: { listenPeerUrls: urls, initialAdvertisePeerUrls: urls, initialCluster },
    flags: [
      `--listen-peer-urls=${urls}`,
      `--initial-advertise-peer-urls=${urls}`,
      `--initial-cluster=${initialCluster}`,
    ],
  }
}

/** A bidirectional stream that a test drives one message at a time. */
export class BidiStream<Request, Response> implements Disposable {
  readonly #stream: ClientStream
  readonly #responses: AsyncIterator<Buffer>
  readonly #request: rpc.MessageFns<Request>
  readonly #response: rpc.MessageFns<Response>
  /** The raw bytes of the last response. */
  bytes: Buffer = Buffer.alloc(0)

  constructor(
    stream: ClientStream,
    messages: readonly [rpc.MessageFns<Request>, rpc.MessageFns<Response>],
  ) {
    this.#stream = stream
    this.#responses = stream[Symbol.asyncIterator]()
    ;[this.#request, this.#response] = messages
  }

  send(request: rpc.DeepPartial<Request>): Promise<void> {
    const message = this.#request.fromPartial(request)
    return this.#stream.write(this.#request.encode(message).finish())
  }

  async next(): Promise<Response> {
    const { value, done } = await this.#responses.next()
    if (done) throw new Error('the stream has ended')
    this.bytes = value
    return this.#response.decode(value)
  }

  /** Resolves when the server ends the stream with status OK. */
  async ended(): Promise<void> {
    const { done } = await this.#responses.next()
    if (!done) throw new Error('the stream is still open')
  }

  endRequests(): void {
    this.#stream.end()
  }

  [Symbol.dispose](): void {
    this.#stream.cancel()
  }
}

export class WatchTestStream extends BidiStream<rpc.WatchRequest, rpc.WatchResponse> {
  constructor(
    { channel }: Pick<ServerUnderTest, 'channel'>,
    metadata: Record<string, string> = {},
  ) {
    const stream = channel.stream('/etcdserverpb.Watch/Watch', { metadata })
    super(stream, [rpc.WatchRequest, rpc.WatchResponse])
  }

  async create(request: rpc.DeepPartial<rpc.WatchCreateRequest>): Promise<rpc.WatchResponse> {
    await this.send({ create_request: request })
    return this.next()
  }
}

export function keepAlives({
  channel,
}: ServerUnderTest): BidiStream<rpc.LeaseKeepAliveRequest, rpc.LeaseKeepAliveResponse> {
  const stream = channel.stream('/etcdserverpb.Lease/LeaseKeepAlive')
  return new BidiStream(stream, [rpc.LeaseKeepAliveRequest, rpc.LeaseKeepAliveResponse])
}

/** Yields the responses to one request, which is empty by default. */
export async function* serverStream(
  { channel }: ServerUnderTest,
  path: string,
  request: Uint8Array = Buffer.alloc(0),
): AsyncGenerator<Buffer> {
  const stream = channel.stream(path)
  await stream.write(request)
  stream.end()
  yield* stream
}

/** Returns the field numbers that are present in an encoded message. */
export function fieldsOnWire(message: Uint8Array): number[] {
  const reader = new BinaryReader(message)
  const numbers: number[] = []
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag()
    numbers.push(number)
    reader.skip(type)
  }
  return numbers
}

export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')

/** Formats the events of a response, as in `put a=1` and `delete a`. */
export const events = ({ events: all }: rpc.WatchResponse): string[] =>
  all.map(({ type, kv }) =>
    type === 0 ? `put ${kv?.key.toString('latin1')}=${kv?.value}` : `delete ${kv?.key}`,
  )

export const put = (key: string, value = 'v') => ({
  request_put: { key: bytes(key), value: bytes(value) },
})
export const del = (key: string, end = '') => ({
  request_delete_range: { key: bytes(key), range_end: bytes(end) },
})
export const get = (key: string, end = '') => ({
  request_range: { key: bytes(key), range_end: bytes(end) },
})

/**
 * Matches the outcome of an expired call, reported by the client's timer or by an older server's
 * handler.
 */
export const deadlineExceededPattern = /^(DeadlineExceeded|Unknown): context deadline exceeded$/
