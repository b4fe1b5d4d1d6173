// env and export --format env: keys as variables, all of them or none.
import { spawnSync } from 'node:child_process'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { liveTsctl } from '../framework/live-tsctl.js'
import { run } from '../framework/run.js'

let server: Embedded
const values = {
  'app/db/host': 'db1',
  'app/2fa.secret': 'a b',
  'app/motd': `it's "$HOME" \`id\` \\n`,
  'app/key': "line 1\nline 2 #1 ' \n",
  'app/empty': '',
}
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  for (const [key, value] of Object.entries(values)) await tsctl('put', '--', key, value)
})
afterAll(() => server[Symbol.asyncDispose]())

const tsctl = liveTsctl(() => server)
const variables = ['_2FA_SECRET', 'DB_HOST', 'EMPTY', 'KEY', 'MOTD']
const printing = `printf '%s\\0' ${variables.map((name) => `"$${name}"`).join(' ')}`
const wanted = ['a b', 'db1', '', values['app/key'], values['app/motd'], '']

test('the command has the keys below the prefix, and its end is ours', async () => {
  const script = `test "$DB_HOST$_2FA_SECRET$HOME" = "db1a bhome" && exit 3`
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '', HOME: 'home' }
  const words = ['env', 'app', '--', 'sh', '-c', script]
  expect((await run(words, { env, connection: 'real' })).code).toBe(3)
  // A single key is called by its last name.
  const one = ['env', 'app/db/host', '--', 'sh', '-c', 'test "$HOST" = db1']
  expect((await run(one, { env, connection: 'real' })).code).toBe(0)
})

test('a shell and import read the file as it was meant', async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const file = (await run(['export', 'app', '--format', 'env'], { env, connection: 'real' })).stdout
  const shell = spawnSync('sh', ['-c', `${file}\n${printing}`], { encoding: 'utf8' })
  expect(shell.stdout.split('\0')).toEqual(wanted)
  const words = ['import', '-', '--to-prefix', 'back', '--yes']
  await run(words, { env, connection: 'real', stdin: file })
  const got = await run(['get', 'back/MOTD', '--print-value-only'], { env, connection: 'real' })
  expect(`${got.stdout}`).toBe(`${values['app/motd']}\n`)
})

test.each([
  [{ 'x/a-b': '1', 'x/a/b': '2' }, /^1 .*"x\/a\/b" and "x\/a-b" would both be A_B$/],
  [{ 'x/\u009b': '1' }, /^1 .*"x\/\\u009b" has no letter or digit/],
  [{ 'x/path': '/tmp' }, /^1 .*"x\/path" would be PATH, which controls what code runs$/],
  [{ 'x/ld/preload': 'x.so' }, /LD_PRELOAD/],
  [{ 'x/node.options': '-r x' }, /NODE_OPTIONS/],
  [{ 'x/bin': '\0' }, /is not text/],
  [{ 'x/-': '1' }, /no letter or digit/],
  [{}, /^1 .*no keys at or below "x" in 127/],
])('%j starts no command', async (keys, problem) => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  for (const [key, stdin] of Object.entries(keys)) {
    await run(['put', '--', key], { env, connection: 'real', stdin })
  }
  expect(await tsctl('env', 'x', '--', 'sh', '-c', 'exit 3')).toMatch(problem)
  if (Object.keys(keys).length > 0) {
    expect(await tsctl('export', 'x', '--format', 'env')).toMatch(problem)
  }
  await tsctl('del', 'x/', '--prefix')
})

test('env without a command says how it is written', async () => {
  expect(await tsctl('env', 'app')).toMatch(/^128 .*tsctl env <prefix> -- command/)
})
