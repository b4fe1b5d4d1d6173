// Tests WebSocket backpressure and timeouts. The server must pause the client when messages are not
// consumed, wait when the client does not read, and never wait forever. The socket is a fake
// stream, so the test decides when it is read.
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { Duplex } from 'node:stream'
import { expect, test } from 'vitest'
import {
  acceptHandshake,
  handshakeRejection,
  rejectHandshake,
} from '../../../src/server/http/websocket.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { clientFrame } from './websocket-client.js'

const headers = {
  upgrade: 'websocket',
  connection: 'upgrade',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
}

/**
 * Accepts a connection whose client reads nothing after the handshake until `release()` is called.
 */
async function acceptStalledClient() {
  let release = () => {}
  const socket = new Duplex({
    read() {},
    write(chunk: Buffer, _encoding, done) {
      if (chunk.toString('latin1').startsWith('HTTP/1.1 101')) done()
      else release = done
    },
    // A frame header and its payload are written together.
    writev(_chunks, done) {
      release = done
    },
    highWaterMark: 100,
  })
  const clock = createManualClock()
  const options = { clock, messageBytesMax: 1_000_000, protocol: undefined, onFailure: () => {} }
  const request = { method: 'GET', headers } as unknown as IncomingMessage
  const connection = await acceptHandshake(request, socket, Buffer.alloc(0), options)
  return { socket, connection, clock, release: () => release() }
}

const nextTick = () => new Promise((resolve) => setImmediate(resolve))

test('send waits until the client has read the data', async () => {
  const { connection, release } = await acceptStalledClient()
  const order: string[] = []
  const sent = connection.send('x'.repeat(1000)).then(() => order.push('sent'))
  await nextTick()
  order.push('read')
  release()
  await sent
  expect(order).toEqual(['read', 'sent'])
})

test('a client that pings without reading is paused', async () => {
  const { socket, release } = await acceptStalledClient()
  const ping = clientFrame(9, Buffer.alloc(100))
  socket.push(ping)
  await nextTick()
  expect(socket.isPaused()).toBe(true)
  release()
  await nextTick()
  expect(socket.isPaused()).toBe(false)
})

test('unconsumed messages pause the client until they are consumed', async () => {
  const { socket, connection } = await acceptStalledClient()
  for (let at = 0; at < 4; at++) socket.push(clientFrame(2, Buffer.alloc(100_000, String(at))))
  await nextTick()
  expect(socket.isPaused()).toBe(true)
  for (let at = 0; at < 4; at++) {
    const { value } = await connection.messages.next()
    expect(value?.toString().slice(0, 2)).toBe(`${at}${at}`)
  }
  expect(socket.isPaused()).toBe(false)
})

test('a client that does not respond to the close frame is disconnected after a timeout', async () => {
  const { socket, connection, clock, release } = await acceptStalledClient()
  connection.close(1000)
  release()
  expect(connection.signal.aborted).toBe(true)
  clock.advance(4_999)
  expect(socket.destroyed).toBe(false)
  clock.advance(1)
  expect(socket.destroyed).toBe(true)
})

const rejection = handshakeRejection({ method: 'POST', headers: {} }, {}) ?? ''

test('a rejected client that does not disconnect is disconnected after a timeout', async () => {
  const clock = createManualClock()
  const written: string[] = []
  const socket = new Duplex({
    read() {},
    write(chunk, _encoding, done) {
      written.push(String(chunk))
      done()
    },
  })
  rejectHandshake(socket, rejection, { clock, onFailure: () => {} })
  await once(socket, 'finish')
  expect(written.join('')).toMatch(/^HTTP\/1.1 405 Method Not Allowed\r\n/)
  clock.advance(4_999)
  expect(socket.destroyed).toBe(false)
  clock.advance(1)
  expect(socket.destroyed).toBe(true)
})

test('a write error while rejecting a client is reported and leaves no timer', async () => {
  const failures: string[] = []
  const socket = new Duplex({
    read() {},
    write: (_chunk, _encoding, done) => done(new Error('write ECONNRESET')),
  })
  const clock = createManualClock()
  rejectHandshake(socket, rejection, { clock, onFailure: ({ message }) => failures.push(message) })
  await new Promise((resolve) => socket.once('close', resolve))
  expect(failures).toEqual(['write ECONNRESET'])
  expect(clock.pending()).toEqual([])
})
