// Tests the lines that tsctl refuses because they would give a wrong result. A refused line changes
// nothing, and both its remedy and the nearest correct line work, also under --strict. Each line
// starts on the fast path, as it does in a process.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { tryFastPath } from '../../../../src/cli/fast-path/start.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { liveRun } from '../../../support/cli/live-run.js'
import {
  createMistakeRunner,
  type Line,
  type Mistake,
  toCall,
} from '../../../support/cli/mistakes.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl, splitLine } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { runWithFastPath } from '../../fast-path/run.js'

const caFile = path.join(import.meta.dirname, '../../../../fixtures/tls/ca.crt')

const server = suiteServer()
const contexts = suiteResource(() => {
  const at = `endpoints: [http://${server.endpoint}]`
  return withContexts(
    `current: dev\ncontexts:\n  dev:\n    ${at}\n  admin:\n    ${at}\n    user: root:pw\n`,
  )
})

const tsctl = createTsctl(() => ({
  env: contexts.env,
  placeholders: {
    NODE: process.execPath,
    DIR: contexts.folder,
    SERVER: `http://${server.endpoint}`,
    CA: caFile,
  },
}))
const { runRefused, testMistakes, testCorrectLines } = createMistakeRunner({
  tsctl,
  scene: () => ({ server, contexts }),
  secret: 's3cret',
  beforeRefusal: expectFastPathToDecline,
})

/** This command runs an empty script. */
const job = 'NODE DIR/job.js'

const allKeys = ['/app/a', '/dns/*/a', '/prod/billing/key', '/prod/shop/old', '/staging/shop/new']
const listKeys = async () =>
  (await tsctl.ok("get '' --prefix --columns key")).split('\n').slice(0, -1)

async function resetKeys() {
  await tsctl.ok("del '' --prefix --yes")
  await tsctl.ok(`txn ${allKeys.map((key) => `--then 'put ${key} {"state":"done"}'`).join(' ')}`)
}

async function expectFastPathToDecline(line: string, options: RunOptions) {
  const fast = await tryFastPath(splitLine(line).map(tsctl.fill), {
    env: { ...contexts.env, ...options.env },
    program: options.program ?? 'tsctl',
    clock: systemClock,
    isInteractive: () => false,
    openStdout: () => expect.unreachable('the fast path has taken the line'),
  })
  expect(fast).toEqual({ isComplete: false, result: undefined })
}

/** Returns the exit code and standard error of a line that must change nothing. */
async function refusalOf(line: string, options?: RunOptions) {
  const { code, stdout, stderr } = await runRefused(line, options)
  expect(stdout).toBe('')
  return `${code} ${stderr}`
}

beforeAll(async () => {
  const files = { 'job.js': '', s3cret: 'data', 'shop.yaml': 'new: 1' }
  for (const [name, text] of Object.entries(files))
    writeFileSync(path.join(contexts.folder, name), text)
  await resetKeys()
  for (const line of ['role add app', 'role add root', 'user add ann:pw', 'snapshot save DIR/s.db'])
    await tsctl.ok(line)
  writeFileSync(path.join(contexts.folder, 'shop.jsonl'), await tsctl.ok('export /staging/shop/'))
})
beforeEach(resetKeys)

const txn = (stdin: string, flags = ''): Line => [`txn ${flags}`, { stdin }]
const withEnv = (env: Record<string, string>, line = 'put /k 1'): Line => [line, { env }]
const grant = (args: string) => `role grant-permission app read ${args}`
const watch = (args: string) => `watch --initial --count 1 ${args}`

