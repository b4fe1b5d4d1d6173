// These tests check that the fast path waits for a slow read, and leaves only a member that has
// lost a race against another one.
import type { ServerHttp2Stream } from 'node:http2'
import { expect, test } from 'vitest'
import { tryFastPath } from '../../../src/cli/fast-path/start.js'
import { frameMessage } from '../../../src/protocol/grpc/message-framing.js'
import { createManualClock, type ManualClock } from '../../support/clocks/manual-clock.js'
import { gate, rawServer } from '../../support/grpc/harness.js'
import { bareServer, sendResponse } from '../../support/grpc/http2-server.js'
import { eventually } from '../../support/servers/cluster.js'
import { runWithFastPath } from './run.js'

type Handler = (stream: ServerHttp2Stream) => void

const respond: Handler = (stream) => sendResponse(stream, '')
const hang: Handler = () => {}
const failWith =
  (status: number): Handler =>
  (stream) => {
    const headers = { ':status': 200, 'content-type': 'application/grpc', 'grpc-status': status }
    stream.respond(headers, { endStream: true })
  }

/** Starts a member that tells the probes, which require a leader, from the user's reads. */
async function startMember({ onRead, onProbe }: { onRead: Handler; onProbe: Handler }) {
  const reads: ServerHttp2Stream[] = []
  const probes: ServerHttp2Stream[] = []
  const { port } = await bareServer((stream, _index, { hasleader }) => {
    const [calls, handle] = hasleader ? [probes, onProbe] : [reads, onRead]
    calls.push(stream.resume())
    handle(stream)
  })
  return { port, reads, probes }
}

const getFrom = (...ports: number[]) => [
  'get',
  'k',
  `--endpoints=${ports.map((port) => `127.0.0.1:${port}`)}`,
]

/** Polls until `assertion` holds. */
const until = (assertion: () => void) =>
  eventually(`${assertion}`, async () => {
    assertion()
    return true
  })

const waitForTimer = (clock: ManualClock, delayMs: number) =>
  until(() => expect(clock.pending()).toContain(delayMs))

/** The client's deadline of a read starts when it has received the server's SETTINGS. */
const deadlineMs = 5000

const completed = { code: 0, usedFullCli: false }

test('waits for a slow read from the only endpoint', async () => {
  const clock = createManualClock()
  const member = await startMember({ onRead: hang, onProbe: hang })
  const result = runWithFastPath(getFrom(member.port), { clock })
  await waitForTimer(clock, deadlineMs)
  await until(() => expect(member.reads.length).toBe(1))
  clock.advance(4900)
  member.reads.forEach(respond)
  expect(await result).toMatchObject(completed)
  expect([member.reads.length, member.probes.length]).toEqual([1, 0])
})

test('waits half of the deadline for SETTINGS, and leaves the rest to the full CLI', async () => {
  const clock = createManualClock()
  const received = gate()
  const port = await rawServer((socket) => socket.once('data', () => received.open()))
  const environment = { env: {}, program: 'tsctl', isInteractive: () => false } as const
  const outcome = tryFastPath(getFrom(port), {
    ...environment,
    clock,
    openStdout: () => process.stdout,
  })
  await received.opened
  clock.advance(deadlineMs)
  expect(await outcome).toMatchObject({ result: { spentMs: deadlineMs / 2 } })
})

test('does not send a read again after its deadline', async () => {
  const clock = createManualClock()
  // A second read would succeed. So do the calls with which the full CLI explains the failure.
  const onRead: Handler = (stream) => (clock.now() === 0 ? hang(stream) : respond(stream))
  const member = await startMember({ onRead, onProbe: respond })
  const fullCliEnv = { ETCDCTL_COMMAND_TIMEOUT: '5s' }
  const result = runWithFastPath(getFrom(member.port), { clock, fullCliEnv })
  await waitForTimer(clock, deadlineMs)
  await until(() => expect(member.reads.length).toBe(1))
  clock.advance(deadlineMs)
  expect(await result).toMatchObject({ code: 1, stderr: expect.stringContaining('deadline') })
})

