// Tests --strict and TSCTL_STRICT in a pipe. A likely mistake ends the command with exit code 1
// before it changes anything, whereas cautions and correct commands are as without the switch.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { createMistakeRunner, type Mistake } from '../support/cli/mistakes.js'
import { lastLine } from '../support/cli/run.js'
import { createTsctl, splitLine } from '../support/cli/tsctl.js'
import { withContexts } from '../support/cli/with-contexts.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { suiteServer } from '../support/servers/suite-server.js'
import { runWithFastPath } from './fast-path/run.js'

const server = suiteServer()
const other = suiteServer({ config: { initialClusterToken: 'other' } })
const contexts = suiteResource(() =>
  withContexts(
    `current: dev\ncontexts:\n  dev:\n    endpoints: [${server.endpoint}]\n` +
      `  typo:\n    endpoints: [${server.endpoint}]\n    readOnyl: true\n`,
  ),
)
const inFolder = (name: string): string => path.join(contexts.folder, name)

const tsctl = createTsctl(() => ({
  env: contexts.env,
  placeholders: {
    NODE: process.execPath,
    DIR: contexts.folder,
    BOTH: `${server.endpoint},${other.endpoint}`,
  },
}))
const { readState, testMistakes, testCorrectLines } = createMistakeRunner({
  tsctl,
  scene: () => ({ server, contexts }),
})

/** This command creates a file, so a refusal that has started it has changed the state. */
const job = `NODE -e 'fs.writeFileSync(process.argv[1], "")' DIR/started`
const strict = { env: { TSCTL_STRICT: '1' } }

beforeAll(async () => {
  for (const args of ['/old/a 1', '/old/a 2', '/app/db/host db1', '/site/.htpasswd x'])
    await tsctl.ok(`put ${args}`)
  await tsctl.ok('compaction 5')
  await tsctl.ok('put /job {"state":"done"}')
  await tsctl.ok('snapshot save DIR/s.db')
  writeFileSync(inFolder('none.jsonl'), await tsctl.ok('export /none'))
  await tsctl.ok('put /leased/a 1')
  await tsctl.ok('put /leased/b 1 --ttl 6000')
  await tsctl.ok('put /registry/secrets/a/b k8s:enc:aescbc:v1:key1:0123456789abcdef')
  mkdirSync(inFolder('site'))
  writeFileSync(inFolder('site/.htpasswd'), 'y')
  writeFileSync(inFolder('site/index'), 'z')
  writeFileSync(inFolder('twice.properties'), 'a=1\na=2\n')
  writeFileSync(inFolder('value'), 'content')
  writeFileSync(inFolder('empty.js'), '')
  symlinkSync(inFolder('value'), inFolder('link'))
})

const likelyMistakes = [
  [`put /k @DIR/value --while -- ${job}`, 'is stored as text'],
  ['del /app/', '1 key is below /app/'],
  ["txn --then 'put /k 1' --then 'del /app/'", 'add --prefix'],
  ["txn --then 'del /app/*'", 'no wildcards'],
  ["txn --then 'get /app --stream'", '--stream has no effect'],
  ["txn --then 'put /k «1»'", 'typographic quotes'],
  ['get /app/ --snapshot DIR/s.db', 'is below /app/'],
  ['import DIR/none.jsonl', 'has no keys'],
  ["role grant-permission app read '' z", 'the start of the range is empty'],
  ['member add b --peer-urls http://127.0.0.1:1', '--yes accepts that'],
  ...['stat=done', 'State=done', 'satte=done', 'state[]=x'].map((it) => [
    `get /job --where value.${it}`,
    'no ',
  ]),
  ...['', '--exit-code', '--raw', '-w json'].map((it) => [`get /app/ ${it}`, 'is below /app/']),
  ['wait /app/ --timeout 1ms', 'add --prefix'],
  ['wait /app/ --timeout 0', 'add --prefix'],
  ['watch /app/ --count 1 --timeout 1ms', 'add --prefix'],
  [`watch /app/ -- ${job}`, 'add --prefix'],
  ['context set dev --unprotect /none/', 'has no effect'],
  [`env /app --only DB_HOST,DB_PASSWORD -- ${job}`, 'no key for DB_PASSWORD'],
  [`lock --ttl 0 name -- ${job}`, 'is not positive'],
  ...['', '--format env', '--nested', '--to-dir DIR/none'].map((it) => [
    `export /none ${it}`,
    'no keys',
  ]),
  ['snapshot save DIR/link', 'is a link'],
  ['snapshot save DIR/snapshot.gz', 'is not compressed'],
  ['context show typo', 'readOnyl'],
  ['diff /none /nothing --exit-code', 'has no keys below "/none", and'],
  ['find /registry --decode --text x', 'encrypted or corrupt'],
  ['copy /none /new', 'has no keys below "/none"'],
  ['endpoint status --endpoints BOTH', 'clusters'],
  ['auth who-can read /app', 'authentication is disabled'],
]

testMistakes(
  likelyMistakes.map(([line, notice]): Mistake => [line, 1, notice]),
  { wrong: strict, mayPrint: true },
)

test.each([
  ['', { TSCTL_STRICT: '1' }, 'TSCTL_STRICT'],
  ['', { TSCTL_STRICT: 'all' }, 'TSCTL_STRICT'],
  ['--strict', {}, '--strict'],
  ['--strict=all', {}, '--strict'],
])('%j with %j is named in the error', async (flag, env, origin) => {
  expect(lastLine(await tsctl(`del /app/ ${flag}`, { env }))).toBe(
    `Error: ${origin} makes this an error; --strict=false accepts it`,
  )
})

