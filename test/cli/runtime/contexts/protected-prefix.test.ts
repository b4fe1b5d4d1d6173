// Tests that a context deletes no key that its owner has tried to protect.
import { beforeEach, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/index.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const contexts = suiteResource(() => withContexts())

beforeEach(() => writeContext(''))

/** `lines` start in line 5. */
const writeContext = (lines: string) =>
  contexts.write(`current: p\ncontexts:\n  p:\n    endpoints: [${server.endpoint}]\n${lines}\n`)

const tsctl = createTsctl(() => ({ env: contexts.env }))
const set = (...flags: string[]) => tsctl('context set p', ...flags)
const silent = { code: 0, stderr: '' }

/** Tries to delete each of `keys`, and returns those that remain. */
async function survivors(...keys: string[]): Promise<string[]> {
  const remaining: string[] = []
  for (const key of keys) {
    await etcd.put(key, 'v')
    await tsctl('del', key)
    if ((await etcd.get(key)) !== undefined) remaining.push(key)
  }
  return remaining
}

test('--protect adds prefixes, and --unprotect removes only those that it names', async () => {
  const keys = ['/a/1', '/b/1', '/My App/1', '/free/1']
  expect(await set('--protect=/a/')).toMatchObject(silent)
  expect(await set('--protect=/b/,/My App/', '--protect=/a/')).toMatchObject(silent)
  expect(await survivors(...keys)).toEqual(['/a/1', '/b/1', '/My App/1'])
  expect(await set('--unprotect=/a/')).toMatchObject(silent)
  expect(await survivors(...keys)).toEqual(['/b/1', '/My App/1'])
  expect(await set('--unprotect=/b/,/My App/')).toMatchObject(silent)
  expect(await survivors(...keys)).toEqual([])
})

test('concurrent commands lose no prefix', async () => {
  const keys = ['/a', '/b', '/c', '/d']
  const runs = await Promise.all(keys.map((key) => set(`--protect=${key}`)))
  const saved = keys.filter((_key, index) => runs[index]?.code === 0)
  expect(saved.length).toBeGreaterThan(1)
  expect(await survivors(...keys)).toEqual(saved)
})

test('both flags change a list that the context inherits', async () => {
  const base = `  base: &base\n    endpoints: [${server.endpoint}]\n    protect: [/a/]\n`
  const text = `current: p\ncontexts:\n${base}  p:\n    <<: *base\n`
  await contexts.write(text)
  await set('--protect=/b/')
  expect(await survivors('/a/1', '/b/1')).toEqual(['/a/1', '/b/1'])
  await contexts.write(text)
  await set('--unprotect=/a/')
  expect(await survivors('/a/1')).toEqual([])
})

test('--unprotect removes a saved prefix that has a comma', async () => {
  await writeContext('    protect: ["cn=a,dc=b", /a/]')
  expect(await set('--unprotect=cn=a,dc=b')).toMatchObject(silent)
  expect(await survivors('cn=a,dc=b', '/a/1')).toEqual(['/a/1'])
})

test('--unprotect names the list if it lacks the prefix', async () => {
  await set('--protect=/a/')
  expect(await set('--unprotect=/a')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('has no effect; the protected prefixes are: "/a/"'),
  })
  expect(await survivors('/a/1')).toEqual(['/a/1'])
})

test.each([
  ['--protect=', 'use --unprotect PREFIX'],
  ['--protect=/b/,', 'empty prefix'],
  ['--unprotect=', 'empty prefix'],
  ['--protect=/data/*', 'protect "/data/" instead'],
  ['--protect=/data/ /app/', 'protect "/data/" and "/app/" instead'],
  ['--protect=/app/, /data/', 'protect "/data/" instead'],
  ['--protect=/app*', 'only whole path segments'],
  ['--protect=*', 'only whole path segments'],
  ['--protect=[/x/, /app/]', 'as plain text'],
  ['--protect=/{app,x}/', 'as plain text'],
  ['--unprotect=/c/', 'both name "/c/"'],
])('set and import refuse %j, and save nothing', async (flag, advice) => {
  await set('--protect=/a/')
  const before = contexts.text()
  for (const command of ['set p', 'import kubeadm --name=p']) {
    const { code, stderr } = await tsctl('context', ...command.split(' '), '--protect=/c/', flag)
    expect([code, stderr]).toEqual([128, expect.stringContaining(advice)])
  }
  expect(contexts.text()).toBe(before)
})

test.each([
  ['protect: [/data/*]', '"/data/*" would protect only that literal text'],
  ['protect: /x/ /data/', '"/x/ /data/" would protect only that literal text'],
  ['protect: [/x/, ""]', 'a protected prefix is empty'],
  ['protect: ""', 'a protected prefix is empty'],
  ['protect:', 'a protected prefix is empty'],
  ['readOnly:', 'readOnly is empty'],
  ['read-only: ""', 'read-only is empty'],
  ['protected: [/data/]', 'unknown field: protected'],
  ['readOnli: true', 'unknown field: readOnli'],
])('a context with `%s` reads, but does not write', async (line, problem) => {
  await writeContext(`    ${line}`)
  await etcd.put('/other', 'old')
  const { code, stderr } = await tsctl('put /other new')
  expect([code, stderr]).toEqual([7, expect.stringContaining(`${contexts.file}:5: ${problem}`)])
  expect(await survivors('/data/1')).toEqual(['/data/1'])
  const read = await tsctl('get /other --strict')
  expect([read.code, read.stderr, read.stdout]).toEqual([0, '', '/other\nold\n'])
  expect((await tsctl('context show')).stderr).toContain(problem)
})

test('--unprotect removes a pattern that an earlier version has saved', async () => {
  await writeContext('    protect: [/data/*]')
  expect(await set('--unprotect=/data/*', '--protect=/data/')).toMatchObject(silent)
  expect(await survivors('/data/1', '/other')).toEqual(['/data/1'])
})

test('a list that may have been misread is not rewritten', async () => {
  await writeContext('    protect:\n      - /a\u00a0# note')
  const before = contexts.text()
  expect(await set('--protect=/b/')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/:6: .*no-break/),
  })
  expect(contexts.text()).toBe(before)
})
