// Tests the mistakes of a new user, in a terminal and in a pipe. Each is explained, and the advice
// is followed to see that it does what the user meant.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { replaceCalls } from '../../src/connection/channel/replace-calls.js'
import { connect } from '../../src/connection/connect.js'
import { type Clock, systemClock } from '../../src/platform/time/clock.js'
import { startSyntheticBackup } from '../support/backups/synthetic-backup.js'
import { liveRun } from '../support/cli/live-run.js'
import { createMistakeRunner, type Mistake } from '../support/cli/mistakes.js'
import { lastLine, type RunOptions, run } from '../support/cli/run.js'
import { createTsctl, splitLine } from '../support/cli/tsctl.js'
import { withContexts } from '../support/cli/with-contexts.js'
import { connected } from '../support/clients/connecting.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { suiteServer } from '../support/servers/suite-server.js'

const server = suiteServer()
const contexts = suiteResource(() => withContexts())
/** The texts that stand for the capitalized words of a command line. */
const names: Record<string, string> = {
  PEM: '-----BEGIN EXAMPLE KEY-----\nc2VjcmV0LWJvZHk\n-----END EXAMPLE KEY-----',
  GET_REQUEST: 'get /app/a',
  LIST: '- c2VjcmV0\n- b',
  LONG: `--${'x'.repeat(80)}c2VjcmV0`,
}

const tsctl = createTsctl(() => ({ env: contexts.env, placeholders: names }))
const { runRefused, testMistakes } = createMistakeRunner({
  tsctl,
  scene: () => ({ server, contexts }),
  secret: 'c2VjcmV0',
})

const outputOf = async (line: string, options?: RunOptions) => {
  const { code, stdout, stderr } = await tsctl(line, options)
  expect([code, stderr]).toEqual([0, ''])
  return stdout
}

beforeAll(async () => {
  const backup = path.join(contexts.folder, 'backup')
  await mkdir(backup)
  await tsctl(
    `context set dev --endpoints http://${server.endpoint.replace('http://', '')} --backup ${backup}`,
  )
  await tsctl('context use dev')
  for (const pair of ['/old first', '/old second', '/app/b 1', '/app/a 2'])
    await tsctl(`put ${pair}`)
  const writer = await startSyntheticBackup(backup, server.endpoint)
  await tsctl('put /old third')
  await writer.follow(() => Date.now())
  await tsctl('compaction 6')
  // The server might choose an ID that looks rounded, which gets another hint.
  names.LEASE = '7405a2e272c24e29'
  names.HEX_LEASE = `0x${names.LEASE}`
  names.LEASE_NUMBER = `${BigInt(`0x${names.LEASE}`)}`
  await using connection = await connected(server.endpoint)
  await connection.lease.leaseGrant({ ID: names.LEASE_NUMBER, TTL: '3600' })
  names.MEMBER = (await outputOf('member list --columns id')).trim()
  names.MEMBER_NUMBER = `${BigInt(`0x${names.MEMBER}`)}`
})

const terminal = { columns: 500 }
const outputs: [string, RunOptions][] = [
  ['in a terminal', { terminal }],
  ['in a pipe', {}],
]

/** Runs a command line with --strict in a pipe, and checks that it fails and changes nothing. */
async function expectStrictFailure(line: string, code: number, options?: RunOptions) {
  const result = await runRefused(`--strict ${line}`, options)
  expect(result.code, result.stderr).toBe(code)
  return result.stderr
}