test('the requests of `watch -i` are checked', async () => {
  const { code, stderr } = await tsctl('watch -i', { ...strict, stdin: 'watch /app/\n' })
  expect([code, stderr]).toEqual([1, expect.stringContaining('--prefix')])
})

const correctLines = [
  'del /app/ --strict=false',
  'get /app/ --prefix=false',
  'env /app NODE DIR/empty.js one two',
  'completion offers bash -- --pre',
  'copy /leased /accepted --leases skip',
  'import DIR/twice.properties --to-prefix /accepted --force',
  'diff /site --from DIR/site --files --force',
  // These print a caution or a next step, or have an empty result that a script may expect.
  'copy /registry/secrets/a /registry/secrets/c',
  'compaction --keep 1000',
  'get /app/ --prefix --columns value.port',
  'find /old --deleted',
  ...['find /none', 'ls /none', 'get /none', 'del /none', 'diff /app /none'],
  // These keys and fields may exist on another day.
  ...['del /app', 'get /app', 'history /app', 'get /x /y'],
  ...['error!=', 'state=run*', 'state="failed"', 'state2=x'].map(
    (it) => `get /job --where value.${it}`,
  ),
]

testCorrectLines(correctLines, strict)

test.each([
  ...['get /none --exit-code', 'get /x /y --exit-code', 'diff /app /none --exit-code'],
  // A script may test or wait for a key that has other keys below it.
  ...['get /app --exit-code', 'wait /app --timeout 1ms', 'watch /app --count 1 --timeout 1ms'],
])('`%s` keeps exit code 7', async (line) => {
  expect(await tsctl(line, strict)).toMatchObject({
    code: 7,
    stderr: expect.not.stringContaining('--prefix'),
  })
})

test('copy --move moves nothing if it would leave a key that the user may not read', async () => {
  await using secured = await startEmbedded({ storage: 'memory' })
  const at = `--endpoints ${secured.endpoint}`
  for (const line of [
    ...['put /a own', 'put /a/1 v', 'user add root:pw', 'user grant-role root root'],
    ...['role add app', 'user add ann:pw', 'user grant-role ann app'],
    ...['/a/', '/b'].map((prefix) => `role grant-permission app readwrite ${prefix} --prefix`),
    'auth enable',
  ])
    await tsctl.ok(`${at} ${line}`)
  const { code, stderr } = await tsctl(`${at} --user ann:pw copy /a /b --move --yes`, strict)
  expect([code, stderr]).toEqual([1, expect.stringMatching(/may not read.*makes this an error/s)])
  expect(await tsctl.ok(`${at} --user root:pw find /`)).toBe('/a\n/a/1\n')
})

test('a user who may read only the keys of an export can compare it', async () => {
  await using secured = await startEmbedded({ storage: 'memory' })
  const at = `--endpoints ${secured.endpoint}`
  for (const line of [
    ...['put /app/a 1', 'user add root:pw', 'user add ann:pw', 'role add app'],
    ...['user grant-role ann app', 'role grant-permission app read /app/ --prefix', 'auth enable'],
  ])
    await tsctl.ok(`${at} ${line}`)
  const stdin = await tsctl.ok(`${at} --user ann:pw export /app/`)
  expect(await tsctl.ok(`${at} --user ann:pw diff --from - --exit-code --strict`, { stdin })).toBe(
    '',
  )
})

test('rollback --deleted restores keys although others were created again', async () => {
  for (const line of ['put /r/a 1', 'put /r/b 2', 'del /r/ --prefix', 'put /r/a 3'])
    await tsctl.ok(line)
  await tsctl.ok('rollback /r --deleted', strict)
  expect(await tsctl.ok('get /r/ --prefix --print-value-only')).toBe('3\n2\n')
})

test('a value of TSCTL_STRICT that is no boolean does not turn the checks off', async () => {
  const { code, stderr } = await tsctl('del /none', { env: { TSCTL_STRICT: 'yes' } })
  expect([code, stderr]).toEqual([1, expect.stringContaining('environment variable TSCTL_STRICT')])
})

test('a context does not save --strict', async () => {
  await tsctl.ok(`--strict context set new --endpoints ${server.endpoint}`, strict)
  expect(contexts.text()).not.toContain('strict')
})

test('the flag of doctor and the variable are independent', async () => {
  const misspelled = { ETCDCTL_CA_FILE: 'x' }
  const doctor = async (flags: string, env: Record<string, string>) =>
    (await tsctl(`doctor --timeout 30s ${flags}`, { env })).stderr
  expect(await doctor('--strict', misspelled)).not.toContain('makes this an error')
  expect(await doctor('', { ...misspelled, ...strict.env })).toContain('makes this an error')
  // A cluster that has no metrics for --for is a warning of doctor.
  const line = 'doctor --timeout 30s --for 1ms --metrics-endpoints http://127.0.0.1:1'
  expect([(await tsctl(line, strict)).code, (await tsctl(`${line} --strict`)).code]).toEqual([0, 1])
})

describe.each([
  ['the flag', ['--strict'], {}],
  ['the variable', [], strict.env],
])('the fast path with %s', (_name, flags, env) => {
  const fast = (line: string) =>
    runWithFastPath([...flags, ...splitLine(line)], { env: { ...contexts.env, ...env } })

  test('completes correct commands', async () => {
    for (const line of ['put /fast 1', 'get /fast', 'del /fast'])
      expect(await fast(line)).toMatchObject({ code: 0, usedFullCli: false })
  })

  test.each(['get /app/', 'del /app/'])('fails at `%s`', async (line) => {
    const before = readState()
    expect([(await fast(line)).code, readState()]).toEqual([1, before])
  })
})
