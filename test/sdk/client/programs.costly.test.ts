// These tests cover the higher-level client features: retried transactions, registered keys,
// paginated listing, and the report of every call.
import { copyFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { type CallReport, Etcd, type Transacting } from '../../../src/sdk/client/client.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { connected } from '../../support/clients/connecting.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { eventually } from '../../support/servers/cluster.js'
import { onBundledServerFirst } from './on-both-servers.js'

onBundledServerFirst((on) => {
  test('concurrent transfers preserve the total balance', async () => {
    const bank = on.etcd.prefix('bank/')
    const names = ['ann', 'bob', 'cem', 'dora']
    for (const name of names) await bank.put(name, '100')
    const move = (at: number) =>
      bank.transact(async (t) => {
        const [from = '', to = ''] = [names[at % 4], names[(at + 1 + (at % 3)) % 4]]
        const [before, other] = await Promise.all([t.get(from), t.get(to)])
        t.put(from, String(Number(before) - 1))
        t.put(to, String(Number(other) + 1))
        expect(await t.get(from)).toBe(String(Number(before) - 1))
        t.put('moves', String(Number((await t.get('moves')) ?? 0) + 1))
        return at
      })
    const count = repetitions({ always: 12, all: 50 })
    const writers = Array.from({ length: count }, (_, at) => at)
    expect(await Promise.all(writers.map(move))).toEqual(writers)
    const all = await bank.getAll()
    expect(all.get('moves')).toBe(String(count))
    expect(names.reduce((sum, name) => sum + Number(all.get(name)), 0)).toBe(400)
  })

  test('transact() reads a consistent snapshot and changes nothing if its callback throws', async () => {
    await on.etcd.put('one/a', '1')
    let attempts = 0
    const sum = await on.etcd.transact(async (t) => {
      const a = await t.get('one/a')
      // Another client writes both keys between the two reads.
      if (attempts++ === 0) {
        await on.etcd
          .txn()
          .then((other) => other.put('one/a', '2').put('one/b', '2'))
          .commit()
      }
      const b = await t.get('one/b')
      t.delete('one/b')
      return [a, b]
    })
    expect([sum, attempts]).toEqual([['2', '2'], 2])
    const failing = on.etcd.transact((t) => {
      t.put('one/a', 'x')
      throw new Error('no')
    })
    await expect(failing).rejects.toThrow('no')
    expect(await on.etcd.getAll('one/')).toEqual(new Map([['one/a', '2']]))
  })

  test('a retried transaction attaches its lease even if another client wrote the same value', async () => {
    await using lease = await on.etcd.lease('60s')
    let attempts = 0
    const work = async (t: Transacting) => {
      await t.get('leased')
      if (attempts++ === 0) await on.etcd.put('leased', 'v')
      t.put('leased', 'v', { lease })
    }
    await on.etcd.transact(work, { retry: true })
    expect((await on.etcd.entry('leased'))?.lease).toBe(lease.id)
  })

  test('revoke() and release() succeed if the lease is already gone, as after a retry', async () => {
    await using connection = await connected(on.server.endpoint)
    const lease = await on.etcd.lease('60s')
    const registration = await on.etcd.register('gone', 'v', { ttl: '60s' })
    for (const id of [lease.id, (await on.etcd.entry('gone'))?.lease]) {
      await connection.lease.leaseRevoke({ ID: String(BigInt(`0x${id}`)) })
    }
    await Promise.all([lease.revoke(), registration.release()])
    expect(await on.etcd.get('gone')).toBeUndefined()
  })

  test('a registered key is written again after an outage that outlasts its lease', async () => {
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: on.server.port },
    })
    await using proxiedClient = new Etcd({ endpoints: `127.0.0.1:${proxy.port}`, timeout: '60s' })
    const notifications: boolean[] = []
    const settings = { ttl: '3s', onChange: (isThere: boolean) => notifications.push(isThere) }
    await using registration = await proxiedClient.register('workers/2', 'here', settings)
    // A busy machine may lose so short a lease at any other time too, so nothing is counted.
    proxy.refuse()
    await eventually('the expiry', async () => !(await on.etcd.get('workers/2')) || undefined)
    expect(registration.isThere).toBe(false)
    await eventually('a notification', async () => notifications.at(-1) === false || undefined)
    proxy.resume()
    await eventually('a notification', async () => notifications.at(-1) || undefined)
    expect(await eventually('the key', () => on.etcd.get('workers/2'))).toBe('here')
  })

  test('a registered key is written again after a deletion', async () => {
    const notifications: boolean[] = []
    /**
     * Waits for the `onChange` notifications, which arrive once the registration has observed the
     * change itself.
     */
    const expectNotifications = async (...all: boolean[]) => {
      while (notifications.length < all.length) await new Promise(setImmediate)
      expect(notifications.splice(0)).toEqual(all)
    }
    const settings = { ttl: '10m', onChange: (isThere: boolean) => notifications.push(isThere) }
    const ownRegistration = await on.etcd.register('workers/1', 'here', settings)
    expect([ownRegistration.isThere, await on.etcd.get('workers/1')]).toEqual([true, 'here'])
    const changes = on.etcd.watchKey('workers/1')
    await changes.ready()
    const next = async () => (await changes.next()).value
    await ownRegistration.set('busy')
    expect(await next()).toMatchObject({ value: 'busy' })

    await on.etcd.delete('workers/1')
    expect([await next(), await next()]).toMatchObject([{ type: 'delete' }, { value: 'busy' }])
    await expectNotifications(false, true)

    // A later registration owns the key until it is released.
    const other = await on.etcd.register('workers/1', 'other')
    expect(await next()).toMatchObject({ value: 'other' })
    await expectNotifications(false)
    await other.release()
    expect([await next(), await next()]).toMatchObject([{ type: 'delete' }, { value: 'busy' }])
    await expectNotifications(true)
    await ownRegistration.release()
    expect(await next()).toMatchObject({ type: 'delete' })
    await changes.return()
  })

  test('list() supports paging, sorting, key ranges and keys-only reads', async () => {
    const list = on.etcd.prefix('list/')
    for (const name of ['a', 'b', 'c', 'd']) await list.put(name, name)
    await list.put('a', 'z')
    const read = async (...of: Parameters<Etcd['list']>) => {
      const entries: string[] = []
      for await (const { key, value } of list.list(...of)) entries.push(key + value)
      return entries
    }
    expect(await read('', { limit: 2 })).toEqual(['az', 'bb'])
    expect(await read('', { limit: 2, after: 'b' })).toEqual(['cc', 'dd'])
    expect(await read('', { after: 'c' })).toEqual(['dd'])
    expect(await read('', { descending: true, after: 'c' })).toEqual(['bb', 'az'])
    expect(await read('', { sortBy: 'modRevision', descending: true, limit: 1 })).toEqual(['az'])
    expect(await read({ from: 'b', to: 'd' }, { keysOnly: true })).toEqual(['b', 'c'])
    expect(await read({ from: 'c' }, { serializable: true })).toEqual(['cc', 'dd'])
    expect(await list.count({ from: 'b' })).toBe(3)
    const previousValues: unknown[] = []
    const onResponse = ({ previous }: { previous: readonly { value: string }[] }) =>
      previousValues.push(previous.map(({ value }) => value))
    await list.put('a', '1', { previous: true, onResponse })
    await list.put('a', '2', { previous: true, onResponse, ifValue: '1' })
    await list.deletePrefix('', { previous: true, onResponse })
    expect(previousValues).toEqual([['z'], ['1'], ['2', 'b', 'c', 'd']])
  })

  test('onCall reports every attempt of every call', async () => {
    const calls: CallReport[] = []
    const reportingClient = new Etcd({
      endpoints: on.server.endpoint,
      onCall: (call) => calls.push(call),
    })
    await reportingClient.prefix('app/').put('a', '1')
    await reportingClient.get('a')
    await reportingClient.deletePrefix('app/')
    await expect(reportingClient.get('a', { revision: 1_000_000 })).rejects.toThrow()
    await reportingClient.close()
    const member = on.server.endpoint
    expect(
      calls.map(({ method, key, rangeEnd, error }) => [method, key, rangeEnd, error !== undefined]),
    ).toEqual([
      ['KV/Put', 'app/a', undefined, false],
      ['KV/Range', 'a', undefined, false],
      ['KV/DeleteRange', 'app/', 'app0', false],
      ['KV/Range', 'a', undefined, true],
    ])
    for (const call of calls) expect(call).toMatchObject({ member, attempt: 1 })
    expect(calls[1]?.receivedBytes).toBeGreaterThan(0)
    // The report is readable when a program logs it.
    expect(inspect(calls[2])).toMatch(/^\{\n {2}method: 'KV\/DeleteRange',\n {2}key: 'app\/'/)
    expect(JSON.stringify(calls[0])).toMatch(/^\{"method":"KV\/Put","key":"app\/a","member"/)
  })
})

test('reports misuse: a client of another build, conflicting options', async () => {
  await using etcd = new Etcd('http://etcd.invalid:1')
  const foreign = { services() {} } as unknown as Etcd
  expect(() => new Etcd(foreign, 'a/')).toThrow(/another copy of tsctl/)
  await expect(etcd.put('a', '1', { ttl: '30s', lease: 'ff' })).rejects.toThrow(/not both/)
  await expect(etcd.put('a', '1', { ifAbsent: true, retry: true })).rejects.toThrow(/use update/)
})

test('the next connection uses renewed certificate files', async () => {
  const dir = testDir()
  const ca = path.join(dir, 'ca.crt')
  await copyFile(tlsFixture('ca.crt'), ca)
  await using server = await startServer({ tls: true })
  await using etcd = new Etcd({ endpoints: server.endpoint, tls: { ca } })
  await expect(etcd.get('a', { timeout: '2s' })).rejects.toThrow(/certificate/)
  await writeFile(ca, server.ca ?? '')
  expect(await etcd.get('a')).toBeUndefined()
})
