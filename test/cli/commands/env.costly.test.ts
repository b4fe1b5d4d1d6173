// Tests `env` and `export --format env`, which turn keys into environment variables. Either all
// keys are converted or the command fails.
import { spawnSync } from 'node:child_process'
import { beforeAll, expect, test } from 'vitest'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()
const values = {
  'app/db/host': 'db1',
  'app/2fa.secret': 'a b',
  'app/motd': `it's "$HOME" \`id\` \\n`,
  'app/key': "line 1\nline 2 #1 ' \n",
  'app/empty': '',
}
beforeAll(async () => {
  for (const [key, value] of Object.entries(values)) await tsctl('put --', key, value)
})

const tsctl = createTsctl({ server })
const variables = ['_2FA_SECRET', 'DB_HOST', 'EMPTY', 'KEY', 'MOTD']
const printVariables = `printf '%s\\0' ${variables.map((name) => `"$${name}"`).join(' ')}`
const expectedValues = ['a b', 'db1', '', values['app/key'], values['app/motd'], '']

test('env passes the keys below the prefix to the command and returns its exit code', async () => {
  const script = `test "$DB_HOST$_2FA_SECRET$HOME" = "db1a bhome" && exit 3`
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '', HOME: 'home' }
  const args = ['env', 'app', '--', 'sh', '-c', script]
  expect((await tsctl(args, { env })).code).toBe(3)
  // The variable for a single key is named after the last path segment.
  const one = ['env', 'app/db/host', '--', 'sh', '-c', 'test "$HOST" = db1']
  expect((await tsctl(one, { env })).code).toBe(0)
})

test('a shell and import both read back the values of an exported env file', async () => {
  const file = (await tsctl('export app --format env')).stdout
  const shell = spawnSync('sh', ['-c', `${file}\n${printVariables}`], { encoding: 'utf8' })
  expect(shell.stdout.split('\0')).toEqual(expectedValues)
  const args = ['import', '-', '--to-prefix', 'back', '--yes']
  await tsctl(args, { stdin: file })
  const result = await tsctl('get back/MOTD --print-value-only')
  expect(result.stdout).toBe(`${values['app/motd']}\n`)
})

test.each([
  [
    { 'x/a-b': '1', 'x/a/b': '2' },
    /^1 .*"x\/a\/b" and "x\/a-b" would both become the variable A_B$/,
  ],
  [{ 'x/\u009b': '1' }, /^1 .*"x\/\\u009b" has no letter or digit/],
  [
    { 'x/path': '/tmp' },
    /^1 .*"x\/path" would set the variable PATH; that is refused, because it controls which code programs run$/,
  ],
  [{ 'x/ld/preload': 'x.so' }, /LD_PRELOAD/],
  [{ 'x/node.options': '-r x' }, /NODE_OPTIONS/],
  [{ 'x/bin': '\0' }, /has a binary value/],
  [{ 'x/-': '1' }, /no letter or digit/],
  [{}, /^1 .*no keys at or below "x" in 127/],
])('env rejects the keys %j without starting the command', async (keys, expectedError) => {
  for (const [key, stdin] of Object.entries(keys)) {
    await tsctl('put --', key, { stdin })
  }
  expect(await tsctl.summary("env x -- sh -c 'exit 3'")).toMatch(expectedError)
  if (Object.keys(keys).length > 0) {
    expect(await tsctl.summary('export x --format env')).toMatch(expectedError)
  }
  await tsctl('del x/ --prefix')
})

const success = { code: 0, stderr: '' }

/** Runs `env PREFIX` with a command that succeeds if the shell condition holds. */
async function runEnv(args: readonly string[], condition: string, inherited = {}) {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '', ...inherited }
  const argv = ['env', ...args, '--', 'sh', '-c', condition]
  const { code, stderr } = await tsctl(argv, { env })
  return { code, stderr }
}

test.each([
  'NPM_CONFIG_NODE_OPTIONS',
  'NODE_PATH',
  'PYTHONPATH',
  'PERL5OPT',
  'RUBYOPT',
  'JAVA_TOOL_OPTIONS',
  'PROMPT_COMMAND',
  'HOME',
  'HTTPS_PROXY',
  'ALL_PROXY',
])('env refuses %s unless a flag names it, and export warns', async (name) => {
  const key = `${name}/${name.toLowerCase()}`
  await tsctl('put', key, 'x')
  expect(await runEnv([name], 'exit 3')).toEqual({
    code: 1,
    stderr: expect.stringContaining(`"${key}" would set ${name};`),
  })
  for (const flag of ['--only', '--allow'])
    expect(await runEnv([name, flag, name], `test "$${name}" = x`)).toEqual(success)
  expect(await tsctl.summary('export', name, '--format=env')).toContain(
    `0 | ${name}=x | Warning: "${key}" sets ${name}, a variable that can inject code`,
  )
})

