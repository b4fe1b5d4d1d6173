// Tests `watch`: its arguments and environment variables, output and exit codes, interactive
// sessions, and its behavior on a real etcd.
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { Writable } from 'node:stream'
import { beforeEach, expect, test } from 'vitest'
import type { WatchCreate } from '../../../src/connection/connect.js'
import { type DeepPartial, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { type LiveRun, liveRun } from '../../support/cli/live-run.js'
import { lastLine, type RunOptions, run } from '../../support/cli/run.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { splitWithShell } from '../../support/programs/split-with-shell.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

/** Returns a fake connection whose watches yield these responses and then end. */
function fakeWatchConnection(...responses: DeepPartial<WatchResponse>[]) {
  const creates: WatchCreate[] = []
  const watch = (create: WatchCreate) => {
    creates.push(create)
    return (async function* () {
      for (const response of responses) yield WatchResponse.fromPartial(response)
    })()
  }
  return { creates, connection: () => ({ watch }) }
}

const created = { created: true, header: { revision: '5' } }
const put = (key: string, value: string) => ({
  kv: { key: Buffer.from(key), value: Buffer.from(value), mod_revision: '6' },
})

/** Runs `watch` and returns its exit code with the fields of the watch request that it sent. */
async function watchRequestOf(args: readonly string[], env: Record<string, string> = {}) {
  const { creates, connection } = fakeWatchConnection(created)
  const { code } = await run(['watch', ...args], { connection, env })
  const [{ key, range_end, ...rest } = { key: Buffer.alloc(0) }] = creates
  return { code, key: key.toString(), end: range_end?.toString(), ...rest }
}

test('the watch ends when the reader closes stdout after the first line, without further events', async () => {
  const lines: string[] = []
  const stdout = new Writable({
    write(data: Buffer, _encoding, done) {
      if (lines.length > 0) return done(Object.assign(new Error('gone'), { code: 'EPIPE' }))
      lines.push(data.toString())
      done()
    },
  })
  // The watch yields one event and then nothing until the command cancels it.
  const watch = async function* (_: WatchCreate, { signal }: { signal: AbortSignal }) {
    yield WatchResponse.fromPartial({ events: [put('key', 'value')] })
    if (!signal.aborted) await once(signal, 'abort')
  }
  const { code } = await run(['watch', 'key'], { stdout, connection: () => ({ watch }) })
  expect([code, lines]).toEqual([0, ['PUT\n']])
})

const keyVariable = { ETCDCTL_WATCH_KEY: 'foo' }
const bothVariables = { ...keyVariable, ETCDCTL_WATCH_RANGE_END: 'goo' }

test.each([
  [['foo'], {}, { key: 'foo', end: '' }],
  [['foo', 'goo'], {}, { key: 'foo', end: 'goo' }],
  [['foo', '--', 'true'], {}, { key: 'foo', end: '' }],
  [['foo', 'goo', '--', 'goo', 'x'], {}, { key: 'foo', end: 'goo' }],
  [['foo', '--', 'echo', 'echo'], {}, { key: 'foo', end: '' }],
  [['--prefix', 'foo'], {}, { key: 'foo', end: 'fop' }],
  [['--prefix', ''], {}, { key: '\0', end: '\0' }],
  [[''], {}, { key: '', end: '' }],
  [['--rev', '3', 'foo'], {}, { start_revision: '3' }],
  [['--rev=-1', 'foo'], {}, { start_revision: '-1' }],
  [['--prev-kv', '--progress-notify', 'foo'], {}, { prev_kv: true, progress_notify: true }],
  [[], keyVariable, { key: 'foo', end: '' }],
  [[], bothVariables, { key: 'foo', end: 'goo' }],
  [['--', 'true'], bothVariables, { key: 'foo', end: 'goo' }],
  [['--prefix'], keyVariable, { key: 'foo', end: 'fop' }],
] as const)('watch %j with the environment %j requests %j', async (args, env, expected) => {
  expect(await watchRequestOf(args, env)).toMatchObject(expected)
})

test.each([
  [['foo', '--'], {}, 'bad number of arguments (found separator --, but no commands)'],
  [[], {}, 'bad number of arguments'],
  [['--', 'true'], {}, 'bad number of arguments'],
  [['foo'], keyVariable, 'bad number of arguments (found conflicting environment key)'],
  [
    ['foo', '--', 'true'],
    keyVariable,
    'bad number of arguments (found conflicting environment key)',
  ],
  [
    ['foo'],
    { ETCDCTL_WATCH_RANGE_END: 'x' },
    'ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END="x"',
  ],
  [['--prefix', 'foo', 'goo'], {}, '`range_end` and `--prefix` are mutually exclusive'],
  [['--prefix'], bothVariables, '`range_end` and `--prefix` are mutually exclusive'],
] as const)('rejects watch %j with the environment %j', async (args, env, message) => {
  const result = await run(['watch', ...args], { env })
  expect(result.code).toBe(128)
  expect(lastLine(result)).toBe(`Error: ${message}`)
  expect(result.dialled).toEqual([])
})

test('prints events, but not the creation of the watch', async () => {
  const deleteEvent = { type: 1, kv: { key: Buffer.from('a') } } as const
  const { connection } = fakeWatchConnection(created, { events: [put('a', '1'), deleteEvent] })
  const { stdout } = await run(['watch', 'a'], { connection })
  expect(stdout.toString()).toBe('PUT\na\n1\nDELETE\na\n\n')
})

test('prints progress notifications in every format', async () => {
  const { connection } = fakeWatchConnection(created, { header: { revision: '7' } })
  const simple = await run(['watch', 'a'], { connection })
  expect(simple.stdout.toString()).toBe('progress notify: 7\n')
  const json = await run(['watch', 'a', '-w', 'json'], { connection })
  expect(json.stdout.toString()).toMatch(/^progress notify: 7\n\{"Header":\{"revision":7\}/)
})

test.each([
  [
    { created: true, cancel_reason: 'mvcc: watcher range is empty', watch_id: '-1' },
    'mvcc: watcher range is empty',
    '{"Header":{},"Events":null,"CompactRevision":0,"Canceled":true,"Created":false,"CancelReason":""}\n',
  ],
  [
    { compact_revision: '8', header: { raft_term: '2' } },
    'etcdserver: mvcc: required revision has been compacted',
    '{"Header":{"raft_term":2},"Events":null,"CompactRevision":8,"Canceled":true,"Created":false,"CancelReason":""}\n',
  ],
  [{ created: true, cancel_reason: 'etcdserver: no leader' }, 'etcdserver: no leader', undefined],
  [{ cancel_reason: 'odd' }, 'rpc error: code = FailedPrecondition desc = odd', undefined],
  [{}, 'etcdserver: mvcc: required revision is a future revision', undefined],
])(
  'a watch canceled with %j prints the reason and exits with 5',
  async (response, reason, json) => {
    const { connection } = fakeWatchConnection({ ...response, canceled: true })
    const result = await run(['watch', 'a', '-w', 'json'], { connection })
    expect(result.code).toBe(5)
    expect(result.stderr).toBe(
      `watch was canceled (${reason})\nError: watch is canceled by the server\n`,
    )
    if (json !== undefined) {
      expect(result.stdout.toString()).toBe(json)
    }
  },
)

test.each([
  [['sh', '-c', 'exit 3'], 'command ["sh" "-c" "exit 3"] error (exit status 3)'],
  [['sh', '-c', 'kill -9 $$'], 'command ["sh" "-c" "kill -9 $$"] error (signal: killed)'],
  [
    ['no-such-program'],
    'command ["no-such-program"] error (exec: "no-such-program": executable file not found in $PATH)',
  ],
  [['./no-such'], 'command ["./no-such"] error (fork/exec ./no-such: no such file or directory)'],
  [['/tmp'], 'command ["/tmp"] error (fork/exec /tmp: permission denied)'],
])('reports the failing command %j after printing the events', async (command, message) => {
  const { connection } = fakeWatchConnection(created, { events: [put('a', '1'), put('b', '2')] })
  const env = { PATH: process.env.PATH ?? '' }
  const result = await run(['watch', 'a', '--', ...command], { connection, env })
  expect(result).toMatchObject({ code: 1, stderr: `${message}\n` })
  expect(result.stdout.toString()).toBe('PUT\na\n1\nPUT\nb\n2\n')
})

test('runs the command once for each event, with the event in its environment', async () => {
  const dir = testDir()
  const file = path.join(dir, 'seen')
  const script = `read -r line && exit 9; env | grep ^ETCD_WATCH | sort >> ${file}`
  const header = { revision: '6' }
  const { connection } = fakeWatchConnection(created, {
    header,
    events: [put('a', '1'), put('\n', '"')],
  })
  const env = { PATH: process.env.PATH ?? '' }
  const result = await run(['watch', 'a', '--', 'sh', '-c', script], { connection, env })
  expect(result.stderr).toBe('Error: watch is canceled by the server\n')
  expect(await readFile(file, 'utf8')).toBe(
    [
      'ETCD_WATCH_EVENT_TYPE="PUT"\nETCD_WATCH_KEY="a"',
      'ETCD_WATCH_REVISION=6\nETCD_WATCH_VALUE="1"',
      'ETCD_WATCH_EVENT_TYPE="PUT"\nETCD_WATCH_KEY="\\n"',
      'ETCD_WATCH_REVISION=6\nETCD_WATCH_VALUE="\\""',
      '',
    ].join('\n'),
  )
})

test.each([
  ['SIGTERM', 143, 'run\n'],
  ['SIGUSR1', 5, 'run\nrun\n'],
] as const)('after its command has handled %s, watch exits with %i', async (signal, code, runs) => {
  const dir = testDir()
  const file = path.join(dir, 'seen')
  const started = path.join(dir, 'started')
  // Only the first command waits for the signal. Every command succeeds.
  const script = `
    process.on('${signal}', () => process.exit())
    fs.appendFileSync(${JSON.stringify(file)}, 'run\\n')
    if (!fs.existsSync(${JSON.stringify(started)})) {
      setInterval(() => {}, 1000)
      fs.writeFileSync(${JSON.stringify(started)}, '')
    }`
  const { connection } = fakeWatchConnection(created, { events: [put('a', '1'), put('b', '2')] })
  const connect = async () => ({ ...connection(), close: async () => {} })
  const watch = liveRun(['watch', 'a', '--', process.execPath, '-e', script], {}, { connect })
  await eventually('the command to start', async () => existsSync(started) || undefined)
  watch.interrupt(signal)
  expect([await watch.code, await readFile(file, 'utf8')]).toEqual([code, runs])
})

test('with -w jsonl, a command gets an event that is too large for a variable', async () => {
  const dir = testDir()
  const large = 'x'.repeat(1_100_000)
  const events = [put('a', large), put('b', '1')]
  const { connection } = fakeWatchConnection(created, { events })
  const file = path.join(dir, 'seen')
  const script = '{ echo "$ETCD_WATCH_KEY=$ETCD_WATCH_VALUE"; cat; } >> "$0"'
  const env = { PATH: process.env.PATH ?? '', ETCD_WATCH_VALUE: 'inherited' }
  await run(['watch', 'a', '-w', 'jsonl', '--', 'sh', '-c', script, file], { connection, env })
  const [first, line = '', second] = (await readFile(file, 'utf8')).split('\n')
  expect([first, JSON.parse(line).value === large, second]).toEqual(['"a"=', true, '"b"="1"'])
})

/**
 * Runs an interactive session with this input, and returns the exit code followed by the lines of
 * stderr.
 */
async function session(input: string, environment: RunOptions = {}): Promise<string[]> {
  const { connection } = fakeWatchConnection(created)
  const result = await run(['watch', '-i'], { connection, stdin: input, ...environment })
  return [`${result.code}`, ...result.stderr.trimEnd().split('\n')]
}

const endOfInput = 'Error: error reading watch request line: EOF'

test.each([
  ['\n', ['Invalid command:  (watch and progress supported)']],
  ['put a b\n', ['Invalid command put a b (only support watch)']],
  ['watch\n', ['Invalid command watch (command type or key is not provided)']],
  ['watch -- echo hi\n', ['Invalid command watch -- echo hi (bad number of arguments)']],
  [
    'watch --prefix a b\n',
    ['Invalid command watch --prefix a b (`range_end` and `--prefix` are mutually exclusive)'],
  ],
  ['watch a\nprogress', []],
])('an interactive session continues after the invalid input %j', async (input, warnings) => {
  expect(await session(input)).toEqual(['3', ...warnings, endOfInput])
})

test.each([
  ['watch --rev 1\n', '128', 'bad number of arguments'],
  ['watch a --\n', '128', 'bad number of arguments (found separator --, but no commands)'],
  ['watch --nosuch a\n', '128', 'unknown flag: --nosuch'],
  ['watch -x a\n', '128', "unknown shorthand flag: 'x' in -x"],
  ['watch "\\q"\n', '3', 'invalid syntax'],
])('an interactive session exits on the input %j', async (input, code, message) => {
  expect(await session(input)).toEqual([code, `Error: ${message}`])
})

test('as etcdctl, a watch with three arguments watches the first', async () => {
  const { connection, creates } = fakeWatchConnection(created)
  await run(['watch', 'foo', 'goo', 'hoo'], { connection, program: 'etcdctl' })
  expect(creates).toMatchObject([{ key: Buffer.from('foo'), range_end: Buffer.alloc(0) }])
})

test('as etcdctl, an interactive session takes the key from the environment and the flags from the input line', async () => {
  const { connection, creates } = fakeWatchConnection(created)
  const env = { ETCDCTL_WATCH_KEY: 'foo' }
  await run(['watch', '-i', '--rev', '9'], {
    connection,
    env,
    stdin: 'watch --prefix\n',
    program: 'etcdctl',
  })
  expect(creates).toMatchObject([{ key: Buffer.from('foo'), start_revision: '0' }])
})

describeWithEtcd('watch on a real etcd', () => {
  const etcd = suiteResource(() => startRealEtcd())

  let count = 0
  let prefix = ''
  beforeEach(() => {
    prefix = `test-${count++}/`
  })
  const start = (...args: string[]): LiveRun =>
    liveRun(['watch', `--endpoints=${etcd.endpoint}`, ...args], { PATH: process.env.PATH ?? '' })
  const putKey = (name: string, value: string) => etcd.etcdctl(['put', prefix + name, value])

  test('prints one event for each put, and resumes after a server restart', async () => {
    await putKey('k', '0')
    const watch = start('--rev=1', '--prefix', prefix)
    await watch.waitForOutput(/0\n$/)
    for (const value of ['1', '2', '3']) await putKey('k', value)
    await watch.waitForOutput(/3\n$/)
    const event = (value: string) => `PUT\n${prefix}k\n${value}\n`
    expect(watch.stdout()).toBe(['0', '1', '2', '3'].map(event).join(''))
    await etcd.stop('SIGKILL')
    await etcd.start()
    await putKey('k', '4')
    await watch.waitForOutput(/4\n$/)
    expect(watch.stderr()).toBe('')
  })

  test('fails for a compacted revision', async () => {
    await putKey('k', '1')
    const revision = /"revision":(\d+)/.exec(await etcd.etcdctl(['get', 'x', '-w', 'json']))?.[1]
    await etcd.etcdctl(['compaction', revision ?? ''])
    const watch = start('--rev=1', prefix)
    expect(await watch.code).toBe(5)
    expect(watch.stderr()).toBe(
      'watch was canceled (etcdserver: mvcc: required revision has been compacted)\n' +
        'Error: watch is canceled by the server\n',
    )
  })

  test('an interactive session runs several watches and reports progress for each', async () => {
    const session = start('-i')
    session.type(`watch ${prefix}a\nwatch "${prefix}b" --prev-kv\nprogress\n`)
    await session.waitForOutput(/(progress notify: \d+\n){2}/)
    await putKey('b', '1')
    await session.waitForOutput(/b\n1\n/)
    await putKey('a', '2')
    await session.waitForOutput(/a\n2\n/)
    session.endInput()
    expect(await session.code).toBe(3)
    expect(session.stderr()).toBe(`${endOfInput}\n`)
    expect(session.stdout()).toMatch(
      new RegExp(`^(progress notify: \\d+\n){2}PUT\n${prefix}b\n1\nPUT\n${prefix}a\n2\n$`),
    )
  })

  test('an interactive session ends when a command fails, but not when a watch is canceled', async () => {
    const session = start('-i')
    session.type('watch a a\n')
    await session.waitForOutput(/watch was canceled \(mvcc: watcher range is empty\)\n/)
    session.type(`watch ${prefix}a -- sh -c "exit 4"\n`)
    session.type('nonsense\n')
    await session.waitForOutput(/nonsense/)
    await putKey('a', '1')
    expect(await session.code).toBe(1)
    expect(session.stderr()).toMatch(/command \["sh" "-c" "exit 4"\] error \(exit status 4\)\n$/)
  })
})

/** Returns the hints about a silent watch, which the server creates at revision 5 and then ends. */
async function silenceHints(args: readonly string[], options: RunOptions = {}) {
  const { connection } = fakeWatchConnection(created)
  const terminal = { columns: 500 }
  const { stderr } = await run(['watch', ...args], { connection, terminal, ...options })
  return stderr.match(/^.*(the key is empty|the member is at).*$/gm) ?? []
}

/**
 * Runs a watch on a terminal in the strictest mode until it is created, or until it has printed an
 * event, and returns its notices. A line that begins with `watch` is the input of `watch -i`.
 */
async function noticesUntil(endpoint: string, line: string, until: 'created' | 'event') {
  const isInput = line.startsWith('watch')
  const count = until === 'event' ? 1 : 0
  const args = splitWithShell(isInput ? 'tsctl -i' : `tsctl ${line} --count ${count}`)
  const watching = liveRun(
    ['watch', ...args, '--endpoints', endpoint, '--strict=all'],
    { NO_COLOR: '1' },
    { isTerminal: true, hasScreen: true, columns: 500 },
  )
  watching.type(`${line}\n`)
  if (until === 'event') await watching.waitForOutput(/PUT/)
  watching.endInput()
  expect(await watching.code).toBe(isInput ? 3 : 0)
  return watching.stderr().replace(/Error: .* EOF\n$/, '')
}

test.each(['"" --rev 2', '"" --rev 2 --progress-notify', 'watch "" --rev 2'])(
  'an empty key gets one hint, and --prefix then prints the events: %s',
  async (line) => {
    await using server = await startEmbedded({ storage: 'memory' })
    await run(['put', 'k', 'v', '--endpoints', server.endpoint], { connection: 'real' })
    const hint = await noticesUntil(server.endpoint, line, 'created')
    expect(hint).toBe(
      'Hint: the key is empty; is a shell variable unset? To watch every key, add --prefix\n',
    )
    const pasted = `${line} ${hint.trim().split(' ').at(-1)}`
    expect(await noticesUntil(server.endpoint, pasted, 'event')).toBe('')
  },
)

test('an empty key gets no hint with a range end, in a pipe, or from etcdctl', async () => {
  expect(await silenceHints([''])).toHaveLength(1)
  expect(await silenceHints(['', 'z'])).toEqual([])
  expect(await silenceHints([''], { program: 'etcdctl' })).toEqual([])
  const { connection } = fakeWatchConnection(created)
  expect((await run(['watch', ''], { connection })).stderr).not.toContain('empty')
})

test.each(['k --rev 100', 'k --rev 100 --progress-notify', 'watch k --rev 100'])(
  'a future revision gets one hint, whose --rev prints the next change: %s',
  async (line) => {
    await using server = await startEmbedded({ storage: 'memory' })
    const hint = await noticesUntil(server.endpoint, line, 'created')
    expect(hint).toBe(
      'Hint: the member is at revision 1, so changes before 100 will be skipped; ' +
        'unless it is lagging, use --rev 2 to see every new change\n',
    )
    await run(['put', 'k', 'v', '--endpoints', server.endpoint], { connection: 'real' })
    const pasted = line.replace('--rev 100', /--rev \d+/.exec(hint)?.[0] ?? '')
    expect(await noticesUntil(server.endpoint, pasted, 'event')).toBe('')
  },
)

test('only a revision beyond the next one gets a hint, from tsctl on a terminal', async () => {
  expect(await silenceHints(['k', '--rev=7'])).toHaveLength(1)
  expect(await silenceHints(['k', '--rev=6'])).toEqual([])
  expect(await silenceHints(['k', '--rev=7'], { program: 'etcdctl' })).toEqual([])
  for (const response of [{ created: true }, { ...created, canceled: true }]) {
    const { connection } = fakeWatchConnection(response)
    expect(await silenceHints(['k', '--rev=7'], { connection })).toEqual([])
  }
  const { connection } = fakeWatchConnection(created)
  expect((await run(['watch', 'k', '--rev=7'], { connection })).stderr).not.toContain('revision')
})

test('a watch that resumes from --state gets no hint about its revision', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const line = `k --state '${testDir()}/state'`
  await run(['put', 'k', 'v', '--endpoints', server.endpoint], { connection: 'real' })
  expect(await noticesUntil(server.endpoint, `${line} --initial`, 'event')).toBe('')
  expect(await noticesUntil(server.endpoint, line, 'created')).toBe('')
})
