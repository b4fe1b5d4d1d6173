// These tests keep the start of the built command fast without measuring time: V8 must accept the
// code caches, and a short command must not load the large parts that it does not use.
import { execFile, spawnSync } from 'node:child_process'
import { cpSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { testDir } from '../support/disks/test-dirs.js'
import { checkout } from '../support/programs/program.js'
import {
  type LoadedChunk,
  recordChunks,
  withoutAcceptedCache,
} from '../support/programs/recorded-start.js'
import { startEmbedded } from '../support/servers/embedded.js'

const script = path.join(checkout, 'bin/tsctl.js')
let server: Awaited<ReturnType<typeof startEmbedded>>

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  await recordChunks(script, ['put', 'k', 'v'], server)
})
afterAll(() => server[Symbol.asyncDispose]())

/** The source files in each chunk of the build. */
const modulesByChunk: Record<string, string[]> = JSON.parse(
  readFileSync(path.join(checkout, 'dist/chunk-modules.json'), 'utf8'),
)

/** No short command may load a module whose path begins with one of these. */
const lazyModules = [
  ...['src/server/', 'src/storage/', 'src/sdk/', 'src/protocol/grpc/server/'],
  ...['src/data/backup/', 'src/data/snapshot/', 'src/data/mirror/', 'src/data/kubernetes/'],
  ...['src/data/keyspace/plans/', 'src/data/keyspace/import/', 'src/data/keyspace/export/'],
  ...['src/connection/diagnosis/', 'src/connection/concurrency/'],
  ...['src/cli/commands/put/', 'src/data/values/json-splice.ts'],
  ...['src/cli/ui/', 'src/cli/help/'],
  ...['node_modules/@aws-sdk/', 'node_modules/@smithy/', 'node_modules/@noble/'],
  ...['node_modules/yaml/', 'node_modules/diff/', 'node_modules/yauzl/'],
  ...['node_modules/chalk/', 'node_modules/ora/', 'node_modules/cross-spawn/'],
  ...['node_modules/ws/', 'node_modules/socks/', 'node_modules/https-proxy-agent/'],
]

/** The columns of keys need this small module, which imports nothing. */
const allowedModule = 'src/data/kubernetes/encryption-header.ts'

/** Only a command that prints a table may load these. */
const tableModules = ['src/cli/output/tables/', 'node_modules/cli-table3/']

/** The fast path must not load these either. */
const fullCliModules = [
  'src/cli/commands/',
  'src/connection/',
  'src/protocol/etcd/gen/',
  'node_modules/',
]

/**
 * The ceilings catch large code that the lists do not name. Each is a little above the largest
 * command of its kind. Loading 30 kB takes about a millisecond.
 */
const loadedBytesMax = { fastPath: 38_500, fullCli: 486_000 }

function expectFastStart(
  chunks: readonly LoadedChunk[],
  { forbidden, bytesMax }: { forbidden: readonly string[]; bytesMax: number },
): void {
  const advice = 'load code with import() where it is needed; see dist/chunk-modules.json'
  const unwanted = chunks
    .flatMap(({ chunk }) => modulesByChunk[chunk] ?? expect.unreachable(`${chunk} is unknown`))
    .filter((file) => file !== allowedModule && forbidden.some((prefix) => file.startsWith(prefix)))
  const loadedBytes = chunks.reduce((sum, { sourceBytes }) => sum + sourceBytes, 0)
  expect.soft(unwanted, advice).toEqual([])
  expect.soft(loadedBytes, advice).toBeLessThanOrEqual(bytesMax)
  expect.soft(withoutAcceptedCache(chunks)).toEqual([])
}

test('every forbidden path matches a module of the build', () => {
  const files = Object.values(modulesByChunk).flat()
  const unmatched = [...lazyModules, ...tableModules, ...fullCliModules].filter(
    (prefix) => !files.some((file) => file.startsWith(prefix)),
  )
  expect(unmatched).toEqual([])
})

test.each([
  'version',
  'get k --prefix',
  'get k -w json',
  'put k v --prev-kv',
  'del other --prefix',
  'watch k --rev=1 --count=1',
  'lease grant 60',
  'role list',
  'endpoint health',
  'member list -w table',
  'endpoint status -w table',
  'ls',
])('`%s` loads no large unused code, and uses the caches', async (line) => {
  const chunks = await recordChunks(script, line.split(' '), server)
  expect(chunks.map(({ chunk }) => chunk)).toContain('main.cjs')
  const forbidden = line.endsWith('-w table') ? lazyModules : [...lazyModules, ...tableModules]
  expectFastStart(chunks, { forbidden, bytesMax: loadedBytesMax.fullCli })
})

test.each([
  ['--where=version=1', false],
  ['--columns=key.1', false],
  ['--columns=value.a', true],
])('`get k %s` loads the YAML parser: %s', async (flag, isLoaded) => {
  const chunks = await recordChunks(script, ['get', 'k', flag], server)
  const files = chunks.flatMap(({ chunk }) => modulesByChunk[chunk] ?? [])
  expect(files.some((file) => file.startsWith('node_modules/yaml/'))).toBe(isLoaded)
})

describe.each([[[]], [['--width=400']], [['--width=50']]])('a table with the flags %j', (flags) => {
  test.each([
    ['k', false],
    ['订单、注文の주문-é-ж-€-✅🚀-'.repeat(4), false],
    ['नमस्ते', true],
  ])('and the key %s evaluates string-width: %s', async (key, isEvaluated) => {
    expect(await startsSegmenter(key, flags)).toBe(isEvaluated)
  })
})

/** The library creates a segmenter when it is evaluated. */
async function startsSegmenter(key: string, flags: string[]): Promise<boolean> {
  const spy = `data:text/javascript,Intl.Segmenter = class extends Intl.Segmenter {
    constructor() { super(); console.error('segmenter') } }`
  const args = ['get', key, '-w', 'table', `--endpoints=${server.endpoint}`, '--command-timeout=1m']
  args.push(...flags)
  await recordChunks(script, ['put', key, `${key}\n\tv`], server)
  const { stderr } = await promisify(execFile)(process.execPath, ['--import', spy, script, ...args])
  return stderr.includes('segmenter')
}

test('the fast path does not load the full CLI, and uses the caches', async () => {
  const chunks = await recordChunks(script, ['get', 'k', `--endpoints=${server.endpoint}`])
  // On a busy machine, the fast path may time out and load the full CLI afterwards.
  const fullCliIndex = chunks.findIndex(({ chunk }) => chunk === 'main.cjs')
  const fastChunks = fullCliIndex < 0 ? chunks : chunks.slice(0, fullCliIndex)
  expect(fastChunks[0]?.chunk).toBe('fast-path.cjs')
  const forbidden = [...lazyModules, ...tableModules, ...fullCliModules]
  expectFastStart(fastChunks, { forbidden, bytesMax: loadedBytesMax.fastPath })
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
  const args = ['--listen-client-urls=http://127.0.0.1:0', '--listen-peer-urls=']
  const chunks = await recordChunks(script, ['server', `--data-dir=${testDir()}`, ...args], {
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
  const folder = testDir()
  cpSync(path.join(checkout, 'bin'), path.join(folder, 'bin'), { recursive: true })
  const args = [path.join(folder, 'bin/tsctl.js'), 'version']
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect(status).toBe(1)
  expect(stderr).toMatch(/^Error: tsctl is not built: .*\n.*npm ci.*--ignore-scripts.*\n.*\n$/)
})
