// These tests cover the `Etcd` client class, on the bundled server and on a real etcd.
import { inspect } from 'node:util'
import { describe, expect, test } from 'vitest'
import {
  type Change,
  ConnectionError,
  Etcd,
  EtcdError,
  TimeoutError,
} from '../../../src/sdk/client/client.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { freePorts } from '../../support/network/free-ports.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { onBothServers } from './on-both-servers.js'

ignoreStalls()

onBothServers((on) => {
  test.each([false, true])(
    'transact() keeps the lease of a key that it has not read (retry: %s)',
    async (retry) => {
      await using lease = await on.etcd.lease('10m')
      await on.etcd.put('kept', 'a', { lease })
      await on.etcd.transact((t) => t.put('kept', 'b'), { retry })
      expect(await on.etcd.entry('kept')).toMatchObject({ value: 'b', lease: lease.id })
    },
  )

  test('a streaming method of services() names its replacements', async () => {
    const { lease } = await on.etcd.services()
    await expect(async () => lease.leaseKeepAlive()).rejects.toThrow('use watch(), lease() or')
  })

  test('transact() writes a key that the user may not read', async () => {
    await using server = await on.start()
    await using admin = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
    const { auth } = await admin.services()
    for (const name of ['root', 'writer']) {
      await auth.userAdd({ name, password: name })
      await auth.roleAdd({ name })
      await auth.userGrantRole({ user: name, role: name })
    }
    // `permType` 1 is WRITE, and 2 is READWRITE.
    for (const [key, permType] of [['inbox', 1] as const, ['own', 2] as const])
      await auth.roleGrantPermission({ name: 'writer', perm: { key: Buffer.from(key), permType } })
    await auth.authEnable({})
    const connectAs = (user: string) =>
      new Etcd({ endpoints: server.endpoint, user, password: user, timeout: '60s' })
    await using writer = connectAs('writer')
    await using lease = await writer.lease('10m')
    await writer.put('own', 'a', { lease })
    await writer.transact((t) => {
      t.put('inbox', 'b')
      t.put('own', 'b')
    })
    await expect(writer.transact((t) => t.put('other', 'b'))).rejects.toMatchObject({
      code: 'permissionDenied',
    })
    await using reader = connectAs('root')
    expect(await reader.get('inbox')).toBe('b')
    expect(await reader.entry('own')).toMatchObject({ value: 'b', lease: lease.id })
  })

  test('a descending list after a key beyond its prefix stays within the prefix', async () => {
    for (const key of ['down/a', 'down/b', 'downhill']) await on.etcd.put(key, '')
    const keysAfter = async (after: string) => [
      ...(await on.etcd.getAll('down/', { descending: true, after })).keys(),
    ]
    expect(await keysAfter('z')).toEqual(['down/b', 'down/a'])
    expect(await keysAfter('down/b')).toEqual(['down/a'])
  })

  let at = 0
  /** Returns a client with a prefix that no other test uses. */
  const isolatedClient = (): Etcd => on.etcd.prefix(`${at++}/`)

  test('reads and writes keys and values as text, bytes and JSON', async () => {
    const etcd = isolatedClient()
    expect(await etcd.get('name')).toBeUndefined()
    expect(await etcd.put('name', 'shop')).toBe(true)
    expect(await etcd.get('name')).toBe('shop')
    await etcd.put(Buffer.of(0, 255), Buffer.of(1, 254))
    expect(await etcd.getBytes(Buffer.of(0, 255))).toEqual(Buffer.of(1, 254))
    await etcd.putJson('settings', { port: 80 })
    expect(await etcd.getJson<{ port: number }>('settings')).toEqual({ port: 80 })
    await expect(etcd.getJson('name')).rejects.toThrow(SyntaxError)
    expect(await etcd.entry('name')).toMatchObject({ key: 'name', value: 'shop', version: 1 })
    expect([await etcd.delete('name'), await etcd.delete('name')]).toEqual([true, false])
    expect(await etcd.getAll()).toEqual(
      new Map([
        ['\0\ufffd', '\x01\ufffd'],
        ['settings', '{"port":80}'],
      ]),
    )
    expect(await etcd.deletePrefix({ from: '' })).toBe(2)
  })

  test('an entry behaves as a plain object when printed, copied or compared', async () => {
    const etcd = isolatedClient()
    await etcd.put('a', '1')
    const entry = await etcd.entry('a')
    const revision = entry?.modRevision
    const seen = {
      key: 'a',
      value: '1',
      createRevision: revision,
      modRevision: revision,
      version: 1,
    }
    expect({ ...entry }).toEqual(seen)
    expect(JSON.parse(JSON.stringify(entry))).toEqual(seen)
    expect(inspect(entry)).toMatch(/^Entry \{\n? *key: 'a',\s+value: '1',/)
  })

  test('concurrent update() calls lose no update', async () => {
    const etcd = isolatedClient()
    const next = (value = '0'): string => String(Number(value) + 1)
    await Promise.all(Array.from({ length: 10 }, () => etcd.update('counter', next)))
    expect(await etcd.get('counter')).toBe('10')
    expect(await etcd.update('counter', () => undefined)).toBe('10')
    expect((await etcd.entry('counter'))?.version).toBe(10)
  })

  test('a conditional put writes only if its condition holds', async () => {
    const etcd = isolatedClient()
    expect(await etcd.put('a', '1', { ifAbsent: true, ttl: '30s' })).toBe(true)
    expect(await etcd.put('a', '2', { ifAbsent: true, ttl: '30s' })).toBe(false)
    expect(await etcd.put('a', '2', { ifValue: '0' })).toBe(false)
    const { modRevision = 0, lease } = (await etcd.entry('a')) ?? {}
    expect(lease).toMatch(/^[0-9a-f]+$/)
    expect(await etcd.put('a', '3', { ifRevision: modRevision })).toBe(true)
    expect(await etcd.put('a', '4', { ifRevision: modRevision })).toBe(false)
    expect(await etcd.get('a')).toBe('3')
    expect(await etcd.get('a', { revision: modRevision })).toBe('1')
  })

  test('list() reads only its prefix, at a single revision', async () => {
    const etcd = isolatedClient()
    const keys = Array.from({ length: 1500 }, (_, i) => `k/${String(i).padStart(4, '0')}`)
    for (let from = 0; from < keys.length; from += 100) {
      const part = keys.slice(from, from + 100)
      const txn = etcd.txn().then((t) => {
        for (const key of part) t.put(key, key)
      })
      expect((await txn.commit()).succeeded).toBe(true)
    }
    await etcd.put('other', '1')
    const listed: string[] = []
    for await (const { key, value } of etcd.list('k/')) {
      if (listed.length === 0) await etcd.deletePrefix('k/')
      expect(value).toBe(key)
      listed.push(key)
    }
    expect(listed).toEqual(keys)
    expect(await etcd.count()).toBe(1)
  })

  test('a watch can start with the existing keys and misses no later change', async () => {
    const etcd = isolatedClient()
    await etcd.put('a', '1')
    const seen: string[] = []
    for await (const change of etcd.watch('', { initial: true, previous: true })) {
      seen.push(formatChange(change))
      if (seen.length === 1) {
        await etcd.put('a', '2')
        await etcd.put('b', '1')
        await etcd.delete('a')
      }
      if (seen.length === 4) break
    }
    expect(seen).toEqual(['initial a=1', 'put a=2 (1)', 'put b=1', 'delete a= (2)'])
  })

  test('a watch buffers changes after ready(), before iteration starts', async () => {
    const etcd = isolatedClient()
    const changes = etcd.watch()
    await changes.ready()
    await etcd.put('a', '1')
    await etcd.put('b', '1')
    const seen: string[] = []
    for await (const change of changes) {
      seen.push(formatChange(change))
      if (seen.length === 2) break
    }
    expect(seen).toEqual(['put a=1', 'put b=1'])
    const pending = etcd.watch()
    const next = pending.next()
    await pending.ready()
    await pending.return()
    expect(await next).toEqual({ done: true, value: undefined })
  })

  test('an aborted watch yields no more changes, even buffered ones', async () => {
    const etcd = isolatedClient()
    const controller = new AbortController()
    const changes = etcd.watch('', { signal: controller.signal })
    await changes.ready()
    const both = etcd.txn().then((t) => t.put('a', '1').put('b', '1'))
    await both.commit()
    const seen: string[] = []
    for await (const { key } of changes) {
      seen.push(key)
      controller.abort()
    }
    expect(seen).toEqual(['a'])
  })

  test('a watch from a compacted revision fails with the code "compacted"', async () => {
    const etcd = isolatedClient()
    await etcd.put('a', '1')
    await etcd.put('a', '2')
    const { modRevision = 0 } = (await etcd.entry('a')) ?? {}
    const { kv } = await etcd.services()
    await kv.compact({ revision: String(modRevision) })
    const watch = etcd.watch('', { fromRevision: modRevision - 1 })[Symbol.asyncIterator]()
    const error = await watch.next().then(undefined, (reason: unknown) => reason)
    expect(error).toBeInstanceOf(EtcdError)
    expect(error).toMatchObject({ code: 'compacted' })
  })

  test('a transaction runs either its then branch or its else branch', async () => {
    const etcd = isolatedClient()
    const transfer = () =>
      etcd
        .txn()
        .if('a', 'version', '=', 0)
        .then((t) => t.put('a', '1'))
        .else((t) => t.get('a').delete('a'))
        .commit()
    expect(await transfer()).toMatchObject({ succeeded: true })
    const second = await transfer()
    expect(second.succeeded).toBe(false)
    expect(second.results[0]?.entries[0]).toMatchObject({ key: 'a', value: '1' })
    expect(second.results[1]?.deleted).toBe(1)
    await expect(async () => await etcd.txn()).rejects.toThrow('call commit()')
  })

  test('revoking a lease deletes its keys', async () => {
    const etcd = isolatedClient()
    {
      await using lease = await etcd.lease('30s')
      await etcd.put('worker', 'alive', { lease })
      expect((await etcd.entry('worker'))?.lease).toBe(lease.id)
      expect(lease.lost.aborted).toBe(false)
    }
    expect(await etcd.get('worker')).toBeUndefined()
  })

  test('a lock has only one holder at a time', async () => {
    const etcd = isolatedClient()
    let holders = 0
    const worked: number[] = []
    const work = async (workerId: number): Promise<void> => {
      await using lock = await etcd.lock('nightly')
      expect(++holders).toBe(1)
      expect(await etcd.count('nightly/')).toBeGreaterThan(0)
      expect(lock.lost.aborted).toBe(false)
      worked.push(workerId)
      holders--
    }
    await Promise.all([1, 2, 3, 4].map(work))
    expect(worked.sort()).toEqual([1, 2, 3, 4])
    await using _held = await etcd.lock('nightly')
    await expect(etcd.lock('nightly', { timeout: '100ms' })).rejects.toThrow(TimeoutError)
    // The lease of a wait that has timed out is revoked in the background.
    const count = await eventually('the waiter to leave the queue', async () => {
      const keys = await etcd.count('nightly/')
      return keys < 2 ? keys : undefined
    })
    expect(count).toBe(1)
  })

  test('leadership passes to the next candidate, and observe() reports each leader', async () => {
    const etcd = isolatedClient()
    const first = await etcd.elect('scheduler', 'host-1')
    const second = etcd.elect('scheduler', 'host-2')
    const seen: string[] = []
    for await (const leader of etcd.observe('scheduler')) {
      seen.push(leader)
      if (leader === 'host-1') await first.proclaim('host-1, busy')
      else if (leader === 'host-1, busy') await first.release()
      else break
    }
    expect(seen).toEqual(['host-1', 'host-1, busy', 'host-2'])
    await (await second).release()
  })
})

const formatChange = ({ type, isInitial, key, value, previous }: Change): string =>
  `${isInitial ? 'initial' : type} ${key}=${value}${previous === undefined ? '' : ` (${previous.value})`}`

test('a call to a closed port times out and reports the cause', async () => {
  const [port] = await freePorts(1)
  await using etcd = new Etcd(`http://127.0.0.1:${port}`, '')
  const error = await etcd.get('a', { timeout: '200ms' }).then(undefined, (reason) => reason)
  expect(error).toBeInstanceOf(TimeoutError)
  expect(error.message).toMatch(
    new RegExp(
      `^get "a": no response from http://127.0.0.1:${port} within 0.2 s: .*connection refused`,
    ),
  )
})

test('an abort signal ends any call immediately, even if the server does not respond', async () => {
  const timeout = '60s'
  await using server = await startServer()
  const etcd = await server.etcd()
  await etcd.get('a')
  server.faults.pause()
  const calls: Record<string, (signal: AbortSignal) => Promise<unknown>> = {
    get: (signal) => etcd.get('a', { signal, timeout }),
    put: (signal) => etcd.put('a', '1', { signal, timeout }),
    list: (signal) => etcd.list('a', { signal, timeout }).next(),
    getAll: (signal) => etcd.getAll('a', { signal, timeout }),
    cache: (signal) => etcd.cache('a', { signal, timeout }),
    transact: (signal) => etcd.transact((t) => t.get('a'), { signal, timeout }),
    lock: (signal) => etcd.lock('a', { signal }),
    register: (signal) => etcd.register('a', '1', { signal, timeout }),
  }
  const reason = new Error('enough')
  const controller = new AbortController()
  const results = Object.values(calls).map((call) => call(controller.signal))
  setImmediate(() => controller.abort(reason))
  for (const result of await Promise.allSettled(results)) expect(result).toMatchObject({ reason })
})

test('an aborted call rejects with the signal’s reason, and a closed client rejects calls', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const etcd = new Etcd(server.endpoint)
  const reason = new Error('changed my mind')
  await expect(etcd.get('a', { signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
  await etcd.close()
  await expect(etcd.get('a')).rejects.toThrow('this client is closed')
})

test('the test server creates clients with its TLS and auth settings', async () => {
  await using server = await startServer({ tls: true, auth: { rootPassword: 'secret' } })
  const etcd = await server.etcd()
  await etcd.put('a', '1')
  expect(await etcd.get('a')).toBe('1')
})

test('rejects invalid arguments immediately and suggests the correct form', async () => {
  expect(() => new Etcd('localhost')).toThrow('endpoint "localhost" has no port; write it as http')
  expect(() => new Etcd('redis://localhost:2379')).toThrow('unknown scheme redis')
  expect(() => new Etcd([])).toThrow('at least one endpoint')
  await using etcd = new Etcd()
  const number: unknown = 5
  await expect(etcd.put('a', number as string)).rejects.toThrow('strings or bytes, not number')
  await expect(etcd.putJson('a', undefined)).rejects.toThrow('strings or bytes, not undefined')
  await expect(etcd.put('a', '1', { ttl: 30 })).rejects.toThrow("write '30s' for seconds")
})

describe('errors belong to three classes and have a code and a hint', () => {
  const errorOf = (call: Promise<unknown>): Promise<unknown> =>
    call.then(
      () => 'no error',
      (error: unknown) => error,
    )

  test('a request that etcd rejects throws an EtcdError', async () => {
    await using server = await startServer({ auth: { rootPassword: 'secret' } })
    const etcd = await server.etcd()
    const wrongPasswordClient = await server.etcd({ user: 'root', password: 'wrong' })
    const cases: [() => Promise<unknown>, string, string][] = [
      [
        () => wrongPasswordClient.get('a'),
        'authFailed',
        'get "a": etcdserver: authentication failed',
      ],
      [() => etcd.put('', '1'), 'emptyKey', 'put "": etcdserver: key is not provided'],
      [() => etcd.put('a', '1', { lease: '12' }), 'leaseNotFound', 'create a new one'],
      [() => etcd.put('a', 'x'.repeat(1.8e6)), 'requestTooLarge', '--max-request-bytes'],
      [() => etcd.put('a', 'x'.repeat(3e6)), 'requestTooLarge', '--max-request-bytes'],
      [() => etcd.getAll('a', { revision: 99 }), 'futureRevision', 'list "a": etcdserver: mvcc'],
    ]
    for (const [call, code, message] of cases) {
      const error = await errorOf(call())
      expect(error).toBeInstanceOf(EtcdError)
      expect(error).toMatchObject({ code, message: expect.stringContaining(message) })
    }
    server.faults.fail('KV/Put', { code: 'INTERNAL' })
    expect(await errorOf(etcd.put('a', '1'))).toMatchObject({ name: 'EtcdError', code: 'unknown' })
  })

  test('a request without a response throws a TimeoutError or ConnectionError', async () => {
    await using server = await startServer()
    const etcd = await server.etcd()
    await etcd.get('a')
    server.faults.pause()
    const timeoutError = await errorOf(etcd.put('a', '1', { timeout: 100 }))
    expect(timeoutError).toBeInstanceOf(TimeoutError)
    expect(timeoutError).toMatchObject({
      code: 'timeout',
      message: expect.stringMatching(
        'the server does not respond; the request may or may not have',
      ),
    })
    const cut = errorOf(etcd.put('a', '1'))
    await etcd.get('b', { timeout: 100 }).catch(() => {})
    server.faults.dropConnections()
    expect(await cut).toBeInstanceOf(ConnectionError)
    expect(await cut).toMatchObject({ code: 'connectionLost' })
    await etcd.close()
    expect(await errorOf(etcd.get('a'))).toMatchObject({ name: 'ConnectionError', code: 'closed' })
    const file = new Etcd({ endpoints: 'https://127.0.0.1:1', tls: { ca: '/no/such.pem' } })
    expect(await errorOf(file.get('a'))).toMatchObject({ code: 'notConnected' })
  })

  test('the stack trace includes the caller, and the message names the operation once', async () => {
    await using server = await startServer({ auth: { rootPassword: 'secret' } })
    const etcd = await server.etcd()
    const wrongPasswordClient = await server.etcd({ user: 'root', password: 'wrong' })
    const missingCaClient = new Etcd({
      endpoints: 'https://127.0.0.1:1',
      tls: { ca: '/no/such.pem' },
    })
    await etcd.put('a', '{x')
    const cases: [() => Promise<unknown>, RegExp][] = [
      [async () => await etcd.put('', '1'), /^put "": etcdserver/],
      [
        async () => await wrongPasswordClient.lock('a'),
        /^lock "a": etcdserver: [^;]*; check[^;]*$/,
      ],
      [
        async () => await etcd.transact(() => wrongPasswordClient.get('a')),
        /^get "a": [^;]*; check[^;]*$/,
      ],
      [async () => await wrongPasswordClient.watch('a').next(), /^watch "a": [^;]*; check[^;]*$/],
      [async () => await missingCaClient.get('a'), /^get "a": open \/no\/such\.pem/],
      [async () => await etcd.getJson('a'), /^the value of "a" is not valid JSON: /],
    ]
    for (const [call, message] of cases) {
      const error = (await errorOf(call())) as Error
      expect(error.message).toMatch(message)
      expect(error.stack).toMatch(/etcd\.costly\.test\.ts/)
    }
  })
})

test('watches, locks and elections also time out on a closed port', async () => {
  const [port] = await freePorts(1)
  await using etcd = new Etcd({ endpoints: `http://127.0.0.1:${port}`, timeout: 200 })
  const calls = [
    () => etcd.watch('a').next(),
    () => etcd.watch('a', { initial: true }).next(),
    () => etcd.lock('a'),
    () => etcd.elect('a'),
    () => etcd.observe('a').next(),
  ]
  for (const call of calls) await expect(call()).rejects.toThrow('within 0.2 s: 127.0.0.1')
})
