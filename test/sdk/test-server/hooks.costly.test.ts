// These tests cover `useServer()`, which provides one server for a whole test file. The vitest
// entry point is tested directly. The node:test and jest entry points run in separate programs, the
// latter with emulated jest globals.

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Registration } from '../../../src/sdk/client/client.js'
import { type RunningServer, startServer, useServer } from '../../../src/sdk/test-server/vitest.js'
import { eventually } from '../../support/servers/cluster.js'

const server = useServer()
const ports = new Set<number>()

describe('with vitest', () => {
  test('the server is running and its store is empty', async () => {
    const client = await server.client()
    expect(await client.getAll().count()).toBe(0)
    await client.put('left').value('over')
    ports.add(server.port)
  })

  test('the next test gets the same server with an empty store', async () => {
    const client = await server.client()
    expect(await client.getAll().count()).toBe(0)
    expect(server.env().ETCDCTL_ENDPOINTS).toBe(server.endpoint)
    ports.add(server.port)
    expect(ports.size).toBe(1)
  })
})

describe('a server of one test', () => {
  const warnings: string[] = []
  const onWarning = ({ message }: Error): void => void warnings.push(message)
  beforeAll(() => void process.on('warning', onWarning))
  afterAll(() => void process.off('warning', onWarning))
  let forgotten: RunningServer

  test('causes no warning if the test stops it', async () => {
    await using stopped = await startServer()
    expect(stopped.isRunning).toBe(true)
  })

  test('that forgets it', async () => {
    forgotten = await startServer()
  })

  test('is reported in a warning if the previous test left it running', async () => {
    if (warnings.length === 0) await once(process, 'warning')
    expect(warnings).toEqual([
      `the tsctl server on port ${forgotten.port} was not stopped; ` +
        'started by the test "a server of one test > that forgets it"',
    ])
    await forgotten.stop()
  })
})

describe('operations that write their keys again', () => {
  const server = useServer()
  let fromHook: Registration
  let fromTest: Registration
  let waiting: Promise<unknown>
  beforeAll(async () => {
    fromHook = await (await server.etcd()).register('from-hook', 'here')
  })

  test('are started by one test', async () => {
    const etcd = await server.etcd()
    fromTest = await etcd.register('from-test', 'here')
    await etcd.lock('lock')
    waiting = etcd.lock('lock').catch((error: unknown) => error)
    server.faults.pause()
  })

  test('have ended in the next, unless a hook started them', async () => {
    expect(await waiting).toMatchObject({ code: 'closed' })
    const etcd = await server.etcd()
    await eventually('the key of the hook', () => etcd.get(fromHook.key))
    expect(fromTest.isThere).toBe(false)
    expect([...(await etcd.getAll()).keys()]).toEqual(['from-hook'])
  })
})

describe('with resetBeforeEach: false', () => {
  const persistentServer = useServer({ resetBeforeEach: false })
  test('one test writes a key', async () => {
    await (await persistentServer.client()).put('a').value('1')
  })
  test('the next test reads that key', async () => {
    expect(await (await persistentServer.client()).get('a').string()).toBe('1')
  })
})

describe("with resetBeforeEach: 'idle'", () => {
  const server = useServer({ resetBeforeEach: 'idle' })
  let registration: Registration

  describe.concurrent('concurrent tests', () => {
    let onWritten: () => void
    let onLastBegun: () => void
    const written = new Promise<void>((resolve) => {
      onWritten = resolve
    })
    const lastBegun = new Promise<void>((resolve) => {
      onLastBegun = resolve
    })

    test('keep their keys and registrations when another test begins', async () => {
      const etcd = await server.etcd()
      await etcd.put('a', '1')
      registration = await etcd.register('b', '1')
      onWritten()
      await lastBegun
      expect([await etcd.count(), registration.isThere]).toEqual([2, true])
    })

    describe('a later test', () => {
      beforeAll(() => written)
      test('begins meanwhile', () => onLastBegun())
    })
  })

  test('the next test finds no keys, and the registration has ended', async () => {
    expect([await (await server.etcd()).count(), registration.isThere]).toEqual([0, false])
  })
})

