// Tests the gRPC client against node:http2 (nghttp2) servers. All kinds of calls run concurrently
// through a proxy that splits the bytes arbitrarily, with small windows and header tables, long
// headers, and settings that change during the calls. Padding is covered by the randomized HTTP/2
// client tests.
import { once } from 'node:events'
import http2, {
  constants,
  type Http2Session,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2'
import net from 'node:net'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Channel } from '../../../../src/protocol/grpc/client/channel.js'
import { frameMessage, frameMessages } from '../../../../src/protocol/grpc/message-framing.js'
import { openPlainChannel } from '../../../support/network/open-plain-channel.js'
import { repetitions } from '../../../support/runner/repetitions.js'

interface PeerConfig {
  settings: http2.Settings
  /** The settings updates that the server sends, one with each response. */
  changes: http2.Settings[]
  /** The sizes of the chunks in which the proxy forwards bytes. The list is used cyclically. */
  chunkSizes: number[]
  messages: number[]
}

const smallTable = fc.constantFrom(0, 64, 200, 4096, 65_536)
const window = fc.constantFrom(100, 3000, 16_384, 65_535, 1_000_000)
const streams = fc.constantFrom(1, 2, 100)
const flow = { initialWindowSize: window, headerTableSize: smallTable }
const settings = fc.record({ ...flow, maxConcurrentStreams: streams }, { requiredKeys: [] })
const peer: fc.Arbitrary<PeerConfig> = fc.record({
  settings,
  changes: fc.array(fc.record(flow, { requiredKeys: [] }), { maxLength: 5 }),
  chunkSizes: fc.array(
    fc.oneof(fc.integer({ min: 1, max: 30 }), fc.constantFrom(9, 5000, 65_536)),
    {
      minLength: 1,
      maxLength: 6,
    },
  ),
  messages: fc.array(fc.oneof(fc.nat(40), fc.constantFrom(0, 999, 16_379, 40_000)), {
    minLength: 1,
    maxLength: 3,
  }),
})

/** Forwards data in chunks of the given sizes, one chunk per event loop turn. */
async function forward(
  from: net.Socket,
  to: net.Socket,
  chunkSizes: readonly number[],
): Promise<void> {
  let at = 0
  for await (const chunk of from as AsyncIterable<Buffer>) {
    for (let done = 0; done < chunk.length; ) {
      // Enforce a minimum size, because many one-byte chunks would make the test too slow.
      const size = Math.max(
        chunkSizes[at++ % chunkSizes.length] ?? 1,
        Math.floor(chunk.length / 50),
      )
      to.write(chunk.subarray(done, done + size))
      done += size
      await new Promise((resolve) => setImmediate(resolve))
    }
  }
  to.end()
}

const ok = { ':status': 200, 'content-type': 'application/grpc' }
const long = 'x'.repeat(20_000)
const nothing = Buffer.alloc(0)

/** Sends the kind of response that the request path selects. */
function respondByPath(stream: ServerHttp2Stream, path: string): void {
  stream.on('error', () => {})
  stream.on('wantTrailers', () => {
    // The long trailer does not fit in one frame, so it needs CONTINUATION frames.
    stream.sendTrailers({ 'grpc-status': '0', 'x-long': path === '/t.S/Long' ? long : 'short' })
  })
  stream.respond(ok, { waitForTrailers: true })
  if (path === '/t.S/Count') {
    let bytes = 0
    stream.on('data', (data: Buffer) => {
      bytes += data.length
    })
    stream.on('end', () => stream.end(frameMessage(Buffer.from(`${bytes}`))))
    return
  }
  stream.pipe(stream)
}

async function startPeer({ settings, changes, chunkSizes }: PeerConfig) {
  const server = http2.createServer({ settings })
  const sessions: ServerHttp2Session[] = []
  const sockets: net.Socket[] = []
  let count = 0
  server.on('session', (session) => sessions.push(session))
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    const change = changes[count++]
    if (change !== undefined) stream.session?.settings(change)
    respondByPath(stream, String(headers[':path']))
  })
  const proxy = net.createServer({ noDelay: true }, (clientSocket) => {
    const serverSocket = net.connect({ port: portOf(server), host: '127.0.0.1', noDelay: true })
    sockets.push(clientSocket, serverSocket)
    for (const socket of [clientSocket, serverSocket]) socket.on('error', () => {})
    void forward(clientSocket, serverSocket, chunkSizes).catch(() => {})
    void forward(serverSocket, clientSocket, chunkSizes).catch(() => {})
  })
  for (const each of [server, proxy]) {
    each.listen(0, '127.0.0.1')
    await once(each, 'listening')
  }
  return {
    port: portOf(proxy),
    close() {
      for (const session of sessions) session.destroy()
      for (const socket of sockets) socket.destroy()
      server.close()
      proxy.close()
    },
  }
}