const refusals: Mistake[] = [
  ["del '' --prefix", 7, 'add --yes', "del '' --prefix --yes"],
  ['del / --prefix --strict=false', 7, 'add --yes', 'del / --prefix --yes'],
  ["del '' --from-key", 7, 'add --yes', "del '' --from-key --yes"],
  ['del / --from-key', 7, 'add --yes', 'del / --from-key -y'],
  ['del / --prefix --name a', 7, 'add --yes', 'del / --prefix --name a --yes'],
  ['del /app/ prefix --yes', 7, 'add --range', 'del /app/ prefix --range'],
  ['del /a /b --name a', 7, 'add --range', 'del /a /b --name a --range'],
  [`txn --then 'del "" --prefix'`, 7, 'add --yes', `txn --then 'del "" --prefix --yes'`],
  [txn('\ndel / --prefix\n\n\n'), 7, 'add --yes', txn('\ndel / --prefix --yes\n\n\n')],
  [txn('\ndel /a /b\n\n\n'), 7, 'add --range', txn('\ndel /a /b --range\n\n\n')],
  ['del /app/a s3cret', 7, 'one key at a time', 'del /app/a'],
  ["del /app/a ''", 7, 'shell variable', 'del /app/a'],
  [txn('\n\nput /k 1\n\n'), 3, 'can never run', txn('ver("/k") > "0"\n\n\nput /k 1\n\n')],

  ['put /k hello s3cret', 128, 'needs quotes', "put /k 'hello s3cret'"],
  ["put /k 1 ''", 128, 'shell variable', 'put /k 1'],
  ['put /k -- s3cret --ttl 600', 128, 'before the `--`', 'put /k --ttl 600 -- s3cret'],
  ['get /app/ prefix', 128, 'write --prefix', 'get -- /app/ prefix'],
  ['get /app/a --keys-only false', 128, '--keys-only=false', 'get /app/a false'],
  ['get /app/ user=s3cret', 128, 'write --user=VALUE', 'get user=a user=z'],
  ['get /app/ from-key', 128, 'write --from-key', 'get /app/ --from-key'],
  ['get /app/a password=s3cret', 128, '--password=VALUE', 'get /app/a other=s3cret'],
  ['get /a /b /c', 128, '1 argument too many', 'get /a /b'],
  ['endpoint health SERVER', 128, '--endpoints URL', 'endpoint health --endpoints SERVER'],
  ['defrag m2', 128, '--endpoints URL', 'defrag --endpoints SERVER'],
  ['status admin', 128, '--context NAME', 'status --context dev --timeout 30s'],
  ['member list --cacert= s3cret', 128, '--cacert=VALUE', 'member list'],
  [watch('/app/a echo hi'), 128, 'put `--` before it', watch(`/app/a -- ${job}`)],

  [withEnv({ TSCTL_CONTEXT: '' }), 128, 'unset TSCTL_CONTEXT', withEnv({ TSCTL_CONTEXT: 'dev' })],
  [withEnv({ ETCDCTL_ENDPOINTS: '' }, 'get /k'), 128, 'unset ETCDCTL_ENDPOINTS', 'get /k'],
  ["put /k 1 --context admin --user ''", 128, '--user is empty', 'put /k 1 --context dev'],
  ["put /k 1 --context ''", 128, 'add --endpoints', "put /k 1 --context '' --endpoints SERVER"],
  [withEnv({ ETCDCTL_ENDPOINT: 's3cret' }), 128, 'ETCDCTL_ENDPOINTS, or unset', 'put /k 1'],
  [withEnv({ ETCDCTL_CONTEXT: 'dev' }), 128, 'TSCTL_CONTEXT', withEnv({ TSCTL_CONTEXT: 'dev' })],

  ['user add bob:', 128, '--no-password', 'user add bob --no-password'],
  [
    ['user passwd ann --interactive=false', { stdin: ' \r\n' }],
    128,
    'the password is empty',
    ['user passwd ann --interactive=false', { stdin: 'pw\r\n' }],
  ],

  [
    txn('value("/app/a") != "" value("/k") = "s3cret"\n\nput /k 1\n\n\n'),
    3,
    'line 1: text follows the comparison',
    txn('value("/app/a") != ""\nvalue("/k") = "s3cret"\n\nput /k 1\n\n\n'),
  ],
  [txn('\nput /k a s3cret\n\n\n'), 3, 'line 2: ', txn('\nput /k "a s3cret"\n\n\n')],
  [txn('\nput /k “a s3cret”\n\n\n'), 3, 'typographic', txn('\nput /k "a s3cret"\n\n\n')],
  [txn('\nput /k "s3cret\n\n\n'), 3, 'not closed', txn('\nput /k "s3cret"\n\n\n')],
  [txn('\ndel /a;del /b\n\n\n'), 3, 'its own line', txn('\ndel /a\ndel /b\n\n\n')],
  [txn('\nput /k 1\n\n\nput /k s3cret'), 3, 'line 5: ', txn('\nput /k 1\n\n\n\r\n \n')],
  ["txn --then 'put /k a s3cret'", 128, 'quote a value', `txn --then 'put /k "a s3cret"'`],
  [
    `txn --if 'ver("/k") = "0" && ver("/l") = "s3cret"' --then 'put /k 1'`,
    128,
    'its own --if',
    `txn --if 'ver("/k") = "0"' --if 'ver("/l") = "0"' --then 'put /k 1'`,
  ],

  [`lock j ${job} --context dev`, 128, 'then `--`', `lock j -- ${job} --context dev`],
  [`lock j ${job} test -- -x`, 128, 'then `--`', `lock j -- ${job} test -- -x`],
  [`lock j ${job} -h`, 128, 'then `--`', `lock j -- ${job} -h`],
  [`env /app ${job} --context dev`, 128, 'then `--`', `env /app -- ${job} --context dev`],

  ['get z s3cret', 128, 'one key at a time', 'get z'],
  ['ls /app/.*', 128, 'use /app/;', 'ls /app/'],
  ['get /b /a', 128, 'begin with the lower key', 'get /a /b'],
  ['del /b /a --range', 128, 'begin with the lower key', 'del /a /b --range'],
  ["txn --then 'get /b /a'", 128, 'begin with the lower key', "txn --then 'get /a /b'"],
  ['get -- /app/ --prefix', 128, 'before the `--`', 'get --prefix -- /app/'],
  [watch('/app/a echo'), 128, 'add --range', watch('/app/a echo --range')],
  [watch('/app/a ./job'), 128, 'put `--` before it', watch(`/app/a -- ${job}`)],
  [watch('/ DIR/job.js'), 128, 'put `--` before it', watch(`/app/a -- ${job}`)],

  ['put /k -', 128, 'put `--` before', 'put /k -- -'],
  ['put /k @-', 128, '`put KEY < FILE`', ['put /k', { stdin: 'data' }]],
  ['put /k @DIR/job.js', 128, 'names a file', 'put /k @DIR'],
  ['put /k @DIR/s3cret', 128, 'names a file', 'put /k -- @DIR/s3cret'],
  ["txn --then 'put /k -'", 128, 'put `--` before', "txn --then 'put /k -- -'"],
  ['put /k –if-absent', 128, 'type --if-absent', 'put /k -- –if-absent'],
  ['put /k 1 –if-absent', 128, 'type --if-absent', 'put /k 1 --if-absent'],
  ['del /app/ –prefix --range', 128, 'type --prefix', 'del /app/ --prefix'],
  ["get /app/ '\u00a0--prefix'", 128, 'type --prefix', 'get /app/ --prefix'],
  ['get /app/ –w json', 128, 'type --write-out', 'get /app/a -w json'],
  ['copy /app –dry-run', 128, 'type --dry-run', 'copy /app /new --dry-run'],

  ['get /app/* --prefix', 128, 'use /app/;', 'get /app/ --prefix'],
  ['del /none/* --prefix', 128, '`--` before the prefix', 'del --prefix -- /none/*'],
  [
    'del /*/a* --prefix',
    128,
    'wildcard; write the prefix in full, or select with --regex;',
    "del /none/ --prefix --regex '^/[^/]*/a'",
  ],
  [grant('/*/a/* --prefix'), 128, 'wildcard; write the prefix in full;', grant('/app/a/ --prefix')],
  ['ls /none/*', 128, '`--` before the prefix', 'ls -- /none/*'],
  ['diff /app /staging/*', 128, 'use /staging/;', 'diff /app /staging/'],
  ['wait /dns/* --prefix', 128, 'not a wildcard', 'wait --prefix -- /dns/*'],
  [watch('/dns/* --prefix'), 128, "use '/dns/*/'", watch("'/dns/*/' --prefix")],
  [`env /dns/* -- ${job}`, 128, "use '/dns/*/'", `env '/dns/*/' -- ${job}`],
  [
    'import DIR/shop.yaml --to-prefix /dns/*',
    128,
    "use '/dns/*/'",
    "import DIR/shop.yaml --to-prefix '/dns/*/'",
  ],
  [grant('/app/* --prefix'), 128, 'not a wildcard', grant('--prefix -- /dns/*')],

  [grant('/app/'), 128, '--prefix=false', grant('/app/ --prefix=false')],
  [grant('/app/*'), 128, 'replace the * with --prefix', grant('/app/ --prefix')],
  ['get /app/ --expect-count 0', 128, 'add --prefix ', 'get /app/ --prefix --expect-count 1'],
  ['get /app/* --count-only', 128, '--prefix=false', 'get /app/* --count-only --prefix=false'],
  ['wait /app/ --deleted', 128, '--prefix=false', 'wait /app/ --deleted --prefix=false'],
  ['del /app/ --where version=1', 128, '--prefix', 'del /app/ --where version=1 --prefix=false'],
  ['del /app/ --regex a$', 128, 'add --prefix ', 'del /app/ --regex a$ --prefix'],

  [grant("'' --prefix"), 128, '"" --from-key', grant("'' --from-key")],
  [`lock '' ${job}`, 128, 'the name is empty', `lock j ${job}`],
  ["elect '' me", 128, 'the name is empty', `lock j ${job}`],

  ...[
    'copy /staging/shop DEST',
    'copy /staging/shop/ DEST',
    'copy /staging/shop/ DEST --dry-run',
    'import DIR/shop.yaml --to-prefix DEST',
    'import DIR/shop.jsonl --to-prefix DEST',
    'rollback DEST --from 2',
  ].map(
    (line): Mistake => [
      `${line.replace('DEST', '/prod/shop/')} --prune -y`,
      128,
      'is a shell variable unset? If not, write the folder without its final separator',
      `${line.replace('DEST', '/prod/shop')} --prune -y`,
    ],
  ),
  ['copy a:b c: --separator : --prune -y', 128, 'ends with :', 'copy /app /new --prune'],
  ["copy '' --from DIR/s.db --prune", 128, 'is empty', "copy '' --from DIR/s.db --prune --force"],
  ["rollback '' --from 2 --prune -y", 128, '--force', "rollback '' --from 2 --prune -y --force"],
  [
    'rollback / --from 2 --prune --dry-run',
    128,
    'is only /',
    'rollback / --from 2 --prune -y --force',
  ],

  ...[
    'put /k 1',
    'get /app/a',
    'get /app/a --from @2',
    'del /app/a',
    "txn --then 'put /k 1'",
    watch('/app/a'),
  ].map((line): Mistake => [`--cacert CA ${line}`, 128, 'write https://', line]),
  ['put /k s3cret --cert CA --key CA', 128, '--cert has no effect', 'put /k 1'],

  [
    txn('\nget /app/a --print-value-only\n\n\n'),
    128,
    '-w json',
    txn('\nget /app/a\n\n\n', '-w json'),
  ],
  ...['', '-w jsonl', '-w table'].map(
    (flags): Mistake => [
      txn('\nget /app/a --count-only\n\n\n', flags),
      128,
      '-w json',
      txn('\nget /app/a --count-only\n\n\n', '-w json'),
    ],
  ),
  [
    txn('\nget /app/a --count-only --min-mod-rev 2\n\n\n', '-w json'),
    128,
    '--keys-only',
    txn('\nget /app/a --keys-only --min-mod-rev 2\n\n\n', '-w json'),
  ],
  ['lease grant 60 -w jsonl --columns nonsense', 4, 'id', 'lease grant 60 -w jsonl --columns id'],
]

