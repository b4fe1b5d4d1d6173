// Tests the warnings and the question for a protected prefix that is a pattern or a list.
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type Connection, connect } from '../../../../src/connection/connect.js'
import { liveRun } from '../../../support/cli/live-run.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { type ContextsFixture, withContexts } from '../../../support/cli/with-contexts.js'
import { frozenClock } from '../../../support/clocks/timeout-clocks.js'
import { eventually } from '../../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
let source: EmbeddedServer
let contexts: ContextsFixture
let leaseId = ''

const split = (line: string): string[] =>
  (line.match(/(?:'[^']*'|\S)+/g) ?? []).map((arg) => arg.replaceAll("'", ''))

const tsctl = (line: string, options: RunOptions = {}) =>
  contexts.run(split(line.replace('LEASE', leaseId)), { connection: 'real', ...options })

const typing = (stdin: string): RunOptions => ({ terminal: { columns: 500 }, stdin })
const protect = (prefix: string) => tsctl(`context set prod --protect '${prefix}'`)
const hasKey = async (): Promise<boolean> => (await tsctl('get /data/a/web')).stdout.length > 0
const warning = 'the context prod protects only the literal'

async function expectOnlyWarning(line: string, options: RunOptions = {}): Promise<void> {
  const { code, stderr } = await tsctl(`--strict=all ${line}`, { ...typing('n\n'), ...options })
  expect([code, stderr, await hasKey()]).toEqual([0, expect.stringContaining(warning), false])
  expect(stderr).not.toContain('[y/N]')
}

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  source = await startEmbedded({ storage: 'memory' })
  contexts = await withContexts()
  await tsctl(`context set source --endpoints ${source.endpoint}`)
  await tsctl(`context set prod --endpoints ${server.endpoint}`)
  await tsctl('context use prod')
  await tsctl('--context source put /data/a/other 1')
})
beforeEach(() => tsctl('put /data/a/web 1'))
afterAll(async () => {
  contexts[Symbol.dispose]()
  await server[Symbol.asyncDispose]()
  await source[Symbol.asyncDispose]()
})

test.each(['/data/*', '/data/ /app/', '/app/, /data/'])(
  'the line that `context set` prints for %j protects the keys',
  async (prefix) => {
    const line = `--strict=all context set prod --protect '/My App/' --protect '${prefix}'`
    const { code, stderr } = await tsctl(line)
    expect([code, stderr]).toEqual([0, expect.stringContaining(warning)])
    const corrected = await tsctl(/tsctl (context set .*)/.exec(stderr)?.[1] ?? '')
    expect([corrected.code, corrected.stderr]).toEqual([0, ''])
    for (const key of ['/data/a/web', "'/My App/a'"])
      expect((await tsctl(`del ${key}`)).code).toBe(7)
  },
)

test.each([
  ['/prod-*', /only whole path segments\n$/],
  ['/app*', /only whole path segments\n$/],
  ['*', /only whole path segments\n$/],
  ['[/x/, /app/]', /as plain text, such as \/app\/\n$/],
  ['/{app,x}/', /as plain text, such as \/app\/\n$/],
])('no line is printed for %j, because none would protect the keys', async (prefix, advice) => {
  expect((await protect(prefix)).stderr).toMatch(advice)
})

test('doctor reports the context, but does not fail on it', async () => {
  const doctor = () =>
    tsctl('doctor --strict -w jsonl --where step=context', { clock: frozenClock })
  await protect('/My App/')
  const before = await doctor()
  expect([before.code, `${before.stdout}`]).toEqual([0, ''])
  await protect('/data/*')
  const { code, stdout } = await doctor()
  expect(code).toBe(0)
  expect(JSON.parse(`${stdout}`)).toMatchObject({
    result: 'warning',
    problem: 'literalProtection',
    remedy: expect.stringMatching(/\n {2}tsctl context set prod '?--protect=\/data\/'?$/),
  })
})