describe('with other runners', () => {
  /** Returns the path of a built entry point. In the build, the client has its own clock too. */
  const entry = (name: string) =>
    JSON.stringify(path.join(import.meta.dirname, '../../../dist', `${name}.js`))
  let dir: string
  beforeAll(async () => {
    dir = await mkdtemp(path.join(import.meta.dirname, '../../../node_modules/.hooks-'))
  })
  afterAll(() => rm(dir, { recursive: true, force: true }))

  async function run(program: string): Promise<{ code: unknown; stdout: string }> {
    const file = path.join(dir, 'some.test.mjs')
    await writeFile(file, program)
    const args = ['--test-reporter=tap', file]
    return new Promise((resolve) => {
      const { NODE_TEST_CONTEXT: _, ...env } = process.env
      execFile(process.execPath, args, { env, timeout: 60_000 }, (error, stdout) => {
        resolve({ code: error === null ? 0 : error.code, stdout })
      })
    })
  }

  const tests = `
    let registration, waiting
    test('puts', async () => {
      await (await server.client()).put('a').value('1')
      const etcd = await server.etcd()
      registration = await etcd.register('b', '1')
      await etcd.lock('lock')
      waiting = etcd.lock('lock').catch(({ code }) => code)
    })
    test('finds nothing', async () => {
      assert.equal(await waiting, 'closed')
      assert.equal(registration.isThere, false)
      assert.equal(await (await server.client()).get('a').string(), null)
    })`

  test('works with node:test and lets the process exit', async () => {
    const { code, stdout } = await run(`
      import assert from 'node:assert'
      import { test } from 'node:test'
      import { useServer } from ${entry('node-test')}
      const server = useServer()
      ${tests}`)
    expect(stdout).toContain('# pass 2')
    expect(code).toBe(0)
  })

  test('works with a runner that provides the jest globals', async () => {
    const { code, stdout } = await run(`
      import assert from 'node:assert'
      import { after, before, beforeEach, test } from 'node:test'
      import { useServer } from ${entry('jest')}
      Object.assign(globalThis, { beforeAll: before, beforeEach, afterAll: after })
      const server = useServer()
      ${tests}`)
    expect(stdout).toContain('# pass 2')
    expect(code).toBe(0)
  })

  test.each(['node-test', 'jest'])("%s with 'idle' keeps keys during a subtest", async (name) => {
    const { code, stdout } = await run(`
      import assert from 'node:assert'
      import { after, afterEach, before, beforeEach, test } from 'node:test'
      import { useServer } from ${entry(name)}
      Object.assign(globalThis, { beforeAll: before, beforeEach, afterEach, afterAll: after })
      const server = useServer({ resetBeforeEach: 'idle' })
      test('parent', async (t) => {
        const etcd = await server.etcd()
        await etcd.put('a', '1')
        await t.test('first', async () => assert.equal(await etcd.count(), 1))
        await t.test('second', async () => assert.equal(await etcd.count(), 1))
      })
      ${tests}`)
    expect(stdout).toContain('# pass 5')
    expect(code).toBe(0)
  })

  test("node:test with 'idle' resets after a test for which afterEach is omitted", async () => {
    const { stdout } = await run(`
      import assert from 'node:assert'
      import { afterEach, test } from 'node:test'
      import { useServer } from ${entry('node-test')}
      afterEach(({ name }) => assert.notEqual(name, 'has a failing hook'))
      const server = useServer({ resetBeforeEach: 'idle' })
      const put = async () => void (await (await server.etcd()).put('a', '1'))
      const isEmpty = async () => assert.equal(await (await server.etcd()).count(), 0)
      test('skips itself', (t) => put().then(() => t.skip()))
      test('after the skipped test', isEmpty)
      test('has a failing hook', put)
      test('after the failed hook', isEmpty)`)
    expect(stdout).toMatch(/^ok \d+ - after the skipped test/m)
    expect(stdout).toMatch(/^ok \d+ - after the failed hook/m)
  })

  test('a top-level before() of node:test can use the server', async () => {
    const { code } = await run(`
      import assert from 'node:assert'
      import { before, test } from 'node:test'
      import { useServer } from ${entry('node-test')}
      const server = useServer({ resetBeforeEach: false })
      before(async () => void (await (await server.etcd()).put('a', '1')))
      test('reads', async () => assert.equal(await (await server.etcd()).get('a'), '1'))`)
    expect(code).toBe(0)
  })

  test('node:test resets before each subtest by default', async () => {
    const { code } = await run(`
      import assert from 'node:assert'
      import { test } from 'node:test'
      import { useServer } from ${entry('node-test')}
      const server = useServer()
      test('parent', async (t) => {
        const etcd = await server.etcd()
        await t.test('first', async () => void (await etcd.put('a', '1')))
        await t.test('second', async () => assert.equal(await etcd.count(), 0))
      })`)
    expect(code).toBe(0)
  })

  // The client's clock captures the timer functions at the moment when the client is loaded.
  test('a client that is first used under fake timers works both then and afterwards', async () => {
    const { code, stdout } = await run(`
      import assert from 'node:assert'
      import { mock, test } from 'node:test'
      import { useServer } from ${entry('node-test')}
      const server = useServer()
      const hasTimers = async () => {
        const etcd = await server.etcd()
        server.faults.latency('Range', '10s')
        await assert.rejects(etcd.get('a', { timeout: 50 }), { code: 'timeout' })
      }
      test('under fake timers', async () => {
        mock.timers.enable({ apis: ['setTimeout', 'setInterval'] })
        await hasTimers()
        mock.timers.reset()
      })
      test('after them', hasTimers)`)
    expect(stdout).toContain('# pass 2')
    expect(code).toBe(0)
  })
})