testMistakes(refusals, { remedy: { env: { TSCTL_STRICT: '1' } } })

const correctLines: Line[] = [
  ...["del '' --prefix --dry-run", 'del /a /b --dry-run', 'del /app/ --prefix', 'del /missing'],
  ...['get /missing', 'get /a /b', 'get /a /a', "get /b ''", 'get / --from-key --count-only'],
  ...['get /app/ /app0 --expect-count 1', 'get /none/ --prefix --expect-count 0'],
  ...['put /k @ann', 'put /k -- -1', 'put title –prefix', 'get /app/ –other'],
  ...[
    `lock j --context dev ${job} now`,
    'lock --help j',
    'lock j NODE -- DIR/job.js -x',
    'del /certs/*.example.com',
  ],
  ...[watch('/app/ /app0'), 'wait /app --deleted --prefix=false', 'ls /certs/*.example.com'],
  ...[grant('/ --prefix'), grant('/app/ /app0'), grant('foo')],
  'copy /staging/ /prod/ --prune --dry-run',
  'copy /staging/shop/ /new/ --prune',
  'copy /staging/ /prod/ --prune --yes --force',
  'import DIR/shop.yaml --to-prefix /prod/ --prune --yes --force',
  ...[
    'member list',
    'endpoint health --cluster',
    'get /app/a --from DIR/s.db',
    'get /app/a --from SERVER',
  ].map((line) => `${line} --cacert CA`),
  withEnv({ ETCDCTL_CACERT: caFile }),
  'copy /staging/ /prod/ --yes',
  'import DIR/shop.jsonl --prune --yes',
  "get /app/a --user ''",
  withEnv({ TSCTL_CONTEXT: '', ETCDCTL_ENDPOINTS: '' }, 'get /app/a --context dev'),
  withEnv({ TSCTL_CONTEXT: '', ETCDCTL_ENDPOINT: 'x' }, 'snapshot status DIR/s.db'),
  withEnv({ ETCDCTL_ENDPOINT: 'x' }, 'get /app/a --endpoints SERVER'),
  txn('value("/app/a") = "no"\n\nput /k 1\n\n\n'),
]

