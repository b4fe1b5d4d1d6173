// These tests cover the hints that `get` and `del` add to a result on a terminal.
import { Writable } from 'node:stream'
import { beforeAll, expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { runWithFastPath } from '../fast-path/run.js'

const server = suiteServer()
const terminal = { columns: 200 }

const tsctl = createTsctl({ server })

const discard = (isTTY: boolean) =>
  Object.assign(new Writable({ write: (_chunk, _encoding, done) => done() }), { isTTY })

beforeAll(async () => {
  await tsctl('put /k/json {"kind":"Widget"}')
  await tsctl('put /k/pod', { stdin: 'k8s\0\n\t\n\x02v1\x12\x03Pod' })
  await tsctl('put /k/secret k8s:enc:aescbc:v1:key1:abc')
})

test.each([
  ['/k/pod', 1],
  ['/k/secret', 1],
  ['/k/ --prefix -w table', 1],
  ['/k/json', 0],
  ['/k/pod --decode', 0],
  ['/k/pod --keys-only', 0],
  ['/k/pod --hex', 0],
  ['/k/pod --raw', 0],
  ['/k/pod -w json', 0],
])('`get %s` suggests --decode %i times', async (args, count) => {
  const { stderr } = await tsctl('get', ...args.split(' '), { terminal })
  expect(stderr.match(/^Hint: add --decode/gm) ?? []).toHaveLength(count)
})

test('--raw gets no such hint, even if a variable selects a table', async () => {
  const env = { ETCDCTL_WRITE_OUT: 'table' }
  expect((await tsctl('get /k/pod --raw', { terminal, env })).stderr).toBe('')
})

test.each([
  ['k/json', 'Hint: there is no such key, but "/k/json" exists\n'],
  // A script may have a terminal, and the lookup of another key would wait for a quorum.
  ['k/json --keys-only', ''],
  ['k/json --consistency=s', ''],
])(
  '`get %s` names a similar key only to a person, after a linearizable read',
  async (args, hint) => {
    const { code, stderr } = await tsctl('get', ...args.split(' '), { terminal })
    expect([code, stderr]).toEqual([0, hint])
  },
)

test.each(['/dir', '/dir/', '-dir'])('the hint of `del %s` spares siblings', async (key) => {
  const name = key.replace(/\/$/, '')
  for (const suffix of ['/a', '/b/c', '2', '2/a']) await tsctl('put --', name + suffix, 'v')
  const { stdout, stderr } = await tsctl('del --', key, { terminal })
  expect(stdout).toBe('0\n')
  const [sentence, command = ''] = stderr.split('\n')
  expect(sentence).toMatch(/^Hint: .* 2 keys are below/)
  await run(command.trim().split(' ').slice(1), { connection: 'real' })
  const remaining = await tsctl('get --prefix --keys-only --', name)
  expect(remaining.stdout).toBe(`${name}2\n\n${name}2/a\n\n`)
})

test('`del` has no hint if it deleted the key, or if only siblings exist', async () => {
  await tsctl('put /k v')
  expect((await tsctl('del /k', { terminal })).shown).toBe('1\n')
  expect((await tsctl('del /k/po', { terminal })).shown).toBe('0\n')
})

test.each(['get /k/pod', 'del /k'])('`%s` has no hint for a script or etcdctl', async (line) => {
  const args = line.split(' ')
  expect((await tsctl(args)).stderr).toBe('')
  expect((await tsctl(args, { terminal, stdout: discard(false) })).stderr).toBe('')
  expect((await tsctl(args, { terminal, program: 'etcdctl' })).stderr).toBe('')
})

test.each([
  ['get /k/pod', true],
  ['del /k', true],
  ['get /k/json', false],
])('the fast path leaves `%s` to the full CLI on a terminal: %s', async (line, usedFullCli) => {
  const args = [...line.split(' '), '--endpoints', server.endpoint]
  const runOn = (isTTY: boolean) =>
    runWithFastPath(args, { isInteractive: true, stdout: discard(isTTY) })
  expect(await runOn(true)).toMatchObject({ code: 0, usedFullCli })
  expect(await runOn(false)).toMatchObject({ code: 0, usedFullCli: false })
})
