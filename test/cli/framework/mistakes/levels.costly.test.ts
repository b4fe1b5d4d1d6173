// Tests which level of --strict refuses a line, and the wrong results that every level reports.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { lastLine, type RunOptions } from '../../../support/cli/run.js'
import { type ContextsFixture, withContexts } from '../../../support/cli/with-contexts.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { readStoredState } from '../../../support/servers/stored-state.js'
import { runWithFastPath } from '../../fast-path/run.js'

let server: EmbeddedServer
let contexts: ContextsFixture

/** Runs a line with TSCTL_STRICT set to `level`. DIR is a temporary folder. */
function tsctl(level: string, line: string, options: RunOptions = {}) {
  const names = { NODE: process.execPath, DIR: contexts.folder, URL: server.endpoint }
  const args = [...line.matchAll(/'([^']*)'|\S+/g)].map(([arg, quoted]) =>
    (quoted ?? arg).replace(/NODE|DIR|URL/, (name) => names[name]),
  )
  const env = { TSCTL_STRICT: level, ...options.env }
  return contexts.run(args, { connection: 'real', ...options, env })
}

async function outputOf(level: string, line: string, options?: RunOptions) {
  const { code, stdout, stderr } = await tsctl(level, line, options)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return `${stdout}`
}

let resetRevision = 0

async function resetKeys() {
  if (readStoredState(server).revision === resetRevision) return
  await outputOf('', "del '' --prefix")
  const keys = ['/app/a', '/staging/shop/v2/image', '/prod/shop/v1/image', '/jobs/2025-11']
  await outputOf('', `txn ${keys.map((key) => `--then 'put ${key} {"state":"done"}'`).join(' ')}`)
  resetRevision = readStoredState(server).revision
}

async function expectRefusal(level: string, line: string, options?: RunOptions) {
  await resetKeys()
  const before = readStoredState(server)
  const result = await tsctl(level, line, options)
  expect(readStoredState(server)).toEqual(before)
  return `${result.code} ${result.stderr}`
}

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  const at = `endpoints: [${server.endpoint}]`
  contexts = await withContexts(
    `current: dev\ncontexts:\n  dev:\n    ${at}\n  admin:\n    ${at}\n    user: root:pw\n`,
  )
  writeFileSync(path.join(contexts.folder, 'job.js'), '')
  await resetKeys()
  await outputOf('', 'role add app')
  await outputOf('', 'snapshot save DIR/s.db')
  writeFileSync(path.join(contexts.folder, 'none.jsonl'), await outputOf('', 'export /none'))
})
afterAll(async () => {
  contexts[Symbol.dispose]()
  await server[Symbol.asyncDispose]()
})

type Case = [line: string, notice: string, options?: RunOptions]

const silent: Case[] = [
  ["del '' --prefix", 'shell variable'],
  ["rollback '' --from 1 --prune --yes", 'shell variable'],
  ["copy '' --from DIR/s.db --prune --yes", 'shell variable'],
  ["del '' --from-key", 'shell variable'],
  [`txn --then 'del "" --prefix'`, 'shell variable'],
  ["role grant-permission app read '' --prefix", 'shell variable'],
  ['del /app/a', 'TSCTL_CONTEXT is empty', { env: { TSCTL_CONTEXT: '' } }],
  ['del /app/a', 'ETCDCTL_ENDPOINTS is empty', { env: { ETCDCTL_ENDPOINTS: '' } }],
  ["del /app/a --context admin --user ''", '--user is empty'],
  ['copy /staging/shop /app/ --prune --yes', 'fewer segments'],
]
const warnedOnTerminal: Case[] = [
  ['role grant-permission app read /app/', 'add --prefix'],
  ['role grant-permission app read /app/*', 'not a wildcard'],
  ['role grant-permission app read /app/* --prefix', 'not a wildcard'],
  ['lock job NODE DIR/job.js --context dev', 'follows the command'],
  ['env /app NODE DIR/job.js --context dev', 'follows the command'],
  ['txn', 'line 5: text after', { stdin: '\n\nput /k 1\n\nget /k' }],
  ['txn', 'extra arguments', { stdin: '\nget /a /b /c\n\n\n' }],
  ["txn --then 'put /k 1' --then 'del /app/'", 'add --prefix'],
  ["txn --then 'del /app/*'", 'no wildcards'],
  ["txn --then 'put /k -'", 'the value is the text'],
  ["txn --then 'get /b /a'", 'which is empty'],
  ['get /app/ --snapshot DIR/s.db', 'is below /app/'],
  ['history /app/*', 'not a wildcard'],
  ['diff /app/* /other/*', 'not a wildcard'],
  ['put /app/a –if-absent', 'typographic dash'],
  ['copy /app –dry-run', 'typographic dash'],
  ['import DIR/none.jsonl', 'has no keys'],
]
const alwaysWarned: Case[] = [
  ['copy /staging/shop/ /prod/shop/ --prune --yes', 'would delete /prod/shop/v1/image'],
  ['diff /jobs/2025- /old/2025-', 'add --separator=-'],
]