testCorrectLines(correctLines.map(toCall).map(([line, options]) => [`--strict ${line}`, options]))

test.each([
  ...['get /app/', 'del /app/', 'get /app/ --where version=1', 'put /k l’eau'],
  ...["role grant-permission root readwrite '' --prefix", 'role grant-permission root read /'],
])('`%s` runs without a message', async (line) => {
  expect(await tsctl(line)).toMatchObject({ code: 0, stderr: '' })
})

test('a permission that was granted by mistake can be revoked', async () => {
  const asEtcdctl = { program: 'etcdctl', env: { ETCDCTL_ENDPOINTS: server.endpoint } } as const
  for (const args of ['/old/* --prefix', '/old/', "'' --prefix"]) {
    await tsctl.ok(grant(args), asEtcdctl)
    await tsctl.ok(`role revoke-permission app ${args} --strict`)
  }
  expect(await tsctl.ok('role get app')).not.toContain('/old/')
})

test('a variable for the cluster does not replace an empty or misspelled context', async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  expect(await refusalOf('put /k 1 --context=', { env })).toMatch(/^128 /)
  expect(await refusalOf('put /k 1', { env: { ...env, ETCDCTL_CONTEXT: 'dev' } })).toMatch(/^128 /)
  await tsctl.ok('put /k 1', { env: { ...env, TSCTL_CONTEXT: '', ETCDCTL_ENDPOINT: 'x' } })
})