const failures: Mistake[] = [
  [
    'put /pem PEM',
    1,
    'use `put [FLAGS] -- KEY VALUE`, or pass the value on',
    'put -- /pem PEM',
    'OK',
  ],
  [
    'put /n -1',
    1,
    "standard input\nError: unknown shorthand flag: '1' in -1\n",
    'put -- /n -1',
    'OK',
  ],
  ['put /word -param', 1, 'is read as a flag', 'put -- /word -param', 'OK'],
  ['put /list LIST', 1, 'is read as a flag', 'put -- /list LIST', 'OK'],
  ['put /long LONG', 1, 'is read as a flag', 'put -- /long LONG', 'OK'],
  ['put /pw -Xc2VjcmV0', 1, 'is read as a flag', 'put -- /pw -Xc2VjcmV0', 'OK'],
  [
    'put /pem 1 --lease PEM',
    128,
    'parsing "-----BEGIN EXAMPLE KEY-----..."',
    'put -- /pem PEM',
    'OK',
  ],
  ['get -1', 1, 'put `--` before it', 'get --count-only --columns count -- -1', '0'],
  ['get /app/a -pc2VjcmV0', 1, '\t--password\n', 'get /app/a --password c2VjcmV0', '2'],
  ['get /app/a --rev PEM', 1, '"-----BEGIN EXAMPLE KEY-----..."', 'get /app/a --rev 6', '2'],
  [
    'get /app/a --count-only -w json',
    128,
    '--columns count with -w jsonl',
    'get /app/a --count-only --columns count -w jsonl',
    '{"count":1}',
  ],
  ['count /app/', 1, '\tget --prefix --count-only', 'get --prefix --count-only /app/', '2\n'],
  [
    'get /app/ --sort-by modified',
    4,
    'CREATE, KEY, MODIFY',
    'get /app/ --prefix --sort-by MODIFY',
    '1\n/app/a',
  ],
  [
    'get /app/ --order down',
    4,
    'ASCEND, DESCEND',
    'get /app/ --prefix --order DESCEND',
    '1\n/app/a',
  ],
  [
    'member list --consistency serial',
    4,
    's (serializable)',
    'member list --consistency s',
    'MEMBER',
  ],
  ['get /app/a -o json', 1, '\t-w jsonl\n', 'get /app/a -w jsonl', '"value":"2"'],
  ['get /app/a -ojson', 1, '\t-w jsonl\n', 'get /app/a -w jsonl', '"value":"2"'],
  ['ls /app --json', 1, '\t-w jsonl\n', 'ls /app -w jsonl', '{"name":"a"}'],
  ['get /app/a --output=yaml', 1, '\t-w yaml\n', 'get /app/a -w yaml', 'key: /app/a'],
  ['export /app --yaml', 1, '\t--format\n', 'export /app --format yaml', 'key: /app/a'],
  ['get /app/a --watch', 1, '\twatch --initial\n', 'watch --initial /app/a --count 1', '/app/a\n2'],
  ['ls -R /app', 1, '\tfind\n', 'find /app', '/app/a\n/app/b\n'],
  ['ls /app --recursive', 1, '\tfind\n', 'find /app', '/app/a\n/app/b\n'],
  ['get /app/ -r', 1, '\t--prefix\n', 'get /app/ --prefix', '/app/b'],
  [
    'lease timetolive LEASE_NUMBER',
    128,
    'one is LEASE\nError',
    'lease timetolive LEASE',
    'TTL(3600s)',
  ],
  [
    'txn --if lease("/app/a")\t!=\t"LEASE_NUMBER" --then GET_REQUEST',
    3,
    'one is LEASE\nError',
    'txn --if lease("/app/a")\t!=\t"LEASE" --then GET_REQUEST',
    'SUCCESS',
  ],
  ['put /l 1 --lease HEX_LEASE', 128, 'one is LEASE\nError', 'put /l 1 --lease LEASE', 'OK'],
  ['move-leader MEMBER_NUMBER', 128, 'one is MEMBER\nError', 'move-leader MEMBER', 'MEMBER'],
  [
    'move-leader defualt',
    128,
    'the members are default (MEMBER)\nError',
    'move-leader default',
    'MEMBER',
  ],
  ['member promote e1', 1, 'the members are default (MEMBER)\n', 'move-leader default', 'MEMBER'],
  ['put /t 1 --lease 60s', 128, 'use --ttl 60s\nError: bad lease', 'put /t 1 --ttl 1h', 'OK'],
  ['get --prefix', 128, '"" --prefix; `ls` lists', "get '' --prefix --keys-only", '/app/a'],
  ['watch --prefix', 128, '"" --prefix', "watch '' --prefix --initial --count 1", '/app/a'],
]

