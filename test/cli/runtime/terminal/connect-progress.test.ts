// These tests check when the progress line of a failed connection appears, and when it is removed.
import { Writable } from 'node:stream'
import { beforeAll, expect, test, vi } from 'vitest'
import { createOutput } from '../../../../src/cli/runtime/host/output.js'
import type { Io } from '../../../../src/cli/runtime/streams/io.js'
import { ConnectProgress } from '../../../../src/cli/runtime/terminal/connect-progress.js'
import { startProgressLine } from '../../../../src/cli/runtime/terminal/progress-line.js'
import type { DialingChannel } from '../../../../src/protocol/grpc/client/channel.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { visibleText } from './visible-text.js'

const line = '* Waiting for db:2379: connection refused'

function setUp() {
  let written = ''
  const sink = new Writable({
    write(chunk, _encoding, done) {
      written += chunk
      done()
    },
  })
  const terminal = Object.assign(sink, { isTTY: true, columns: 80 })
  const clock = createManualClock()
  const cleanUps = new Set<() => Promise<void>>()
  async function cleanUpOnSignal(cleanUp: () => Promise<void>) {
    cleanUps.add(cleanUp)
    return () => void cleanUps.delete(cleanUp)
  }
  // The fakes have only the members that are used.
  const io = {
    stdout: terminal,
    stderr: terminal,
    clock,
    files: { cleanUpOnSignal },
  } as never as Io
  let respond = (): void => {}
  const dialing = {
    everConnected: false,
    lastConnectError: new Error('db:2379: connection refused') as Error | undefined,
    unary: () => new Promise<void>((resolve) => (respond = resolve)),
    stream() {},
    async close() {},
  }
  const output = createOutput(io)
  const progress = new ConnectProgress(io, output)
  const channel = progress.observe(dialing as never as DialingChannel)
  /** Lets the time pass, and returns the screen. */
  async function pass(ms: number): Promise<string> {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      clock.advance(100)
      await vi.dynamicImportSettled()
    }
    return visibleText(written)
  }
  const call = () => channel.unary('/path', Buffer.alloc(0))
  const run = { io, clock, cleanUps, dialing, output, progress, channel }
  return { ...run, pass, call, respond: () => respond() }
}

type Run = ReturnType<typeof setUp>

// `dynamicImportSettled()` does not wait for a library, so ora is loaded beforehand.
beforeAll(async () => (await startProgressLine(setUp().io, () => '')).stop())

test('the line appears about a second after the failure, and ends with the call', async () => {
  const { call, pass, respond, clock, cleanUps } = setUp()
  const response = call()
  expect([await pass(900), await pass(300)]).toEqual(['', line])
  respond()
  await response
  expect([await pass(0), clock.pending(), cleanUps.size]).toEqual(['', [], 0])
})

test.each<[string, (run: Run) => unknown, string]>([
  ['a connection', ({ dialing }) => (dialing.everConnected = true), ''],
  ['closing the channel', ({ channel }) => channel.close(), ''],
  ['the end of the command', ({ progress }) => progress.close(), ''],
  ['Ctrl-C', ({ cleanUps }) => Promise.all([...cleanUps].map((cleanUp) => cleanUp())), ''],
  ['a result', ({ output }) => output.writer.write('OK\n'), 'OK\n'],
  ['a message', ({ output }) => output.notify({ kind: 'warning', text: 'x' }), 'Warning: x\n'],
])('%s removes the line of a stream', async (_name, act, screen) => {
  const run = setUp()
  run.channel.stream('/path')
  expect(await run.pass(1200)).toBe(line)
  await act(run)
  expect([await run.pass(1500), run.clock.pending()]).toEqual([screen, []])
})

test.each<[string, (run: Run) => unknown]>([
  ['a slow server', ({ dialing }) => (dialing.lastConnectError = undefined)],
  ['a channel that has connected before', ({ dialing }) => (dialing.everConnected = true)],
  ['a job', ({ io }) => (io.isTyped = async () => false)],
  ['a full screen', ({ output }) => (output.hasFullScreen = true)],
])('%s gets no line', async (_name, prepare) => {
  const run = setUp()
  prepare(run)
  void run.call()
  expect(await run.pass(2000)).toBe('')
})

test('a prompt is not overwritten, and does not prevent the line', async () => {
  const { output, call, pass } = setUp()
  await output.writer.write('compares:\n')
  expect(await pass(2000)).toBe('compares:\n')
  void call()
  expect(await pass(1200)).toBe(`compares:\n${line}`)
})

test("the line takes the place of the command's own while it lasts", async () => {
  const { io, call, pass, respond } = setUp()
  await startProgressLine(io, () => 'Saving')
  const response = call()
  await pass(1200)
  for (let frame = 0; frame < 5; frame++) expect(await pass(100)).toBe(line)
  respond()
  await response
  expect(await pass(100)).toMatch(/^\S Saving$/)
})