test("an empty ETCDCTL_USER does not log in as the context's user", async () => {
  using admin = await withContexts(contexts.text().replace('current: dev', 'current: admin'))
  const refusal = await refusalOf('put /k 1', { env: { ...admin.env, ETCDCTL_USER: '' } })
  expect(refusal).toMatch(/^128 .*unset ETCDCTL_USER/)
  await tsctl.ok('put /k 1', { env: { ETCDCTL_USER: '' } })
})

test('the fast path still serves correct lines', async () => {
  const envs = [contexts.env, { ETCDCTL_ENDPOINTS: server.endpoint, TSCTL_CONTEXT: '' }]
  for (const env of envs)
    expect(await runWithFastPath(['put', '/k', 'a@b'], { env })).toMatchObject({
      usedFullCli: false,
    })
})

test('--prune with an unset name deletes no other application, with or without --yes', async () => {
  await tsctl.ok('copy /staging /staging2/apps --yes')
  await tsctl.ok('copy /prod /prod2/apps --yes')
  const line = 'copy /staging2/apps/ /prod2/apps/ --prune'
  expect(await refusalOf(`${line} --yes`)).toMatch(/^128 .*shell variable/)
  expect(await refusalOf(line)).toMatch(/^7 .*would delete 2 keys/)
  await tsctl.ok('copy /staging/shop/ /prod/shop --prune --yes')
  expect((await listKeys()).filter((key) => key.startsWith('/prod/'))).toEqual([
    '/prod/billing/key',
    '/prod/shop/new',
  ])
})

test('the advice for --prune names the key that a rollback would then select too', async () => {
  const note = 'which also selects the key /prod/shop, or add --force'
  expect(await refusalOf('rollback /prod/shop/ --from 2 --prune -y')).toContain(note)
  expect(await refusalOf('copy /prod/shop/ --to SERVER --prune -y')).toContain(note)
  expect(await refusalOf('copy /staging/shop/ /prod/shop/ --prune -y')).not.toContain('--force')
})

