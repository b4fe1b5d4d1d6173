// These tests cover what `get`, `put`, `watch` and `wait` say in the mishaps that would otherwise
// leave the screen empty, and what that costs in requests.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import { beforeAll, expect, test } from 'vitest'
import type { Io } from '../../../src/cli/runtime/streams/io.js'
import { replaceCalls } from '../../../src/connection/channel/replace-calls.js'
import { connect } from '../../../src/connection/connect.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { RangeRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { liveRun } from '../../support/cli/live-run.js'
import type { RunOptions } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { freePorts } from '../../support/network/free-ports.js'
import { expectGolden } from '../../support/runner/golden.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { runWithFastPath } from '../fast-path/run.js'
import { visibleText } from '../runtime/terminal/visible-text.js'
import { browse } from '../ui/terminal/terminal.js'

const server = suiteServer()
let env: Record<string, string>
const terminal = { columns: 200 }
const order = '/订单/上海/1001'

const tsctl = createTsctl(() => ({ env }))

beforeAll(async () => {
  env = { ETCDCTL_ENDPOINTS: server.endpoint }
  for (const key of ['/app/name', 'bare', '/marker/']) await tsctl(`put ${key} v`)
  await tsctl(`put ${order}`, { stdin: '{"状态":"已付款"}\n' })
  await tsctl('put /echoed', { stdin: 'v\n' })
  await tsctl('put /long', { stdin: `${'x'.repeat(100)}\r\n` })
})