test.each([
  ['both members serve the probe', respond, respond],
  ['the probe is denied for lack of a token', failWith(3), respond],
  ['no member has a leader', failWith(14), failWith(14)],
  ['both probes are slow', hang, hang],
])('waits for a slow read if %s', async (_, ownProbe, otherProbe) => {
  const clock = createManualClock()
  const own = await startMember({ onRead: hang, onProbe: ownProbe })
  const other = await startMember({ onRead: respond, onProbe: hang })
  const result = runWithFastPath(getFrom(own.port, other.port), { clock })
  await waitForTimer(clock, deadlineMs)
  clock.advance(200)
  await until(() => expect([own.probes.length, other.probes.length]).toEqual([1, 1]))
  if (otherProbe === respond) await waitForTimer(clock, 800)
  else if (otherProbe !== hang) {
    // The timer of a probe is canceled when its response has arrived.
    await until(() => expect(clock.pending().filter((ms) => ms !== 4800)).toEqual([5000]))
    other.probes.forEach(otherProbe)
    await waitForTimer(clock, 100)
  }
  clock.advance(700)
  own.reads.forEach(respond)
  expect(await result).toMatchObject(completed)
  expect([own.reads.length, other.reads.length]).toEqual([1, 0])
})

test.each([
  ['is frozen', () => rawServer(() => {})],
  ['is cut off', async () => (await startMember({ onRead: hang, onProbe: hang })).port],
  ['has no leader', async () => (await startMember({ onRead: hang, onProbe: failWith(14) })).port],
])('moves a read after 300 ms if the first member %s', async (_, startFirst) => {
  const clock = createManualClock()
  const other = await startMember({ onRead: respond, onProbe: respond })
  const result = runWithFastPath(getFrom(await startFirst(), other.port), { clock })
  await waitForTimer(clock, 200)
  clock.advance(200)
  await waitForTimer(clock, 100)
  clock.advance(100)
  expect(await result).toMatchObject(completed)
  expect(other.reads.length).toBe(1)
})

/** This is a response with an empty header. */
const message = frameMessage(Buffer.of(0x0a, 0))

/** Sends the headers and the first bytes of a response. */
const begin =
  (byteCount: number): Handler =>
  (stream) => {
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
    stream.write(message.subarray(0, byteCount))
  }

/** Starts a read whose response begins after 100 ms, and returns when a race is due in 200 ms. */
async function startPartialRead(byteCount: number, onProbe: Handler, onRepeat = respond) {
  const clock = createManualClock()
  const own = await startMember({ onRead: hang, onProbe })
  const other = await startMember({ onRead: onRepeat, onProbe: respond })
  const result = runWithFastPath(getFrom(own.port, other.port), { clock })
  await waitForTimer(clock, deadlineMs)
  await until(() => expect(own.reads.length).toBe(1))
  clock.advance(100)
  own.reads.forEach(begin(byteCount))
  // The client has the bytes once the race has been postponed, because they share one TCP segment.
  await waitForTimer(clock, 200)
  return { clock, own, other, result }
}

test.each([
  ['within the message', 3],
  ['between the message and the status', message.length],
])('moves a read if the first member freezes %s', async (_, byteCount) => {
  const { clock, other, result } = await startPartialRead(byteCount, hang)
  clock.advance(200)
  await waitForTimer(clock, 100)
  clock.advance(100)
  expect(await result).toMatchObject(completed)
  expect(other.reads.length).toBe(1)
})

test('keeps a response that resumes, even if its member is about to lose the race', async () => {
  const { clock, own, other, result } = await startPartialRead(3, hang)
  clock.advance(200)
  await waitForTimer(clock, 100)
  own.reads[0].write(message.subarray(3))
  await waitForTimer(clock, 800)
  clock.advance(700)
  own.reads[0].end()
  expect(await result).toMatchObject(completed)
  expect(other.reads.length).toBe(0)
})

test.each([
  ['is slow', hang],
  ['fails', failWith(14)],
])('keeps a response that resumes after a lost race, if the repeat %s', async (_, onRepeat) => {
  const { clock, own, other, result } = await startPartialRead(3, hang, onRepeat)
  clock.advance(200)
  await waitForTimer(clock, 100)
  clock.advance(100)
  await until(() => expect(other.reads.length).toBe(1))
  own.reads[0].write(message.subarray(3))
  await until(() => expect(other.reads[0].closed).toBe(true))
  own.reads[0].end()
  expect(await result).toMatchObject(completed)
  expect([own.reads.length, other.reads.length]).toEqual([1, 1])
})

test('moves a read if the first member freezes after it has served a probe', async () => {
  const probeHandlers = [respond, hang]
  const onProbe: Handler = (stream) => probeHandlers.shift()?.(stream)
  const { clock, other, result } = await startPartialRead(3, onProbe)
  clock.advance(200)
  await waitForTimer(clock, 800)
  clock.advance(800)
  await waitForTimer(clock, 100)
  clock.advance(100)
  expect(await result).toMatchObject(completed)
  expect(other.reads.length).toBe(1)
})
