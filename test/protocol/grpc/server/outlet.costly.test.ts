// Tests that the server closes connections whose output is stalled, and keeps those that are merely
// idle.
import { expect, onTestFinished, test } from 'vitest'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { gate, serve, keepalive as usual } from '../../../support/grpc/harness.js'
import {
  callHeadersFrame,
  frameBytes,
  frameType,
  RawHttp2,
} from '../../../support/network/raw-http2.js'

const { ping, goaway } = frameType

/** This policy allows any ping rate, because ping limits are not under test here. */
const keepalive = { ...usual, minTimeMs: 0, permitWithoutStream: true }

async function connectRawClient() {
  const clock = createManualClock()
  const held = gate<Buffer>()
  const handle = () => held.opened
  const { server, port } = await serve(
    { '/t.S/Held': { kind: 'unary', handle } },
    { clock, keepalive },
  )
  const client = await RawHttp2.connect(port)
  onTestFinished(() => void client.socket.destroy())
  await client.settled()
  return { clock, server, client }
}

test('disconnects a client that neither reads nor sends', async () => {
  const { clock, server, client } = await connectRawClient()
  client.socket.pause()
  const pings = Buffer.concat(
    Array<Buffer>(10_000).fill(frameBytes(ping, { flags: 0, payload: Buffer.alloc(8) })),
  )
  await client.send(callHeadersFrame('/t.S/Held', 1))
  // Send pings until the server stops reading, at which point they stay in the buffer of the
  // client.
  for (let isAccepted = true; isAccepted; ) {
    const sent = client.send(pings).then(() => true)
    const turns = async () => {
      for (let turn = 0; turn < 200; turn++) await new Promise((resolve) => setImmediate(resolve))
      return false
    }
    isAccepted = await Promise.race([sent, turns()])
  }
  for (let minute = 0; server.openCounts.connections > 0; minute++) {
    // The disconnect must come before keepalive would detect the stall, after two hours.
    expect(minute).toBeLessThan(100)
    clock.advance(60_000)
    for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve))
  }
  expect(server.openCounts).toEqual({ connections: 0, http2Sessions: 0, calls: 0 })
  expect(clock.pendingCount).toBe(0)
})

test('sends GOAWAY and disconnects a client after a protocol error', async () => {
  const { clock, server, client } = await connectRawClient()
  await client.send(
    callHeadersFrame('/t.S/Held', 1),
    frameBytes(ping, { payload: Buffer.alloc(7) }),
  )
  expect((await client.frame(({ type }) => type === goaway))?.payload.readUInt32BE(4)).toBe(6)
  await client.frame(() => false)
  while (server.openCounts.connections > 0) await new Promise((resolve) => setImmediate(resolve))
  expect(server.openCounts).toEqual({ connections: 0, http2Sessions: 0, calls: 0 })
  expect(clock.pendingCount).toBe(0)
})

test('keeps an idle client connected and sends it a single ping', async () => {
  const { clock, server, client } = await connectRawClient()
  const pings = () => client.received.filter(({ type, flags }) => type === ping && flags === 0)
  clock.advance(60_000)
  clock.advance(60_000)
  await client.frame(({ type, flags }) => type === ping && flags === 0)
  for (let minute = 0; minute < 10; minute++) clock.advance(60_000)
  expect(server.openCounts.connections).toBe(1)
  await client.settled()
  expect(pings()).toHaveLength(1)
})
