// These tests check which commands use a pager, what the pager receives, and what happens to
// messages that are printed while it is open.
import { readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { pagerCommand } from '../../../../src/cli/runtime/host/pager.js'
import { run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { usePlatform } from '../../../support/programs/other-systems.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const dir = suiteDir()
beforeAll(async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  await run(['put', 'a/b', 'c'], { env, connection: 'real' })
})

/**
 * Runs a command with a pager that saves its input. `paged` in the result is that input, or empty
 * if the pager was not started.
 */
async function runWithPager(
  args: string[],
  { program, pager, columns = 80, stdin }: PagerRunOptions = {},
) {
  const file = path.join(dir, 'paged')
  await rm(file, { force: true })
  const PAGER = pager ?? `{ echo "$LESS"; cat; } > '${file}'`
  const env = {
    ETCDCTL_ENDPOINTS: server.endpoint,
    PATH: process.env.PATH ?? '',
    TERM: 'xterm',
    PAGER,
  }
  const terminal = columns === 0 ? {} : { terminal: { columns } }
  const overrides = { ...(program && { program }), ...(stdin && { stdin }) }
  const options = { env, connection: 'real' as const, ...overrides, ...terminal }
  const { code, stdout, stderr } = await run(args, options)
  return { code, stdout: `${stdout}`, stderr, paged: await readFile(file, 'utf8').catch(() => '') }
}
interface PagerRunOptions {
  program?: 'etcdctl'
  pager?: string
  columns?: number
  stdin?: string
}

test.each([
  ['find'],
  ['history', 'a/'],
  ['diff', '--from', '1'],
  ['help', 'get'],
  ['get', '-h'],
  [],
])('%s %s uses the pager', async (...args) => {
  const got = await runWithPager(args)
  expect(got).toMatchObject({ code: 0, stdout: '' })
  expect(got.paged).toMatch(/^FRX\n.*(a\/b|Usage:)/s)
  const unpaged = await runWithPager([...args, '--no-pager'])
  expect(`FRX\n${unpaged.stdout}`).toBe(got.paged)
})

test('uses no pager for etcdctl, etcdctl commands, pipes, or a disabled or missing pager', async () => {
  for (const [args, options] of [
    [['get', 'a', '--prefix'], {}],
    [['find'], { program: 'etcdctl' }],
    [['find'], { columns: 0 }],
    [['find'], { pager: 'cat' }],
    [['find'], { pager: 'no-such-program' }],
  ] as const) {
    const got = await runWithPager([...args], options)
    expect([got.code, got.paged]).toEqual([0, ''])
    expect(got.stdout).toContain('a/b\n')
  }
  expect(pagerCommand({ TERM: 'dumb', PAGER: 'less' })).toBe(undefined)
  expect(pagerCommand({ TERM: 'xterm' })).toBe(process.platform === 'win32' ? undefined : 'less')
})

test('a missing TERM means a dumb terminal, except on Windows', () => {
  expect(pagerCommand({ PAGER: 'more' })).toBe(undefined)
  usePlatform('win32')
  expect(pagerCommand({ PAGER: 'more' })).toBe('more')
})

test('ends the command when the pager quits, and preserves the exit code', async () => {
  expect(await runWithPager(['find'], { pager: 'exit 0' })).toMatchObject({ code: 0, stderr: '' })
  expect((await runWithPager(['diff', '--from', '1', '--exit-code'])).code).toBe(7)
})

test('keeps messages that are printed while the pager is open', async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  await run(['put', 'secret', 'k8s:enc:aescbc:v1:key1:xyz'], { env, connection: 'real' })
  const got = await runWithPager(['find', '--decode', '--text', 'a/'])
  expect(got.paged).toContain('a/b\n')
  expect(got.stderr).toMatch(/^Warning: 1 value is encrypted or corrupt/)
})

test('prompts for a password on the terminal, not in the pager', async () => {
  const got = await runWithPager(['find', '--user', 'root'], { stdin: 'pw\n' })
  expect([got.code, got.stderr]).toEqual([0, 'Password: \n'])
  expect(got.paged).toMatch(/^FRX\na\/b\n/)
})