test("a compacted --rev names the context's backup, which has the revision", async () => {
  const { stderr } = await tsctl('get /old --rev 5', { terminal })
  expect(stderr).toMatch(/that is left is 6; .* replace --rev with --from 5\n/)
  expect(`${(await tsctl('get /old --from 5')).stdout}`).toContain('second')
})

test('`del --prefix` without a key does not suggest all keys', async () => {
  expect((await tsctl('del --prefix', { terminal })).stderr).not.toContain('""')
})

describe('with --strict, the exit code stays', () => {
  testMistakes(failures.map(([line, code, advice]) => [`--strict ${line}`, code, advice]))
})

describe.each(outputs)('%s', (_name, output) => {
  testMistakes(failures, { wrong: output })

  test('the flags that replace those of API v2 connect to a server that needs them', async () => {
    const config = {
      listenClientUrls: ['https://127.0.0.1:0'],
      certFile: tlsFixture('server.crt'),
      keyFile: tlsFixture('server.key'),
      trustedCaFile: tlsFixture('ca.crt'),
      clientCertAuth: true,
    }
    await using secured = await startEmbedded({ storage: 'memory', config })
    const flags = [`--endpoints=${secured.endpoint}`]
    const files = { ca: 'ca.crt', cert: 'client.crt', key: 'client.key' }
    for (const [name, file] of Object.entries(files)) {
      const { code, stderr } = await tsctl(`--${name}-file x put a 1`, output)
      expect(code).toBe(1)
      flags.push(`${/\t(--\w+)\n/.exec(stderr)?.[1]}=${tlsFixture(file)}`)
    }
    const result = await tsctl(flags, 'put', 'a', '1')
    expect([result.code, `${result.stdout}`, result.stderr]).toEqual([0, 'OK\n', ''])
  })

  test.each([
    ['ETCDCTL_CA_FILE', 'ETCDCTL_CACERT'],
    ['ETCDCTL_CA_CERT', 'ETCDCTL_CACERT'],
    ['ETCDCTL_KEY_FILE', 'ETCDCTL_KEY'],
    ['ETCDCTL_USERNAME', 'ETCDCTL_USER'],
    ['ETCDCTL_PASSWD', 'ETCDCTL_PASSWORD'],
  ])('%s is a misspelling of %s', async (wrong, right) => {
    const { code, stdout, stderr } = await tsctl('get /app/a', { ...output, env: { [wrong]: 'x' } })
    const warning = `${output.terminal ? 'Warning: ' : ''}${wrong} is ignored; did you mean ${right}?\n`
    expect([code, `${stdout}`, stderr]).toEqual([0, '/app/a\n2\n', warning])
    const refusal = await expectStrictFailure('put /app/a 3', 1, { env: { [wrong]: 'x' } })
    expect(refusal).toContain(`did you mean ${right}?`)
  })
})

test('doctor names a misspelled variable once', async () => {
  const { stderr } = await tsctl('doctor --timeout 30s', { env: { ETCDCTL_CA_FILE: 'x' } })
  expect(stderr.match(/ETCDCTL_CA_FILE is ignored/g)).toHaveLength(1)
})

