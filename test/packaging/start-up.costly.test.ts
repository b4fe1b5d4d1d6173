// These tests keep the start of the built command fast without measuring time: V8 must accept the
// code caches, and a command may load only so much code.
import { execFile, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { checkout } from '../support/programs/program.js'
import { recordChunks, withoutAcceptedCache } from '../support/programs/recorded-start.js'
import { startEmbedded } from '../support/servers/embedded.js'

const script = path.join(checkout, 'bin/tsctl.js')
let server: Awaited<ReturnType<typeof startEmbedded>>

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  await recordChunks(script, ['put', 'k', 'v'], server)
})
afterAll(() => server[Symbol.asyncDispose]())

/**
 * The most code that each command may load, in kilobytes and in files. Both are a little above
 * what it needs. Each 30 kB, and each three files, add a millisecond. If a command exceeds its
 * budget, load the new code with `import()` where it is needed.
 */
const budgets: readonly [command: string, kilobytes: number, files: number][] = [
  ['version', 327, 5],
  ['get k --prefix', 355, 7],
  ['get k -w json', 366, 9],
  ['put k v --prev-kv', 347, 7],
  ['del other --prefix', 346, 7],
  ['watch k --rev=1 --count=1', 385, 15],
  ['lease grant 60', 342, 7],
  ['role list', 359, 8],
  ['endpoint health', 349, 8],
  ['member list -w table', 423, 12],
  ['endpoint status -w table', 406, 11],
  ['ls', 369, 17],
]

test.each(budgets)('`%s` loads at most %i kB in %i files, all cached', async (line, kB, files) => {
  const chunks = await recordChunks(script, line.split(' '), server)
  const loadedBytes = chunks.reduce((sum, { sourceBytes }) => sum + sourceBytes, 0)
  expect(chunks.map(({ chunk }) => chunk)).toContain('main.cjs')
  expect.soft(withoutAcceptedCache(chunks)).toEqual([])
  expect.soft(loadedBytes).toBeLessThanOrEqual(kB * 1000)
  expect.soft(chunks.length).toBeLessThanOrEqual(files)
})

test('the fast path loads at most 34 kB, all cached', async () => {
  const chunks = await recordChunks(script, ['get', 'k', `--endpoints=${server.endpoint}`])
  // On a busy machine, the fast path may time out and load the full CLI afterwards.
  const fullCliIndex = chunks.findIndex(({ chunk }) => chunk === 'main.cjs')
  const fastChunks = fullCliIndex < 0 ? chunks : chunks.slice(0, fullCliIndex)
  expect(fastChunks[0]?.chunk).toBe('fast-path.cjs')
  expect(withoutAcceptedCache(fastChunks)).toEqual([])
  expect(fastChunks.reduce((sum, { sourceBytes }) => sum + sourceBytes, 0)).toBeLessThan(34_000)
})

test('a command that has limited the growth of its heap still uses the caches', async () => {
  // The command waits for its value, and loads the format afterwards.
  const chunks = await recordChunks(script, ['put', 'late', '-w', 'json'], {
    endpoint: server.endpoint,
    onFlag: (child) => child.stdin?.end('value'),
  })
  expect(chunks.filter(({ isAfterFlag }) => isAfterFlag)).not.toEqual([])
  expect(withoutAcceptedCache(chunks)).toEqual([])
})

test('the server uses the caches', async () => {
  const args = ['--data-dir=', '--listen-client-urls=http://127.0.0.1:0', '--listen-peer-urls=']
  const chunks = await recordChunks(script, ['server', ...args], {
    onOutput: (child) => child.kill('SIGINT'),
  })
  expect(chunks.some(({ chunk }) => chunk.startsWith('server-'))).toBe(true)
  expect(withoutAcceptedCache(chunks)).toEqual([])
})

test('stack traces do not show the folder in which the caches were made', () => {
  const args = [script, 'lease', 'revoke', '123', '--debug', `--endpoints=${server.endpoint}`]
  return expect(promisify(execFile)(process.execPath, args)).rejects.toMatchObject({
    stderr: expect.stringMatching(/ at \w+\.\w+ \(tsctl\/dist\/cli\/main\.cjs:/),
  })
})

test('a package without a build says so, and how to get one', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'tsctl-unbuilt-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync(path.join(checkout, 'bin'), path.join(folder, 'bin'), { recursive: true })
  const args = [path.join(folder, 'bin/tsctl.js'), 'version']
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect(status).toBe(1)
  expect(stderr).toMatch(/^Error: tsctl is not built: .*\n.*npm ci.*--ignore-scripts.*\n.*\n$/)
})
