// These tests cover the built test server: in a worker thread, where a blocked event loop and fake
// timers do not affect it, and as a CommonJS module. They need the build, which `npm test` creates
// first.
import { execFile, execFileSync } from 'node:child_process'
import { createRequire } from 'node:module'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { RunningServer, StartOptions } from '../../../src/sdk/test-server/library.js'
import { repetitions } from '../../support/runner/repetitions.js'

const dist = path.join(import.meta.dirname, '../../../dist')
type TestServerModule = { startServer(options?: StartOptions): Promise<RunningServer> }
// The built code has no type declarations here, so `TestServerModule` restates the types of its
// source.
const load = async (): Promise<TestServerModule> => await import(path.join(dist, 'library.js'))

let server: RunningServer
const lines: string[] = []
beforeAll(async () => {
  const { startServer } = await load()
  const write = (line: string): void => void lines.push(line)
  server = await startServer({ thread: true, log: { level: 'info', write } })
})
afterAll(async () => {
  await server?.stop()
})

test('warns about an unstopped server in a VM context with its own process object, as in jest', async () => {
  const program = `
    const vm = require('node:vm')
    const { createRequire } = require('node:module')
    const file = ${JSON.stringify(path.join(dist, 'library.cjs'))}
    const plain = vm.runInNewContext('Object.getOwnPropertyNames(globalThis)')
    const names = Object.getOwnPropertyNames(globalThis).filter((name) => !plain.includes(name))
    const context = Object.fromEntries(names.map((name) => [name, globalThis[name]]))
    context.process = Object.create(process)
    context.process._events = {}
    const text = require('node:fs').readFileSync(file, 'utf8')
    const words = ['exports', 'require', 'module', '__filename']
    const parsingContext = vm.createContext(context)
    const module_ = { exports: {} }
    vm.compileFunction(text, words, { parsingContext })
      (module_.exports, createRequire(file), module_, file)
    module_.exports.startServer().then(({ port }) => process.stdout.write(String(port)))`
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['-e', program])
  expect(stderr).toContain(`the tsctl server on port ${stdout} was not stopped`)
})

describe('a server in a worker thread', () => {
  test('serves requests while the main thread is blocked', () => {
    // A synchronous child process is the only client that a blocked thread can run.
    const program = `
      const request = { method: 'POST', body: '{"key":"YQ=="}' }
      const answer = await fetch('${server.endpoint}/v3/kv/put', request)
      process.stdout.write(String(answer.status))`
    const args = ['--input-type=module', '-e', program]
    expect(execFileSync(process.execPath, args, { timeout: 60_000 }).toString()).toBe('200')
  })

  test('supports reset() and clock.advance()', async () => {
    const client = await server.client()
    const { ID } = await client.leaseClient.leaseGrant({ TTL: 3000 })
    await client.put('leased').value('v').lease(ID)
    const before = server.clock.now()
    await server.clock.advance('3001s')
    expect(server.clock.now() - before).toBeGreaterThan(3_001_000)
    expect(await client.getAll().keys()).not.toContain('leased')
    await server.reset()
    expect((await client.put('a').value('1')).header.revision).toBe('2')
  })

  test('applies an injected fault synchronously', async () => {
    server.faults.fail('Put', { code: 'RESOURCE_EXHAUSTED' })
    const put = () =>
      fetch(`${server.endpoint}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ=="}' })
    expect((await put()).status).toBe(429)
    expect((await put()).status).toBe(200)
    expect(() => server.faults.fail('Put', { code: 'nonsense' })).toThrow(
      "'nonsense' is not a gRPC",
    )
  })

  test('is not affected by fake timers', async () => {
    vi.useFakeTimers()
    try {
      await server.reset()
      await server.clock.advance(1000)
    } finally {
      vi.useRealTimers()
    }
  })

  test('forwards its log lines to the main thread', () => {
    expect(lines.join('')).toContain('ready to serve client requests')
  })

  test('reports why it cannot start', async () => {
    const { startServer } = await load()
    await expect(startServer({ thread: true, port: server.port })).rejects.toThrow('EADDRINUSE')
  })
})

test('a CommonJS program can require the server, and exits without stopping it', async () => {
  const library = JSON.stringify(path.join(dist, 'library.cjs'))
  for (const thread of repetitions({ always: [true], all: [false, true] })) {
    const program = `
      require(${library}).startServer({ thread: ${thread} }).then(async (server) => {
        const answer = await fetch(server.endpoint + '/health')
        console.log(answer.status, server.port)
      })`
    const run = promisify(execFile)(process.execPath, ['-e', program], { timeout: 60_000 })
    const { stdout, stderr } = await run
    const [status, port] = stdout.trim().split(' ')
    expect(status).toBe('200')
    expect(stderr).toContain(`port ${port} was not stopped`)
  }
})

test('the build contains every entry point', () => {
  const require = createRequire(import.meta.url)
  expect(Object.keys(require(path.join(dist, 'jest.cjs'))).sort()).toEqual([
    'startServer',
    'useServer',
    'useSharedServer',
  ])
  for (const name of ['library.js', 'vitest.js', 'jest.js', 'node-test.js', 'worker.js']) {
    expect(require.resolve(path.join(dist, name))).toContain(name)
  }
})