test('variables that are unrelated, empty or overridden get no warning', async () => {
  const unrelated = ['API', 'VERSION', 'VER', 'BIN', 'PATH', 'OPTS', 'ARGS', 'CMD', 'CLUSTER']
  const env = {
    ...Object.fromEntries(unrelated.map((name) => [`ETCDCTL_${name}`, '3'])),
    ...{ TSCTL_JOB: '1', TSCTL_COMPLETION: 'off', ETCD_ENDPOINTS: 'x', ETCDCTL_CA_FILE: '' },
    ...{ ETCDCTL_ENDPOINT: 'x', ETCDCTL_ENDPOINTS: server.endpoint },
  }
  expect(await outputOf('get /app/a', { env })).toBe('/app/a\n2\n')
  const near = { ETCDCTL_ENDPOINT: 'x' }
  expect(await outputOf('get /app/a --context dev', { env: near })).toBe('/app/a\n2\n')
  expect(await outputOf('completion bash', { env: near })).toContain('complete')
})

test.each([
  ['get /app/*', ''],
  ['get /app/?', ''],
  ['del /app/*', '0\n'],
])('`%s` suggests a `find` that lists the keys', async (line, stdout) => {
  const [shown, piped] = [await tsctl(line, { terminal }), await outputOf(line)]
  expect(piped).toBe(stdout)
  const command = /\n {2}tsctl (.*)\n$/.exec(shown.stderr)?.[1] ?? ''
  expect([shown.code, command]).toEqual([0, expect.stringContaining('--name')])
  expect(await outputOf(command)).toBe('/app/a\n/app/b\n')
  if (line.endsWith('?')) await outputOf(`--strict ${line}`)
  else expect(await expectStrictFailure(line, 1)).toContain(`: tsctl ${command}\n`)
})

test.each([['del /app/ --dry-run', '2 keys are below /app/']])(
  '`%s` succeeds, with a hint only in a terminal, and fails with --strict',
  async (line, hint) => {
    const refusal = await expectStrictFailure(line, 1)
    expect(refusal).toContain(hint)
    const { code, stdout, stderr } = await tsctl(line, { terminal })
    expect([code, stderr]).toEqual([0, expect.stringContaining(hint)])
    expect(await outputOf(line)).toBe(`${stdout}`)
    expect((await tsctl(line, { terminal, program: 'etcdctl', env: direct() })).stderr).toBe('')
  },
)

test.each([
  ['get /app/a /app/b', '/app/a\n2\n'],
  ['get /app/b', '/app/b\n1\n'],
  ['get --prefix -- /app/', '/app/a\n2\n/app/b\n1\n'],
  ['del /app/ --dry-run --prefix --columns key', '/app/a\n/app/b\n'],
  ['wait /app/ --prefix --count 2', expect.any(String)],
  ['watch /app/ --prefix --initial --count 2', 'PUT\n/app/a\n2\nPUT\n/app/b\n1\n'],
])('`%s`, which follows such a hint, finds the keys', async (line, stdout) => {
  expect(await outputOf(line)).toEqual(stdout)
  expect(await outputOf(`--strict ${line}`)).toEqual(stdout)
})

test('an empty range gets a hint in a terminal', async () => {
  expect((await tsctl('get /x /y', { terminal })).stderr).toContain('name one key at a time')
})

const direct = () => ({ ETCDCTL_ENDPOINTS: server.endpoint })

test.each([
  ...['get /app/a /app/b', 'get /none', 'get /none --prefix', 'wait /none --deleted'],
  ...['get /app/a /app/b --min-mod-rev 1000', 'put /handle @name', 'put /* 1', 'get /*'],
  'del /cache/page?id=1',
])('`%s` is no mistake', async (line) => {
  expect((await tsctl(line, { terminal })).stderr).toBe('')
  await outputOf(`--strict ${line}`)
})

test.each([
  [
    'put /typed',
    'text',
    /^Hint: reading the value of "\/typed" from standard input until Ctrl-D\n$/,
  ],
  ['put /k=v', 'text', /Ctrl-D; a space/],
  ['txn', '\nput /typed text\n\n\n', /^Hint: reading comparisons, .*adds\s+prompts\n$/s],
  ['import - --format env --to-prefix /in --yes', 'A=1\n', /^Hint: reading standard input/],
])('`%s` says what it reads from a terminal', async (line, input, notice) => {
  const command = liveRun(splitLine(line), direct(), { isTerminal: true, hasKeyboard: true })
  await command.waitForOutput(notice)
  command.type(input)
  command.endInput()
  expect(await command.code).toBe(0)
  const redirected = liveRun(splitLine(line), direct(), { isTerminal: true })
  redirected.type(input)
  redirected.endInput()
  expect([await redirected.code, redirected.stderr()]).toEqual([
    0,
    expect.not.stringMatching(notice),
  ])
})