const portOf = (server: net.Server): number => (server.address() as net.AddressInfo).port

const messageOf = (size: number, at: number): Buffer => Buffer.alloc(size, 65 + (at % 26))

async function checkAllCallKinds(channel: Channel, sizes: readonly number[]): Promise<void> {
  const messages = sizes.map(messageOf)
  const unary = messages.flatMap((message) =>
    ['/t.S/Echo', '/t.S/Long'].map(async (path) => {
      expect((await channel.unary(path, message)).equals(message)).toBe(true)
    }),
  )
  const upload = async () => {
    const stream = channel.stream('/t.S/Count')
    for (const message of messages) await stream.write(message)
    stream.end()
    const responses: string[] = []
    for await (const message of stream) responses.push(String(message))
    expect(responses).toEqual([`${frameMessages(messages).length}`])
  }
  const chat = async () => {
    const stream = channel.stream('/t.S/Chat')
    const writing = (async () => {
      for (const message of messages) await stream.write(message)
      stream.end()
    })()
    let at = 0
    for await (const message of stream) expect(message.equals(messages[at++] ?? nothing)).toBe(true)
    await writing
    expect(at).toBe(messages.length)
  }
  await Promise.all([...unary, upload(), chat(), chat()])
}

test('every kind of call succeeds with any server settings and any chunk boundaries', async () => {
  await fc.assert(
    fc.asyncProperty(peer, async (peerConfig) => {
      const { port, close } = await startPeer(peerConfig)
      const channel = openPlainChannel(port)
      try {
        await checkAllCallKinds(channel, peerConfig.messages)
      } finally {
        await channel.close()
        close()
      }
    }),
    { numRuns: repetitions({ always: 1, all: 6 }) },
  )
})

/**
 * Starts a server that applies the next of `behaviors` to each request (0: GOAWAY, 1: refuse, 2:
 * disconnect, otherwise respond) and records the requests that it processed.
 */
async function startUnreliableServer(behaviors: readonly number[]) {
  const seen: string[] = []
  const sockets: net.Socket[] = []
  /**
   * For each session, these maps hold the last stream ID that was processed and the last stream ID
   * announced in GOAWAY.
   */
  const lastProcessedIds = new Map<Http2Session, number>()
  const goawayLastIds = new Map<Http2Session, number>()
  let count = 0
  const refuse = (stream: ServerHttp2Stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM)
  const sendGoaway = (session: Http2Session) => {
    const last = lastProcessedIds.get(session) ?? 0
    // node:http2 treats a last stream ID of 0 as covering all received streams.
    if (session.destroyed || goawayLastIds.has(session) || last === 0) return
    goawayLastIds.set(session, last)
    session.goaway(constants.NGHTTP2_NO_ERROR, last)
  }
  const server = http2.createServer()
  server.on('connection', (socket) => sockets.push(socket))
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {})
    let text = ''
    stream.on('data', (data: Buffer) => {
      text += data.subarray(5).toString()
    })
    stream.on('end', () => {
      const { session, id = 0 } = stream
      if (session === undefined || id > (goawayLastIds.get(session) ?? id)) return
      const behavior = behaviors[count++ % behaviors.length]
      // Defer the GOAWAY, because node:http2 cannot handle it in the same event loop turn.
      if (behavior === 0) setImmediate(() => sendGoaway(session))
      if (behavior === 1) {
        refuse(stream)
        return
      }
      seen.push(text)
      lastProcessedIds.set(session, Math.max(id, lastProcessedIds.get(session) ?? 0))
      if (behavior === 2) setImmediate(() => sockets.at(-1)?.destroy())
      else respondWithText(stream, text)
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const close = () => {
    for (const socket of sockets) socket.destroy()
    server.close()
  }
  return { port: portOf(server), seen, close }
}

test('no call is processed twice when the server randomly sends GOAWAY, refuses or disconnects', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat(7), { minLength: 20, maxLength: 20 }), async (behaviors) => {
      const { port, seen, close } = await startUnreliableServer(behaviors)
      const channel = openPlainChannel(port)
      const names = Array.from({ length: 30 }, (_, at) => `call ${at}`)
      const call = (name: string) =>
        channel.unary('/t.S/M', Buffer.from(name)).then(String, (error: unknown) => error)
      const results = await Promise.all(names.map(call))
      await channel.close()
      close()
      results.forEach((result, at) => {
        if (typeof result === 'string') expect(result).toBe(names[at])
        else expect(result).toMatchObject({ code: 14 })
      })
      // A call that may have been processed is never retried.
      expect(new Set(seen).size).toBe(seen.length)
    }),
    { numRuns: repetitions({ always: 6, all: 20 }) },
  )
})

function respondWithText(stream: ServerHttp2Stream, text: string): void {
  stream.respond(ok, { waitForTrailers: true })
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
  stream.end(frameMessage(Buffer.from(text)))
}