describe.each([
  ['without a warning', silent],
  ['with a warning on a terminal', warnedOnTerminal],
  ['with a warning', alwaysWarned],
])('only --strict=all refuses a line that otherwise runs %s', (_name, cases) => {
  test.for(cases)('%s: %s', async ([line, notice, options]) => {
    const refusal = await expectRefusal('all', line, options)
    expect(refusal).toMatch(/^1 .*TSCTL_STRICT=all makes this an error/s)
    expect(refusal).toContain(notice)
    const plain = await tsctl('all', `--strict=true ${line}`, options)
    expect([plain.code, plain.stderr.includes(notice)]).toEqual([0, cases === alwaysWarned])
    if (cases !== warnedOnTerminal) return
    const shown = await tsctl('', line, { ...options, terminal: { columns: 500 } })
    expect([shown.code, shown.stderr]).toEqual([0, expect.stringContaining(notice)])
  })
})

test.each(['member add b --peer-urls http://127.0.0.1:1', 'member replace default'])(
  '--strict=all refuses `%s`, about which a terminal asks',
  async (line) => {
    expect(await expectRefusal('', `${line} --strict=all`)).toMatch(/^1 .*--yes accepts it/s)
  },
)

test.for<[string, RunOptions?]>([
  ["del '' --prefix --yes"],
  ["del '' --prefix --dry-run"],
  ['copy /staging/shop/ /prod/shop/ --prune --yes --force'],
  ['copy /staging/shop /prod/shop --prune --yes'],
  ['lock job --context dev NODE DIR/job.js'],
  ['lock job -- NODE DIR/job.js --context prod'],
  ['txn', { stdin: '\nput /k 1\n\n\n\r\n \n' }],
  ['get /app/a --context dev', { env: { TSCTL_CONTEXT: '', ETCDCTL_ENDPOINTS: '' } }],
  ['snapshot status DIR/s.db', { env: { TSCTL_CONTEXT: '' } }],
  ["get /app/a --user ''"],
  ['put title –prefix'],
  ['get -- /app/ –prefix'],
  ['get /app/ –other'],
  ['status dev --timeout 30s'],
  ['status URL --timeout 30s'],
  ['export /app --to-dir DIR/new/.'],
  ['snapshot restore DIR/s.db --data-dir DIR/restored/./'],
  ['export /jobs/2025- --separator=-'],
  // These keys and fields may exist on another day.
  ...['del /app', 'get /app', 'wait /app --deleted', 'history /app', 'ls /app/a'].map((it) => [it]),
  ...['del /certs/*.example.com', 'ls /certs/*.example.com', 'get /x /y'].map((it) => [it]),
  ...['value.error!=', 'value.state=run*', 'value.state="failed"', 'value.state2=x'].map((it) => [
    `get /app/ --prefix --where ${it}`,
  ]),
])('--strict=all accepts `%s`', async ([line, options]) => {
  await resetKeys()
  await outputOf('all', line, options)
})

test('--context= leaves the choice to ETCDCTL_ENDPOINTS', async () => {
  await outputOf('all', 'get /app/a --context=', { env: { ETCDCTL_ENDPOINTS: server.endpoint } })
})

test.each(['stat=done', 'State=done', 'satte=done', 'state="done"', 'state=do*', 'state[0]=x'])(
  '--strict refuses value.%s, for which the data shows what was meant',
  async (condition) => {
    expect(await expectRefusal('1', `get /app/a --where value.${condition}`)).toMatch(/^1 no /)
  },
)

