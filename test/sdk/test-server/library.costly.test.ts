// These tests cover the in-process test server (`startServer()`): its options, `reset()`, its clock
// and fault injection.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import tls from 'node:tls'
import { promisify } from 'node:util'
import type { Etcd3 } from 'etcd3'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { PutRequest, RangeRequest, RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { type RunningServer, startServer } from '../../../src/sdk/test-server/library.js'
import { unstoppedServerWarnings } from '../../../src/sdk/test-server/shutdown.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { freePorts } from '../../support/network/free-ports.js'
import { openPlainChannel } from '../../support/network/open-plain-channel.js'

let server: RunningServer
let client: Etcd3
beforeEach(async () => {
  server = await startServer()
  client = await server.client()
})
afterEach(async () => {
  await server?.stop()
})

describe('a started server', () => {
  test('is reachable through its endpoint, hosts, environment and client', async () => {
    expect(server.endpoint).toBe(`http://127.0.0.1:${server.port}`)
    expect(server.hosts).toBe(server.endpoint)
    expect(server.env()).toEqual({
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: server.endpoint,
      TSCTL_SERVER_URL: server.endpoint,
      TSCTL_CONTEXT: '',
    })
    await client.put('a').value('1')
    const health = await fetch(`${server.endpoint}/health`)
    expect(await health.json()).toEqual({ health: 'true', reason: '' })
  })

  test('shares no state with another server', async () => {
    await using other = await startServer()
    expect(other.port).not.toBe(server.port)
    await client.put('a').value('1')
    expect(await (await other.client()).get('a')).toBeNull()
  })

  test('persists its data in a given directory', async () => {
    const dir = testDir()
    {
      await using first = await startServer({ storage: { dir } })
      await (await first.client()).put('kept').value('yes')
    }
    await using second = await startServer({ storage: { dir } })
    const again = await second.client()
    expect(await again.get('kept').string()).toBe('yes')
    await second.reset()
    expect(await again.get('kept').string()).toBeNull()
  })

  test('enforces the configured limits', async () => {
    await using small = await startServer({ limits: { requestBytes: 1000, txnOps: 1 } })
    const ownClient = await small.client()
    await expect(ownClient.put('k').value('x'.repeat(2000))).rejects.toThrow('request is too large')
    const two = ownClient
      .if('a', 'Version', '==', 0)
      .then(ownClient.put('a').value('1'), ownClient.put('b').value('2'))
    await expect(two.commit()).rejects.toThrow('too many operations')
  })

  test('can be stopped twice, and rejects calls afterwards', async () => {
    const [port] = await freePorts(1)
    const stopped = await startServer({ port })
    await stopped.client()
    await Promise.all([stopped.stop(), stopped.stop()])
    await expect(fetch(`http://127.0.0.1:${port}/health`)).rejects.toThrow()
    await expect(stopped.reset()).rejects.toThrow(`the one on port ${port} was stopped`)
  })

  test('requires authentication if a root password is set', async () => {
    await using authServer = await startServer({ auth: { rootPassword: 'secret' } })
    const root = await authServer.client()
    await root.put('a').value('1')
    const anonymousResponse = await fetch(`${authServer.endpoint}/v3/kv/range`, {
      method: 'POST',
      body: '{"key":"YQ=="}',
    })
    expect(await anonymousResponse.json()).toEqual({
      code: 3,
      message: 'etcdserver: user name is empty',
    })
    await authServer.reset()
    expect(await root.get('a').string()).toBeNull()
  })

  test('generates a certificate if TLS is enabled', async () => {
    await using secure = await startServer({ tls: true })
    expect(secure.endpoint).toBe(`https://127.0.0.1:${secure.port}`)
    const ownClient = await secure.client()
    await ownClient.put('a').value('1')
    expect(await ownClient.get('a').string()).toBe('1')
  })

  test('gives clients that log in and write without the proxy of the environment', async () => {
    await using secure = await startServer({ auth: { rootPassword: 'secret' } })
    vi.stubEnv('https_proxy', 'http://127.0.0.1:9')
    onTestFinished(() => void vi.unstubAllEnvs())
    await (await secure.client()).put('a').value('1')
    expect(await (await secure.etcd()).get('a')).toBe('1')
    const guest = await secure.client({ auth: { username: 'root', password: 'wrong' } })
    await expect(guest.get('a').string()).rejects.toThrow('invalid user ID or password')
  })

  // Node 26 rejects an IP address as the server name, but older versions only warn, and only once.
  test.each([{}, { auth: { username: 'root', password: 'secret' } }])(
    'gives an etcd3 client that logs in over TLS with a valid server name (%#)',
    async (options) => {
      await using secure = await startServer({ tls: true, auth: { rootPassword: 'secret' } })
      const connect = vi.spyOn(tls, 'connect')
      onTestFinished(() => connect.mockRestore())
      const root = await secure.client(options)
      await root.put('a').value('1')
      expect(await root.get('a').string()).toBe('1')
      expect(connect).toHaveBeenCalled()
      for (const [settings] of connect.mock.calls)
        expect(settings).toMatchObject({ servername: 'localhost' })
    },
  )
})

describe('reset()', () => {
  test('restores an empty store at revision 1, without leases, alarms or faults', async () => {
    await client.put('a').value('1')
    const lease = client.lease(60)
    await lease.put('b').value('2')
    server.faults.fail('Put')
    await server.reset()
    const { header, count } = await client.kv.range({
      key: Buffer.from([0]),
      range_end: Buffer.from([0]),
    })
    expect([count, header.revision]).toEqual(['0', '1'])
    expect((await client.leaseClient.leaseLeases()).leases).toEqual([])
    expect((await client.put('a').value('new')).header.revision).toBe('2')
    await lease.revoke().catch(() => {})
  })

  test('ends watches, which receive no later changes', async () => {
    const watcher = await client.watch().key('a').create()
    const ended = once(watcher, 'end').catch((error: Error) => error)
    const puts: string[] = []
    watcher.on('put', (kv) => puts.push(kv.value.toString()))
    await server.reset()
    await ended
    await client.put('a').value('1')
    expect(puts).toEqual([])
  })

  test('takes effect after earlier requests', async () => {
    const puts = Array.from({ length: 50 }, (_, i) => client.put(`k${i}`).value('v'))
    const sent = Promise.all(puts.map((put) => put.exec()))
    await client.get('a')
    await sent
    await server.reset()
    expect(await client.getAll().count()).toBe(0)
  })

  test('can be called repeatedly on a large store', async () => {
    const big = Array.from({ length: 100 }, (_, i) => client.put(`k${i}`).value('v'.repeat(10_000)))
    await Promise.all(big)
    for (let i = 0; i < 20; i++) await server.reset()
    const { header, kvs } = await client.getAll().exec()
    expect({ revision: header.revision, kvs }).toEqual({ revision: '1', kvs: [] })
  })
})

describe('clock', () => {
  test('advance() expires leases immediately and deletes their keys', async () => {
    const { ID } = await client.leaseClient.leaseGrant({ TTL: 3000 })
    const other = await client.leaseClient.leaseGrant({ TTL: 6000 })
    await client.put('short').value('v').lease(ID)
    await client.put('long').value('v').lease(other.ID)
    await server.clock.advance('2900s')
    expect(await client.get('short').string()).toBe('v')
    await server.clock.advance('101s')
    expect(await client.getAll().keys()).toEqual(['long'])
    const { TTL } = await client.leaseClient.leaseTimeToLive({ ID: other.ID })
    expect(Number(TTL)).toBeLessThan(3000)
    expect(Number(TTL)).toBeGreaterThan(2000)
  })

  test('advance() by hours does not break open calls and watches', async () => {
    const watcher = await client.watch().key('a').create()
    await server.clock.advance('5h')
    const eventReceived = once(watcher, 'put')
    await client.put('a').value('1')
    await eventReceived
    await watcher.cancel()
  })

  test('advance() moves now() forward and rejects an invalid duration', async () => {
    const before = server.clock.now()
    await server.clock.advance(1000)
    expect(server.clock.now() - before).toBeGreaterThanOrEqual(1000)
    await expect(server.clock.advance('soon')).rejects.toThrow("'soon' is not a duration")
  })

  test('keeps working under fake timers', async () => {
    vi.useFakeTimers()
    try {
      await using fakeTimerServer = await startServer()
      const put = await fetch(`${fakeTimerServer.endpoint}/v3/kv/put`, {
        method: 'POST',
        body: '{"key":"YQ=="}',
      })
      expect(put.status).toBe(200)
      // The value exceeds the socket buffer, so the pending data must be flushed without the faked
      // timers.
      const channel = openPlainChannel(fakeTimerServer.port)
      const [key, value] = [Buffer.from('large'), Buffer.alloc(1_000_000, 'v')]
      const request = PutRequest.encode(PutRequest.fromPartial({ key, value })).finish()
      await channel.unary('/etcdserverpb.KV/Put', request)
      const range = RangeRequest.encode(RangeRequest.fromPartial({ key })).finish()
      const response = await channel.unary('/etcdserverpb.KV/Range', range)
      expect(RangeResponse.decode(response).kvs[0]?.value).toHaveLength(value.length)
      await channel.close()
      await fakeTimerServer.reset()
      await fakeTimerServer.clock.advance('1h')
    } finally {
      vi.useRealTimers()
    }
  })
})

describe('faults', () => {
  const put = () =>
    fetch(`${server.endpoint}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ=="}' })

  test('fail() fails the next calls of a method with the given code and count', async () => {
    server.faults.fail('KV/Put', { code: 'RESOURCE_EXHAUSTED', message: 'no room', times: 2 })
    const responses = [await put(), await put(), await put()]
    expect(responses.map(({ status }) => status)).toEqual([429, 429, 200])
    expect(await responses[0]?.json()).toEqual({ code: 8, message: 'no room' })
    expect((await client.get('a').exec()).kvs).toHaveLength(1)
    expect(() => server.faults.fail('Put', { code: 'nonsense' })).toThrow(
      "'nonsense' is not a gRPC status",
    )
  })

  test('latency() delays a method', async () => {
    server.faults.latency('Put', '80ms')
    const started = performance.now()
    await put()
    expect(performance.now() - started).toBeGreaterThanOrEqual(79)
    server.faults.latency('Put', 0)
    expect((await put()).status).toBe(200)
  })

  test('pause() holds calls and events until resume()', async () => {
    const watcher = await client.watch().key('a').create()
    const seen: string[] = []
    watcher.on('put', () => seen.push('event'))
    server.faults.pause()
    const paused = put().then((response) => seen.push(`answer ${response.status}`))
    // A paused server still serves /health. This round trip starts after the put and completes
    // before it.
    await fetch(`${server.endpoint}/health`)
    expect(seen).toEqual([])
    const eventReceived = once(watcher, 'put')
    server.faults.resume()
    await Promise.all([paused, eventReceived])
    expect(seen.sort()).toEqual(['answer 200', 'event'])
    await watcher.cancel()
  })

  test('dropConnections() disconnects a client, which then reconnects', async () => {
    const watcher = await client.watch().key('a').create()
    const lost = once(watcher, 'disconnected')
    server.faults.dropConnections()
    await lost
    await once(watcher, 'connected')
    expect((await put()).status).toBe(200)
    await watcher.cancel()
  })
})

describe('a program that forgets stop()', () => {
  test('is told which test it was', async () => {
    const forgotten = await startServer()
    const lines = unstoppedServerWarnings().filter((line) =>
      line.includes(`port ${forgotten.port} `),
    )
    expect(lines).toHaveLength(1)
    expect(lines[0]).toContain('is told which test it was')
    expect(lines[0]).toContain('library.costly.test.ts')
    await forgotten.stop()
    expect(unstoppedServerWarnings().some((line) => line.includes(`port ${forgotten.port} `))).toBe(
      false,
    )
  })

  test('still exits, and prints a warning at exit', async () => {
    const library = path.join(import.meta.dirname, '../../../dist/library.js')
    const program = `
      import { startServer } from ${JSON.stringify(library)}
      const server = await startServer()
      await (await fetch(server.endpoint + '/health')).text()
      console.log('port', server.port)`
    const args = ['--input-type=module', '-e', program]
    const run = promisify(execFile)(process.execPath, args, { timeout: 60_000 })
    const { stdout, stderr } = await run
    const [, port] = /^port (\d+)$/m.exec(stdout) ?? []
    expect(stderr).toContain(`the tsctl server on port ${port} was not stopped; started at`)
  })
})
