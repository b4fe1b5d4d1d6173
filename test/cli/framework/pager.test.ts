// The pager: who gets one, what it is given, and what becomes of what is said meanwhile.
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { pagerCommand } from '../../../src/cli/framework/pager.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { run } from './run.js'

let server: Embedded
let dir: string
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  dir = await mkdtemp(path.join(tmpdir(), 'pager-'))
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  await run(['put', 'a/b', 'c'], { env, connection: 'real' })
})
afterAll(async () => {
  await server[Symbol.asyncDispose]()
  await rm(dir, { recursive: true })
})

/** With a pager that keeps what it gets; undefined: it was not started. */
async function paged(words: string[], { program, pager, columns = 80, stdin }: Around = {}) {
  const file = path.join(dir, 'paged')
  await rm(file, { force: true })
  const PAGER = pager ?? `{ echo "$LESS"; cat; } > ${file}`
  const env = {
    ETCDCTL_ENDPOINTS: server.endpoint,
    PATH: process.env.PATH ?? '',
    TERM: 'xterm',
    PAGER,
  }
  const terminal = columns === 0 ? {} : { terminal: { columns } }
  const given = { ...(program && { program }), ...(stdin && { stdin }) }
  const around = { env, connection: 'real' as const, ...given, ...terminal }
  const { code, stdout, stderr } = await run(words, around)
  return { code, stdout: `${stdout}`, stderr, paged: await readFile(file, 'utf8').catch(() => '') }
}
interface Around {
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
])('%s %s has one', async (...words) => {
  const got = await paged(words)
  expect(got).toMatchObject({ code: 0, stdout: '' })
  expect(got.paged).toMatch(/^FRX\n.*(a\/b|Usage:)/s)
  const whole = await paged([...words, '--no-pager'])
  expect(`FRX\n${whole.stdout}`).toBe(got.paged)
})

test('etcdctl, its commands, pipes and other wishes have none', async () => {
  for (const [words, around] of [
    [['get', 'a', '--prefix'], {}],
    [['find'], { program: 'etcdctl' }],
    [['find'], { columns: 0 }],
    [['find'], { pager: 'cat' }],
    [['find'], { pager: 'no-such-program' }],
  ] as const) {
    const got = await paged([...words], around)
    expect([got.code, got.paged]).toEqual([0, ''])
    expect(got.stdout).toContain('a/b\n')
  }
  expect(pagerCommand({ TERM: 'dumb', PAGER: 'less' })).toBe(undefined)
  expect(pagerCommand({ TERM: 'xterm' })).toBe(process.platform === 'win32' ? undefined : 'less')
})

test('whoever leaves the pager ends the command, and an exit code passes through', async () => {
  expect(await paged(['find'], { pager: 'exit 0' })).toMatchObject({ code: 0, stderr: '' })
  expect((await paged(['diff', '--from', '1', '--exit-code'])).code).toBe(7)
})

test('what is said while the pager is open is not lost', async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  await run(['put', 'secret', 'k8s:enc:aescbc:v1:key1:xyz'], { env, connection: 'real' })
  const got = await paged(['find', '--decode', '--text', 'a/'])
  expect(got.paged).toContain('a/b\n')
  expect(got.stderr).toMatch(/^1 value is encrypted or damaged/)
})

test('a password is asked for at the terminal, not in the pager', async () => {
  const got = await paged(['find', '--user', 'root'], { stdin: 'pw\n' })
  expect([got.code, got.stderr]).toEqual([0, 'Password: \n'])
  expect(got.paged).toMatch(/^FRX\na\/b\n/)
})
