// Tests the time limit on the headers of HTTP/1.1 requests, on a real port and a manual clock.
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Http1Server } from '../../../../src/protocol/grpc/server/http1.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { eventually } from '../../../support/servers/cluster.js'

const unfinished = 'GET / HTTP/1.1\r\nHost: a\r\n'
const request = `${unfinished}\r\n`
const upgradeTo = (name: string) => `${unfinished}Connection: Upgrade\r\nUpgrade: ${name}\r\n\r\n`

async function send(text: string, limits = {}) {
  const clock = createManualClock()
  const responses: ServerResponse[] = []
  const server = new Http1Server(
    {
      headersTimeout: 5000,
      ...limits,
      clock,
      onUpgrade: ({ headers }, socket) => headers.upgrade === 'websocket' && socket.write('ok'),
    },
    (_, response) => responses.push(response),
  )
  const listener = net.createServer((socket) => server.accept(socket)).listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const client = net.connect(listener.address().port, '127.0.0.1').on('error', () => {})
  const [socket] = await once(listener, 'connection')
  onTestFinished(() => {
    client.destroy()
    socket.destroy()
    listener.close()
    server.drain()
  })
  client.write(text)
  function isClosedAfter(ms: number): boolean {
    clock.advance(ms)
    return socket.destroyed
  }
  async function sendMore(more: string): Promise<void> {
    client.write(more)
    await once(socket, 'data')
  }
  return { client, socket, sendMore, responses, isClosedAfter }
}

test('closes a connection whose first headers do not end', async () => {
  const { isClosedAfter } = await send(unfinished)
  expect([isClosedAfter(4999), isClosedAfter(1)]).toEqual([false, true])
})

test.each([
  ['a request', request, 1],
  ['pipelined requests', request + request, 2],
  ['a declined upgrade', upgradeTo('h2c'), 1],
])(
  'waits for the response to %s, and limits the next headers from their first byte',
  async (_, text, count) => {
    const { socket, sendMore, responses, isClosedAfter } = await send(text)
    await eventually('the requests', async () => responses[count - 1])
    for (const response of responses) {
      expect(isClosedAfter(3_600_000)).toBe(false)
      await once(response.end(), 'close')
    }
    expect(isClosedAfter(3_600_000)).toBe(false)
    // Node's own timer for idle connections does not use the clock.
    expect(socket.timeout ?? 0).toBe(0)
    await sendMore('GET /')
    expect(isClosedAfter(4999)).toBe(false)
    await sendMore('more')
    expect(isClosedAfter(1)).toBe(true)
  },
)

test('does not take a body that follows its response for headers', async () => {
  const { sendMore, responses, isClosedAfter } = await send(
    `${unfinished}Content-Length: 2\r\n\r\n`,
  )
  await once((await eventually('the request', async () => responses[0])).end(), 'close')
  await sendMore('{}')
  expect(isClosedAfter(3_600_000)).toBe(false)
})

test('closes an idle connection of a port that has a limit for it', async () => {
  const { responses, isClosedAfter } = await send(request, { keepAliveTimeout: 600_000 })
  await once((await eventually('the request', async () => responses[0])).end(), 'close')
  expect([isClosedAfter(599_999), isClosedAfter(1)]).toEqual([false, true])
})

test('leaves an upgraded connection open', async () => {
  const { client, isClosedAfter } = await send(upgradeTo('websocket'))
  await once(client, 'data')
  expect(isClosedAfter(3_600_000)).toBe(false)
})