test('the name etcdctl accepts a CA beside plain endpoints', async () => {
  await tsctl.ok('put /k 1 --endpoints SERVER --cacert CA', { program: 'etcdctl' })
  expect(await listKeys()).toContain('/k')
})

test('the advice for an extra argument keeps the context', async () => {
  const advice = 'a member with --context NAME --endpoints URL'
  expect(await refusalOf('defrag m2')).toContain(advice)
  expect(await refusalOf('defrag m2 --endpoints SERVER')).not.toContain(advice)
})

test.for([
  'copy /staging/sho /new',
  'copy /staging/sho /new --prune',
  'copy /staging/sho /new --move',
])('`%s` offers no letter as a separator', async (line) => {
  const refusal = await refusalOf(line)
  expect(refusal).toMatch(/^1 .*write \/staging\/sho\/$/m)
  expect(refusal).not.toContain('--separator')
})

test('the separator that copy offers after punctuation gives the meant names', async () => {
  await tsctl.ok('put /jobs/2025-01 a')
  const [flag] = /--separator=\S+/.exec(await refusalOf('copy /jobs/2025- /old/2025-')) ?? []
  await tsctl.ok(`copy /jobs/2025- /old/2025- ${flag}`)
  expect(await listKeys()).toContain('/old/2025-01')
})

test('`import --prune` refuses an empty prefix even with --force', async () => {
  for (const file of ['shop.yaml', 'shop.jsonl'])
    expect(await refusalOf(`import DIR/${file} --to-prefix '' --prune -y --force`)).toMatch(/^[^0]/)
})

test.each([
  ['jsonl', '{"key":"/prod/shop/old","value":"1"}\n'],
  ['json', '{"/prod/shop/old":"1"}'],
  ['yaml', 'prod:\n  shop:\n    old: 1\n'],
])(
  '%s whose keys repeat the prefix is refused for that, without --force',
  async (format, stdin) => {
    const line = `import - --format ${format} --to-prefix /prod/ --prune`
    const refusal = await refusalOf(line, { stdin })
    expect(refusal).toContain('already start')
    expect(refusal).not.toContain('--force')
  },
)

test.each(['new: 1\npassword: #k7q\n', 'error: not found\n'])(
  '--force for the suspicious input %j does not accept the destination too',
  async (stdin) => {
    const line = (prefix: string) =>
      `import - --format yaml --to-prefix ${prefix} --prune -y --force`
    expect(await refusalOf(line('/prod/'), { stdin })).toMatch(/^128 .*shell variable/s)
    expect(await refusalOf(line('/'), { stdin })).toMatch(/^128 .*does not accept both/s)
    await tsctl.ok(line('/prod/shop'), { stdin })
    expect(await listKeys()).toContain('/prod/billing/key')
  },
)

test('a section with the name of the prefix does not lift the refusal of --prune', async () => {
  const stdin = 'prod:\n  new: 1\n'
  const line = 'import - --format yaml --to-prefix /prod/ --prune --yes'
  expect(await refusalOf(line, { stdin })).toMatch(/^128 .*shell variable/)
})

test('the printed undo of a move from a prefix with a star works', async () => {
  const options = { terminal: { columns: 500 }, env: { XDG_STATE_HOME: contexts.folder } }
  const { stderr } = await tsctl('copy --move --yes -- /dns/* /moved', options)
  await tsctl.ok(/tsctl (.*rollback .*)/.exec(stderr)?.[1] ?? '', { ...options, stdin: 'y\n' })
  expect(await listKeys()).toEqual(allKeys)
})

test('a piped password is the whole line', async () => {
  await using secured = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: secured.endpoint }
  const stdin = 'correct horse\r\n'
  await tsctl.ok('user add root --interactive=false', { env, stdin })
  await tsctl.ok('user add old --interactive=false', { env, stdin, program: 'etcdctl' })
  await tsctl.ok('auth enable', { env })
  await tsctl.ok("user get root --user 'root:correct horse'", { env })
  await tsctl.ok('user get old --user old:correct', { env })
})