describe.each([
  ['del /data/a/web'],
  ['del /data/a/ --prefix'],
  ['del /data/a/ --prefix --name web'],
  ["txn --then 'del /data/a/web'"],
  ['lease revoke LEASE'],
  ['copy /data/a /moved --move'],
  ['--context source copy /data/a --to prod --prune'],
  ['rollback /data/a --from source --prune'],
])('%s', (line) => {
  beforeEach(async () => {
    await protect('')
    await tsctl('del /moved/ --prefix')
    if (!line.startsWith('lease')) return
    leaseId = `${(await tsctl('lease grant 3600 --columns id')).stdout}`.trim()
    await tsctl('put /data/a/web 1 --lease LEASE')
  })

  const hasYesFlag = !/^(txn|lease)/.test(line)

  test(hasYesFlag ? 'asks in a terminal' : 'only warns in a terminal', async () => {
    await protect('/data/*')
    if (!hasYesFlag) return expectOnlyWarning(line)
    const declined = await tsctl(line, typing('n\n'))
    expect([declined.code, await hasKey()]).toEqual([7, true])
    expect(declined.stderr).toContain(warning)
    const accepted = await tsctl(`--strict=all ${line}`, typing('y\n'))
    expect([accepted.code, await hasKey()]).toEqual([0, false])
  })

  test('only warns in a script', async () => {
    await protect('/data/*')
    const yes = /^(txn|lease|del)/.test(line) ? '' : ' --yes'
    const { code, stderr } = await tsctl(`--strict=all ${line}${yes}`)
    expect([code, stderr, await hasKey()]).toEqual([0, expect.stringContaining(warning), false])
  })

  test('has no warning for other keys', async () => {
    await protect('/data/b/* /dat /My App/')
    const { code, stderr } = await tsctl(line, typing('y\n'))
    expect([code, await hasKey()]).toEqual([0, false])
    expect(stderr).not.toContain(warning)
  })
})

test.each(['del /data/a/web', 'del /data/a/ --prefix --name web'])(
  '%s only warns in a terminal under the name etcdctl',
  async (line) => {
    await protect('/data/*')
    await expectOnlyWarning(`--context prod ${line}`, { program: 'etcdctl' })
  },
)

const terminal = { isTerminal: true, hasScreen: true, hasKeyboard: true }

test('txn only warns after it has read its requests from the terminal', async () => {
  await protect('/data/*')
  const txn = liveRun(['txn'], contexts.env, terminal)
  txn.type('\ndel /data/a/web\n\n\n')
  expect([await txn.code, await hasKey()]).toEqual([0, false])
  expect(txn.stderr()).toContain(warning)
})

test.each([
  ['make-mirror prod --prefix /data/a/ --dest-prefix /data/c/', '/data/c/other', true],
  // This destination contains the literal prefix.
  ['make-mirror prod --prefix /data/', '/data/a/other', true],
  ['make-mirror prod --prefix /data/a/ --dest-prefix /free/', '/free/other', false],
  ['mirror follow /data/b --to prod', '/data/b/other', true],
])('%s copies %s without a question; warning: %s', async (line, key, warns) => {
  await protect('')
  await tsctl(`del ${key}`)
  await protect('/data/*')
  await tsctl('--context source put /data/b/other 1')
  const connections: Connection[] = []
  const mirror = liveRun(split(`--strict=all --context source ${line}`), contexts.env, {
    ...terminal,
    async connect(options, deps) {
      const connection = await connect(options, deps)
      connections.push(connection)
      return connection
    },
  })
  mirror.type('n\n')
  const isCopied = async () => (await tsctl(`get ${key}`)).stdout.length > 0
  const hasAsked = () => mirror.stderr().includes('[y/N]')
  await eventually('the copy', async () => hasAsked() || (await isCopied()) || undefined)
  mirror.interrupt()
  // make-mirror does not catch the signal, and leaves it to end the process.
  if (line.startsWith('make-mirror')) await Promise.all(connections.map((it) => it.close()))
  await mirror.code
  expect([mirror.stderr().includes(warning), await isCopied()]).toEqual([warns, true])
  await protect('')
  await tsctl(`del ${key.replace('other', '')} --prefix`)
})

test.each([
  ['del /data/a/web --yes', 0],
  ['del /data/a/web --dry-run', 0],
  ['put /data/a/web 2', 0],
  ['del /data/ --prefix', 7],
])('%s does not ask', async (line, code) => {
  await protect('/data/*')
  const result = await tsctl(line, typing('n\n'))
  expect([result.code, result.stderr.includes('[y/N]')]).toEqual([code, false])
})