test('a transaction does not wait for the end of its input', async () => {
  const command = liveRun(['txn', '--strict=all'], { ETCDCTL_ENDPOINTS: server.endpoint })
  command.type('\nput /k 1\n\n\n')
  expect(await command.code).toBe(0)
})

test('--strict=all checks the requests of `watch -i`', async () => {
  expect(await expectRefusal('all', 'watch -i', { stdin: 'watch /app/\n' })).toMatch(
    /^1 .*--prefix/,
  )
})

test('the fast path serves TSCTL_STRICT=all, unless a variable is empty', async () => {
  const put = (env: Record<string, string>) =>
    runWithFastPath(['put', '/k', '1'], { env: { ...contexts.env, TSCTL_STRICT: 'all', ...env } })
  expect(await put({})).toMatchObject({ code: 0, usedFullCli: false })
  expect(await put({ TSCTL_CONTEXT: '' })).toMatchObject({ code: 1 })
})

test('a rollback that would omit a key whose lease is alive is still refused', async () => {
  const revision = await outputOf('', 'put /held 1 --ttl 6000 --columns revision')
  await outputOf('', 'del /held')
  expect(lastLine(await tsctl('1', `rollback /held --from ${revision}`))).toContain('--leases skip')
})

test('an import skips a key whose lease has ended', async () => {
  const lease = await outputOf('', 'lease grant 6000 --columns id')
  await outputOf('', `put /app/leased 1 --lease ${lease}`)
  const stdin = await outputOf('', 'export /app')
  await outputOf('', `lease revoke ${lease}`)
  await outputOf('', 'del /app/a')
  expect(await outputOf('all', 'import -', { stdin })).toBe('1 written, 0 deleted\n')
})

test('a user who may read only the keys of an export can compare it', async () => {
  await using secured = await startEmbedded({ storage: 'memory' })
  const at = `--endpoints ${secured.endpoint}`
  for (const line of [
    ...['put /app/a 1', 'user add root:pw', 'user add ann:pw', 'role add app'],
    ...['user grant-role ann app', 'role grant-permission app read /app/ --prefix', 'auth enable'],
  ])
    await outputOf('', `${at} ${line}`)
  const stdin = await outputOf('', `${at} --user ann:pw export /app/`)
  expect(await outputOf('all', `${at} --user ann:pw diff --from - --exit-code`, { stdin })).toBe('')
})

describe('without --strict, except under the name etcdctl', () => {
  const asEtcdctl = () => ({ program: 'etcdctl', env: { ETCDCTL_ENDPOINTS: server.endpoint } })

  test.each([
    ['status admin --timeout 30s', '--context NAME'],
    ['del /app/ –prefix --range', 'type --prefix'],
    ['get /app/ —from‑key', 'type --from-key'],
    ["get /app/ '\u00a0--prefix'", 'type --prefix'],
    ['get /app/ –w json', 'type --write-out'],
    ['role grant-permission app read /app/ ––prefix=true', 'type --prefix'],
    ["txn --then 'get /app/ –prefix'", 'type --prefix'],
  ])('`%s` is refused', async (line, advice) => {
    expect(await expectRefusal('', line)).toMatch(new RegExp(`^128 .*${advice}`, 's'))
    await outputOf('', line, asEtcdctl())
  })

  test.for<Case>([
    ['endpoint health http://m2:2379', '--endpoints URL'],
    ['defrag m2', '--endpoints URL'],
    ['export /jobs/2025-', '1 key begins with /jobs/2025-'],
    ['copy /jobs/2025- /old/2025-', '1 key begins with /jobs/2025-'],
    ['user passwd ann --interactive=false', 'first space', { stdin: 'a b\n' }],
    ['user passwd ann --interactive=false', 'is empty', { stdin: '\n' }],
  ])('`%s` warns in a pipe: %s', async ([line, notice, options]) => {
    await tsctl('', 'user add ann:pw')
    expect(await expectRefusal('all', line, options)).toMatch(/^1 /)
    const { code, stderr } = await tsctl('', line, options)
    expect([code, stderr]).toEqual([0, expect.stringContaining(notice)])
    expect((await tsctl('', line, { ...options, ...asEtcdctl() })).stderr).not.toContain(notice)
  })
})