test('`watch -i` says what it reads from a terminal', async () => {
  const asTerminal = { isTerminal: true, hasScreen: true, hasKeyboard: true }
  const command = liveRun(['watch', '-i'], direct(), asTerminal)
  await command.waitForOutput(/Hint/)
  command.endInput()
  await command.code
  expect(command.stderr()).toMatch(/^Hint: reading requests such as `watch KEY`/)
})

test('`put KEY=VALUE` without input has the hint before the error', async () => {
  const result = await run(['put', 'k=v'])
  expect(result.stderr).toMatch(/^a space separates the key from the value/)
  expect([result.code, lastLine(result)]).toEqual([
    128,
    expect.stringMatching(/^Error: put command/),
  ])
})

/** Starts a command that waits. `passSilence` ends the time after which a hint is due. */
function startWaiting(line: string, { hasScreen = true } = {}) {
  const due = new Set<() => void>()
  const clock: Clock = {
    ...systemClock,
    after(delayMs, callback) {
      if (delayMs !== 1000) return systemClock.after(delayMs, callback)
      due.add(callback)
      return { cancel: () => due.delete(callback) }
    },
  }
  const calls: string[] = []
  const command = liveRun(splitLine(line), direct(), {
    isTerminal: true,
    hasScreen,
    clock,
    connect: (options, deps) =>
      connect(options, {
        ...deps,
        clock: systemClock,
        wrapChannel: (channel) =>
          replaceCalls(channel, {
            stream(path, ...args) {
              calls.push(path)
              return channel.stream(path, ...args)
            },
            unary(path, ...args) {
              calls.push(path)
              return channel.unary(path, ...args)
            },
          }),
      }),
  })
  async function passSilence(): Promise<void> {
    await expect.poll(() => calls).toContain('/etcdserverpb.Watch/Watch')
    for (const callback of due) callback()
  }
  return { ...command, calls, due, passSilence }
}

test.each([
  ['watch /app/ --count 1', '/app/', /2 keys are below \/app\/; add --prefix/],
  ['watch /app --count 1', '/app', /2 keys are below \/app\/; add --prefix/],
  ['wait /app/ --timeout 0', '/app/', /2 keys are below \/app\/; add --prefix/],
  ['watch /app/* --count 1', '/app/*', /find \/app\/ --name/],
])('`%s` explains its silence', async (line, key, hint) => {
  const command = startWaiting(line)
  await command.passSilence()
  await command.waitForOutput(hint)
  // The watch may not have been created yet, so the key is written until the command has seen it.
  let code: number | undefined
  void command.code.then((it) => {
    code = it
  })
  await expect.poll(() => tsctl(`put ${key} 1`).then(() => code)).toBe(0)
  await tsctl(`del ${key}`)
})

test('a watch that has printed an event makes no request for a hint', async () => {
  await tsctl('put /busy 1')
  const revision = (await outputOf('get /busy --columns modRevision')).trim()
  const line = `watch /busy --rev ${revision} --count 2`
  const [shown, piped] = [startWaiting(line), startWaiting(line, { hasScreen: false })]
  for (const command of [shown, piped]) await command.waitForOutput(/busy/)
  expect([shown.due.size, piped.due.size]).toEqual([1, 0])
  await shown.passSilence()
  await tsctl('put /busy 2')
  expect([await shown.code, await piped.code, shown.stderr()]).toEqual([0, 0, ''])
  expect(shown.calls).toEqual(piped.calls)
})
