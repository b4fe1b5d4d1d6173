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
const limits = { headersTimeout: 5000, keepAliveTimeout: 600_000 }

async function send(text: string) {
  const clock = createManualClock()
  const responses: ServerResponse[] = []
  const server = new Http1Server(
    {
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
  return { client, responses, isClosedAfter }
}

test('closes a connection whose first headers do not end', async () => {
  const { isClosedAfter } = await send(unfinished)
  expect([isClosedAfter(4999), isClosedAfter(1)]).toEqual([false, true])
})

test.each([
  ['a request', request, 1],
  ['pipelined requests', request + request, 2],
  ['a declined upgrade', upgradeTo('h2c'), 1],
])('waits for the response to %s, and then limits the next headers', async (_, text, count) => {
  const { responses, isClosedAfter } = await send(text + unfinished)
  await eventually('the requests', async () => responses[count - 1])
  for (const response of responses) {
    expect(isClosedAfter(3_600_000)).toBe(false)
    await once(response.end(), 'close')
  }
  expect([isClosedAfter(604_999), isClosedAfter(1)]).toEqual([false, true])
})

test('leaves an upgraded connection open', async () => {
  const { client, isClosedAfter } = await send(upgradeTo('websocket'))
  await once(client, 'data')
  expect(isClosedAfter(3_600_000)).toBe(false)
})