describe.each([
  ['del / --prefix', []],
  ['del /app/ /app0', allKeys.slice(1)],
  ['del / --prefix --name a', allKeys.slice(2)],
])('on a terminal, `%s`', (line, kept) => {
  const terminal = { columns: 200 }

  test('asks, however few the keys', async () => {
    const declined = await tsctl(line, { terminal, stdin: 'n\n' })
    expect([declined.code, await listKeys()]).toEqual([7, allKeys])
    const env = { XDG_STATE_HOME: contexts.folder }
    await tsctl.ok(line, { terminal, stdin: 'y\n', env })
    expect(await listKeys()).toEqual(kept)
  })
})

test('on a terminal, --yes does not confirm a range, and asks nothing', async () => {
  expect(await refusalOf('del /a /b --yes', { terminal: { columns: 200 } })).toMatch(/^7 /)
})

describe('`watch -i`', () => {
  test.each([
    ['--prefix', '', 'each "watch" line'],
    ['--rev 2', '', 'each "watch" line'],
    ['/app/a', '', 'each "watch" line'],
    ['--count 1', '', 'remove one'],
    ['', 'watch /app/a echo\n', 'add --range'],
    ['', 'watch /app/* --prefix\n', 'not a wildcard'],
    ['', 'watch /a /b /c\n', 'too many'],
  ])('refuses %j with the input %j', async (args, stdin, advice) => {
    expect(await refusalOf(`watch -i ${args}`, { stdin })).toMatch(RegExp(`^128 .*${advice}`))
  })

  test.each(['/app/ --prefix', '/app/ z --range'])(
    'accepts the request `watch %s`',
    async (args) => {
      const command = liveRun(['watch', '-i', '--strict'], { ETCDCTL_ENDPOINTS: server.endpoint })
      command.type(`watch ${args} --rev 1\n`)
      await command.waitForOutput(/\/app\/a/)
      command.endInput()
      expect(await command.code).toBe(3)
    },
  )
})

test('a transaction does not wait for the end of its input', async () => {
  const command = liveRun(['txn'], { ETCDCTL_ENDPOINTS: server.endpoint })
  command.type('\nput /k 1\n\n\n')
  expect(await command.code).toBe(0)
})

describe('under the name etcdctl', () => {
  const asEtcdctl = (options: RunOptions, env = {}): RunOptions => ({
    ...options,
    program: 'etcdctl',
    env: { ETCDCTL_ENDPOINTS: server.endpoint, ...env },
  })

  test.for<Line>([
    ...["del '' --prefix", 'put /k hello world', 'put /k -- v --ttl 5', 'put /k -', 'get /b /a'],
    ...['get /app/* --prefix', 'del /app/ –prefix --range', 'defrag m2', `lock j ${job} --ttl 5`],
    ...['get /app/ --count-only -w fields', grant('/app/'), grant("'' --prefix")],
    ['user passwd ann --interactive=false', { stdin: '\n' }],
    txn('\nput /k a b\nget /k --count-only --print-value-only\n\n\nput /k "c\n'),
    txn('ver("/k") = "0" ver("/l") = "1"\n\ndel / --prefix\n\n\n'),
  ])('%j runs silently, unless TSCTL_STRICT is on', async (call) => {
    const [line, options] = toCall(call)
    expect(await refusalOf(line, asEtcdctl(options, { TSCTL_STRICT: '1' }))).toMatch(/^(3|7|128) /)
    expect(await tsctl(line, asEtcdctl(options))).toMatchObject({ code: 0, stderr: '' })
  })

  test('a request does not accept --yes, as in etcdctl', async () => {
    const stdin = '\ndel /app/ prefix --yes\n\n\n'
    expect(await refusalOf('txn', asEtcdctl({ stdin }))).toMatch(/^3 unknown flag/)
  })

  test.each([
    ...["del '' --prefix --name a", 'put /k hello world --ttl 60', 'put /k a b --context dev'],
    ...[
      'get /app/ --expect-count 0',
      "txn --then 'del / --prefix'",
      'ls /app/*',
      'del / --prefix -w yaml',
      `env /app ${job} -h`,
      'status admin',
    ],
  ])('`%s`, which etcdctl does not accept, is checked', async (line) => {
    expect(await refusalOf(line, asEtcdctl({}))).toMatch(/^(7|128) /)
  })
})
