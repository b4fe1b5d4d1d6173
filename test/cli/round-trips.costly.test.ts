// Tests that commands send independent requests together. Each response is withheld until all
// requests of its round have been sent, so a command that needs a further round trip never ends.
import { lookup as systemLookup } from 'node:dns'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { replaceCalls } from '../../src/connection/channel/replace-calls.js'
import { connect } from '../../src/connection/connect.js'
import { systemClock } from '../../src/platform/time/clock.js'
import type { Channel } from '../../src/protocol/grpc/client/channel.js'
import { longTimeoutEnv, type RunOptions, run } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { frozenClock } from '../support/clocks/timeout-clocks.js'
import { freePorts } from '../support/network/free-ports.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'

let server: EmbeddedServer
const tsctl = createTsctl(() => ({ server }))
beforeAll(async () => {
  // The server enforces the short deadlines of probes too.
  const clock = { ...systemClock, after: frozenClock.after }
  server = await startEmbedded({ storage: 'memory', clock })
  for (const value of ['old', 'new']) {
    await tsctl('put /app', value)
    await tsctl('put /app/a', value)
  }
})
afterAll(() => server?.[Symbol.asyncDispose]())

const methodOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1)

/** `wrap` replaces the calls of every connection, and `ready` delays connecting. */
function runThrough(
  argv: readonly string[],
  wrap: (channel: Channel) => Pick<Channel, 'unary' | 'stream'>,
  { ready, ...options }: RunOptions & { ready?: Promise<void> } = {},
) {
  const wrapChannel = (channel: Channel) => replaceCalls(channel, wrap(channel))
  return run(argv, {
    clock: frozenClock,
    env: { ...longTimeoutEnv, ETCDCTL_ENDPOINTS: server.endpoint },
    async connection(connectOptions, deps) {
      await ready
      return connect(connectOptions, { ...deps, wrapChannel })
    },
    ...options,
  })
}

function createGate() {
  let open = (): void => {}
  const opened = new Promise<void>((resolve) => {
    open = resolve
  })
  return { open, opened }
}

/** Returns a wrapper for rounds of these sizes, and the methods that were called in each. */
function createRounds(sizes: readonly number[]) {
  const rounds: string[][] = []
  let gate: ReturnType<typeof createGate> | undefined
  const join = (path: string): Promise<void> => {
    if (gate === undefined) rounds.push([])
    gate ??= createGate()
    const { open, opened } = gate
    const size = rounds.at(-1)?.push(methodOf(path)) ?? 0
    if (size >= (sizes[rounds.length - 1] ?? 1)) {
      gate = undefined
      open()
    }
    return opened
  }
  const wrap = (channel: Channel): Pick<Channel, 'unary' | 'stream'> => ({
    unary: (path, ...rest) => join(path).then(() => channel.unary(path, ...rest)),
    stream(path, options) {
      void join(path)
      return channel.stream(path, options)
    },
  })
  return { rounds, wrap }
}

const ranges = (count: number): string[] => Array(count).fill('Range')

test.each<[string, string[][]]>([
  ['export /app', [ranges(4)]],
  ['export /app/', [ranges(2)]],
  // The key /app needs two rounds, for its revisions and its values, and the keys below it three.
  ['diff /app --from 3', [ranges(4), ranges(4), ranges(2)]],
  ['history /app/a', [['Range'], ['Watch'], ['Status', 'MemberList']]],
  ['history /app/', [['Range'], ['Watch'], ['Status', 'MemberList']]],
  ['status', [['MemberList', 'MemberList'], ['Status'], ['Range']]],
])('the round trips of %s', async (commandLine, expected) => {
  const { rounds, wrap } = createRounds(expected.map((round) => round.length))
  const { code, stderr } = await runThrough(commandLine.split(' '), wrap)
  expect({ code, stderr, rounds }).toEqual({ code: 0, stderr: '', rounds: expected })
})

/** Without metrics, `doctor` never decides to measure for a while, which a frozen clock forbids. */
const doctor = async () => ['doctor', `--metrics-endpoints=127.0.0.1:${await freePorts(1)}`]

test('doctor queries a sole member only once', async () => {
  const { rounds, wrap } = createRounds([])
  expect((await runThrough(await doctor(), wrap)).code).toBe(0)
  expect(rounds.join(' ')).toBe('MemberList Status Range AuthStatus Range Txn Alarm')
})

test('doctor probes the port without waiting for the status', async () => {
  // Only the probe can resolve the name before the gate opens.
  const { open, opened } = createGate()
  const { code } = await runThrough(await doctor(), createRounds([]).wrap, {
    env: { ...longTimeoutEnv, ETCDCTL_ENDPOINTS: `localhost:${server.port}` },
    ready: opened,
    lookup(_host, options, callback) {
      open()
      systemLookup('127.0.0.1', options, callback)
    },
  })
  expect(code).toBe(0)
})

test('requests that were served at different revisions are repeated at one', async () => {
  await tsctl('put /busy/0 v')
  let previous: Promise<unknown> = Promise.resolve()
  let putCount = 0
  const { stdout } = await runThrough(['export', '/busy'], (channel) => ({
    stream: (path, options) => channel.stream(path, options),
    unary(...call) {
      const response = previous.then(() => channel.unary(...call))
      previous = response.then(() => tsctl.summary('put', `/busy/${++putCount}`, 'v'))
      return response
    },
  }))
  await previous
  const lines = stdout.toString().trimEnd().split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { count: 1 },
    { key: '/busy/0' },
    { end: 1 },
  ])
})

test.each(['export /app', 'diff /app'])('%s fails once if all requests fail', async (command) => {
  const { code, stdout, stderr } = await tsctl(command, '--from=9999')
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
  expect(stderr).toMatch(/^Error: .*9999.*\n$/)
})