/** Starts a command on a terminal. Only its connection has a clock that moves by itself. */
function start(line: string, { columns = 200, endpoint = server.endpoint, denied = '' } = {}) {
  const clock = createManualClock()
  const methods: string[] = []
  const isDenied = (path: string, request: Uint8Array): boolean =>
    path.endsWith('/Range') && `${RangeRequest.decode(request).key}` === denied
  const connectAndRecord: Io['connect'] = (options, deps) =>
    connect(options, {
      ...deps,
      clock: systemClock,
      wrapChannel(dialing) {
        const channel = deps.wrapChannel?.(dialing) ?? dialing
        return replaceCalls(channel, {
          stream(path, ...args) {
            methods.push(path.replace(/.*\//, ''))
            return channel.stream(path, ...args)
          },
          async unary(path, request, ...args) {
            methods.push(path.replace(/.*\//, ''))
            if (!isDenied(path, request)) return channel.unary(path, request, ...args)
            throw new RpcError(Status.permissionDenied, 'etcdserver: permission denied')
          },
        })
      },
    })
  const options = { isTerminal: true, hasScreen: true, columns, clock, connect: connectAndRecord }
  const command = liveRun(line.split(' '), { ETCDCTL_ENDPOINTS: endpoint }, options)
  return { ...command, clock, methods }
}

const advanceUntil = (command: Pick<ReturnType<typeof start>, 'clock' | 'shown'>, text: string) =>
  eventually(text, async () => {
    command.clock.advance(100)
    return command.shown().includes(text) || undefined
  })

/** Returns the screens of a command before and after its server has started. */
async function screensOfLateServer(line: string, columns: number): Promise<string[]> {
  await using late = await startEmbedded({ storage: 'memory' })
  const { endpoint, port } = late
  await late.stop()
  const command = start(line, { columns, endpoint })
  await advanceUntil(command, 'Waiting')
  const waiting = visibleText(command.shown()).replace(`:${port}`, ':2379')
  await late.restart()
  expect(await command.code).toBe(0)
  return [`${waiting}\n`, visibleText(command.shown())]
}

test.each([80, 160])('the screens at %i columns', async (columns) => {
  const screens: string[] = []
  const add = (title: string, text: string) =>
    screens.push(`$ tsctl ${title}\n${visibleText(text).replace(`:${server.port}`, ':2379')}`)
  const [waiting = '', done = ''] = await screensOfLateServer(`put ${order} 新`, columns)
  add(`put ${order} 新  # no server is running`, waiting)
  add(`put ${order} 新  # the same screen after the server has started`, done)
  for (const line of [
    `get ${order.slice(1)}`,
    'get 订单/ --prefix',
    `get ${order} --rev 2`,
    'get /订单/北京/1001',
    `put ${order} {} --if-value {"状态":"已付款"}`,
  ]) {
    const command = start(line, { columns })
    await command.code
    add(line, command.shown())
  }
  for (const line of ['watch /任务/', 'wait /任务/']) {
    const command = start(`${line} --timeout 9s`, { columns })
    // `wait` has read its key, so its hint appears although the clock stands still.
    if (line.startsWith('wait')) await command.waitForOutput(/--prefix/)
    else await advanceUntil(command, '--prefix')
    add(line, command.shown())
    command.clock.advance(10_000)
    await command.code
    expect(command.shown().match(/Hint/g)).toHaveLength(1)
  }
  const file = new URL(`../../../fixtures/silence/${columns}-columns.txt`, import.meta.url)
  expectGolden(screens.join('\n'), file)
})

test.each([
  ['app/name', 'there is no such key, but "/app/name" exists'],
  ['/bare', 'there is no such key, but "bare" exists'],
  ['/app/name/', 'there is no such key, but "/app/name" exists'],
  ['/app//name', 'there is no such key, but "/app/name" exists'],
  ['app/name --strict=all', 'there is no such key, but "/app/name" exists'],
  ['app/name --rev 2', 'there is no such key at revision 2, but "/app/name" exists'],
  ['app/ --prefix', 'no key has this prefix, but 1 key begins with "/app/"'],
])('`get %s` names the key that differs by a slash', async (args, hint) => {
  const { code, shown } = await tsctl(`get ${args}`, { terminal })
  expect({ code, shown }).toEqual({ code: 0, shown: `Hint: ${hint}\n` })
})

test.each([
  'absent',
  'absent --rev 2',
  '/ap/ --prefix',
  '订单/ --from-key',
  ...['--print-value-only', '--keys-only', '--count-only', '--raw', '--default=x', '--exit-code']
    .concat('--expect-count=0', '--columns=key', '-w json')
    .map((flag) => `app/name ${flag}`),
])('`get %s` has no hint', async (args) => {
  expect((await tsctl(`get ${args}`, { terminal })).stderr).not.toContain('Hint')
})

test.each<RunOptions>([{}, { terminal: { columns: 0 } }, { terminal, program: 'etcdctl' }])(
  'a missing key has no hint with %j',
  async (options) => {
    expect((await tsctl('get app/name', options)).shown).toBe('')
    expect((await tsctl('wait /jobs/ --timeout 1ms', options)).shown).toMatch(/^Error: .*\n$/)
  },
)

test('a lookup that is denied is silent, and does not hide another one', async () => {
  const [denied, other] = ['/app/name', 'app/name/'].map((denied) =>
    start('get app/name', { denied }),
  )
  expect([await denied?.code, denied?.shown()]).toEqual([0, ''])
  expect([await other?.code, other?.shown()]).toEqual([0, expect.stringContaining('"/app/name"')])
})

test('the hint for an empty directory is no mistake in strict mode', async () => {
  const { code, shown } = await tsctl('watch /jobs/ --timeout 1200ms --strict=all', { terminal })
  expect([code, shown]).toEqual([0, expect.stringMatching(/^Hint: .* add --prefix .*\n$/)])
})

test.each([
  ['/echoed', 'v', 'the value ends with a newline that --if-value lacks'],
  ['bare', 'v\n', '--if-value ends with a newline that the value lacks'],
  ['/long', 'x'.repeat(100), 'the value ends with a newline that --if-value lacks'],
  ['/echoed', 'w', undefined],
])(
  '`put %s --if-value` names a newline, but not the value, in its error',
  async (key, value, hint) => {
    const { code, stderr } = await tsctl(`put ${key} new --if-value ${value}`)
    const [error, cause] = stderr.trimEnd().split('; ')
    expect(error).toMatch(/^Error: nothing written: .* given in --if-value \(last.*\)$/)
    expect([code, cause]).toEqual([7, hint])
  },
)

test.each([
  ['get /app/name', ['Range']],
  ['get /app/name -w table', ['Range']],
  ['get /app/name --rev 2', ['Range']],
  ['get /app/ --prefix', ['Range']],
  ['put bare v', ['Put']],
  ['put bare v --if-value v', ['Txn']],
  ['put /echoed v --if-value v', ['Txn']],
  ['wait /marker/', ['Range']],
  ['wait /jobs/ --deleted --prefix', ['Range']],
  ['watch /marker/ --rev 1 --count 1', ['Watch', 'Status', 'MemberList']],
])('`%s` sends no request for a hint', async (line, methods) => {
  const command = start(line)
  await command.code
  expect(command.methods).toEqual(methods)
})

test('a watch that sees its key within a second makes no lookup', async () => {
  const command = start('watch /marker/ --count 1')
  await eventually('an event', async () => {
    await tsctl('put /marker/ v')
    return command.shown().includes('PUT') || undefined
  })
  await command.code
  expect(command.methods).not.toContain('Range')
})

test('a watch of an existing key that ends with a slash looks it up only once', async () => {
  const command = start('watch /marker/ --timeout 9s')
  await eventually('the lookup', async () => {
    command.clock.advance(100)
    return command.methods.find((it) => it === 'Range')
  })
  command.clock.advance(10_000)
  await command.code
  // The second read confirms the end of --timeout.
  expect(command.methods.filter((it) => it === 'Range')).toHaveLength(2)
  expect(command.shown()).not.toContain('Hint')
})

test.each(['get /app/name', 'put bare v'])(
  '`%s` stays on the fast path on a terminal',
  async (line) => {
    const stdout = Object.assign(new PassThrough(), { isTTY: true, columns: 80 })
    const result = await runWithFastPath(line.split(' '), { env, isInteractive: true, stdout })
    expect(result).toMatchObject({ code: 0, usedFullCli: false })
  },
)

test('`browse` shows the line before it takes the screen', async () => {
  const [port] = await freePorts(1)
  const clock = createManualClock()
  const size = { columns: 80, rows: 24 }
  const session = browse([], { size, clock, env: { ETCDCTL_ENDPOINTS: `127.0.0.1:${port}` } })
  await advanceUntil({ clock, shown: session.normalScreenText }, 'Waiting for')
  session.interrupt()
  await session.ended
})

test('the failures of several endpoints are cut at the edge of the screen', async () => {
  await using late = await startEmbedded({ storage: 'memory' })
  const endpoint = [late.port, ...(await freePorts(2))].map((port) => `127.0.0.1:${port}`).join(',')
  await late.stop()
  const command = start('get k', { columns: 80, endpoint })
  await advanceUntil(command, '…')
  expect(visibleText(command.shown())).toMatch(/^\* Waiting for .{65}…$/)
  await late.restart()
  expect([await command.code, visibleText(command.shown())]).toEqual([0, ''])
})

test.each([
  ['get k', {}, true],
  ['snapshot save FILE', {}, true],
  ['get k', { TERM: 'dumb' }, false],
  ['endpoint health', {}, false],
  ['endpoint status', {}, false],
  ...['export /', 'auth export', 'snapshot save -', 'env /app/ -- true', 'lock l true'].map(
    (line) => [line, {}, false] as const,
  ),
])(
  '`%s` with %j observes its connection for a progress line: %s',
  async (line, more, isObserved) => {
    const observed: boolean[] = []
    const connection: RunOptions['connection'] = (_, { wrapChannel }) => {
      const channel = { everConnected: true } as never
      observed.push(wrapChannel !== undefined && wrapChannel(channel) !== channel)
      throw new Error('no server')
    }
    await tsctl(line.replace('FILE', 'none.db'), { terminal, connection, env: { ...env, ...more } })
    expect(observed).toEqual([isObserved])
  },
)

test('`get` looks up no other key if that may wait for a quorum or read a file again', async () => {
  const dir = testDir()
  const file = path.join(dir, 'keys.jsonl')
  writeFileSync(file, (await tsctl('export /')).stdout)
  const shownWith = async (flag: string) =>
    (await tsctl(`get app/ --prefix ${flag}`, { terminal })).shown
  expect(await shownWith('--consistency=l')).toContain('begins with')
  expect([await shownWith('--consistency=s'), await shownWith(`--from=${file}`)]).toEqual(['', ''])
})