test('the refusal names an --allow that accepts all risky variables', async () => {
  for (const name of ['home', 'http_proxy', 'trust_proxy']) await tsctl('put', `risky/${name}`, '1')
  const condition = 'test "$HOME,$HTTP_PROXY,$TRUST_PROXY" = 1,1,1'
  for (const [flags, names] of [
    [[], 'HOME,HTTP_PROXY'],
    [['--allow=home'], 'HTTP_PROXY'],
  ] as const) {
    const { stderr } = await runEnv(['risky', ...flags], condition)
    const remedy = /add (--allow) (\S+);/.exec(stderr)?.slice(1) ?? []
    expect(remedy).toEqual(['--allow', names])
    expect(await runEnv(['risky', '--strict', ...flags, ...remedy], condition)).toEqual(success)
  }
  const onlyHarmless = ['risky', '--only=TRUST_PROXY']
  expect(await runEnv(onlyHarmless, 'test "$HTTP_PROXY,$TRUST_PROXY" = ,1')).toEqual(success)
  expect((await runEnv([...onlyHarmless, '--allow=HOME'], 'true')).code).toBe(128)
})

test('--allow does not accept a variable that is always refused', async () => {
  await tsctl('put reserved/path /tmp')
  expect(await tsctl.summary('env reserved --allow=PATH true')).toMatch(/^1 .*that is refused/)
})

test('--only sets a name as it is spelled, and in uppercase', async () => {
  await tsctl('put tf/TF_VAR_region north')
  const condition = 'test "$TF_VAR_region,$TF_VAR_REGION" = north,north'
  expect(await runEnv(['tf', '--only=TF_VAR_region'], condition)).toEqual(success)
})

test('an empty key for a folder is ignored, but such a key with a value is not', async () => {
  const keys = { 'shop/': '', 'shop/db/': '', 'shop/db/port': '81' }
  for (const [key, value] of Object.entries(keys)) await tsctl('put --', key, value)
  expect(await runEnv(['shop'], 'test "$DB_PORT" = 81')).toEqual(success)
  expect(await tsctl.summary('export shop --format=env')).toBe('0 | DB_PORT=81')
  await tsctl('put shop/ x')
  expect(await tsctl.summary('env shop true')).toMatch(/^1 .*no letter or digit/)
})

test('--only ignores all other keys, even those that cannot be variables', async () => {
  for (const name of ['a', 'b', 'path', '-']) await tsctl('put', `only/${name}`, '1')
  expect(await runEnv(['only', '--only', 'a, TYPO'], 'test "$A,$B" = 1,')).toEqual({
    code: 0,
    stderr: `Warning: --only found no key for TYPO at or below "only" in ${server.endpoint}\n`,
  })
  expect((await runEnv(['only', '--only=A', '--only=B'], 'test "$A,$B" = 1,1')).code).toBe(0)
  expect(await tsctl.summary('env only --only=TYPO true')).toMatch(/^1 .*no keys for TYPO/)
  expect(await tsctl.summary('env only --only=PATH true')).toMatch(
    /^1 .*controls which code programs run/,
  )
  expect(await tsctl.summary('env only --only= true')).toMatch(/^128 .*variable names/)
})

test('--only passes no inherited value in place of a missing key', async () => {
  await tsctl('put partial/a 1')
  const inherited = { A: 'old', Host: 'old', HOST: 'old', OTHER: 'kept' }
  const condition = 'test "$A,$Host,$HOST,$OTHER" = 1,,,kept'
  expect((await runEnv(['partial', '--only=A,Host'], condition, inherited)).code).toBe(0)
})

test('env warns if a name loses a whole path segment', async () => {
  await tsctl('put', 'lost/数据/host', 'x')
  const { code, stderr } = await runEnv(['lost'], 'test "$HOST" = x')
  expect(code).toBe(0)
  expect(stderr).toMatch(
    /^Warning: ".*" sets HOST: ".*" is left out .* no ASCII letter or digit\n$/,
  )
})

test('env names the key whose value is too large for the system', async () => {
  for (const name of ['a', 'b', 'c']) await tsctl('put', `large/${name}`, 'x'.repeat(900_000))
  await tsctl('put large/bundle', 'x'.repeat(900_001))
  const { code, stderr } = await runEnv(['large'], 'true')
  expect(code).toBe(1)
  expect(stderr).toContain('the largest is BUNDLE, with 900001 bytes from "large/bundle"')
})

test('env without a command prints its usage', async () => {
  expect(await tsctl.summary('env app')).toMatch(/^128 .*tsctl env <prefix> -- command/)
})
