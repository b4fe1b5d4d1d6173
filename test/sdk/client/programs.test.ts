// What programs build on: transactions that are repeated, keys that are kept there, pages of keys,
// and a report of every call; on the bundled server and on a real etcd.
import { copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { type CallReport, Etcd, type Transacting } from '../../../src/sdk/client/client.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { connected } from '../../connection/connecting.js'
import { startCuttingProxy } from '../../support/cutting-proxy.js'
import { tlsFixture } from '../../support/tls-fixture.js'
import { onBothServers } from './on-both-servers.js'

onBothServers((on) => {
  test('fifty writers move money at once, and none is lost or made', async () => {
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
    const writers = Array.from({ length: 50 }, (_, at) => at)
    expect(await Promise.all(writers.map(move))).toEqual(writers)
    const all = await bank.getAll()
    expect(all.get('moves')).toBe('50')
    expect(names.reduce((sum, name) => sum + Number(all.get(name)), 0)).toBe(400)
  })

  test('a transaction sees one moment, and what it throws changes nothing', async () => {
    await on.etcd.put('one/a', '1')
    let attempts = 0
    const sum = await on.etcd.transact(async (t) => {
      const a = await t.get('one/a')
      // Somebody else writes both, between the two reads.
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

  test('a transaction that is repeated gives a key its lease, whoever wrote the value', async () => {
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

  test('what a lease held can be given back when the lease is gone, as after a repeated call', async () => {
    await using connection = await connected(on.server.endpoint)
    const lease = await on.etcd.lease('60s')
    const registration = await on.etcd.register('gone', 'v', { ttl: '60s' })
    for (const id of [lease.id, (await on.etcd.entry('gone'))?.lease]) {
      await connection.lease.leaseRevoke({ ID: String(BigInt(`0x${id}`)) })
    }
    await Promise.all([lease.revoke(), registration.release()])
    expect(await on.etcd.get('gone')).toBeUndefined()
  })

  test('a registered key is written again after an outage, and when it was deleted', async () => {
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: on.server.port },
    })
    await using far = new Etcd(`127.0.0.1:${proxy.port}`)
    const told: boolean[] = []
    /** What is told comes when it has seen the same. */
    const untilTold = async (...all: boolean[]) => {
      while (told.length < all.length) await new Promise(setImmediate)
      expect(told.splice(0)).toEqual(all)
    }
    const settings = { ttl: '1s', onChange: (isThere: boolean) => told.push(isThere) }
    const me = await far.register('workers/1', 'here', settings)
    expect([me.isThere, await on.etcd.get('workers/1')]).toEqual([true, 'here'])
    const changes = on.etcd.watchKey('workers/1')
    await changes.ready()
    const next = async () => (await changes.next()).value
    await me.set('busy')
    expect(await next()).toMatchObject({ value: 'busy' })

    await on.etcd.delete('workers/1')
    expect([await next(), await next()]).toMatchObject([{ type: 'delete' }, { value: 'busy' }])
    await untilTold(false, true)

    proxy.refuse()
    expect(await next()).toMatchObject({ type: 'delete' })
    expect(me.isThere).toBe(false)
    proxy.resume()
    expect(await next()).toMatchObject({ value: 'busy' })
    await untilTold(false, true)

    // Whoever comes later has it, until he is gone.
    const other = await on.etcd.register('workers/1', 'other')
    expect(await next()).toMatchObject({ value: 'other' })
    await untilTold(false)
    await other.release()
    expect([await next(), await next()]).toMatchObject([{ type: 'delete' }, { value: 'busy' }])
    await untilTold(true)
    await me.release()
    expect(await next()).toMatchObject({ type: 'delete' })
    await changes.return()
  })

  test('keys come in pages, in any order, from a range, and without values', async () => {
    const list = on.etcd.prefix('list/')
    for (const name of ['a', 'b', 'c', 'd']) await list.put(name, name)
    await list.put('a', 'z')
    const read = async (...of: Parameters<Etcd['list']>) => {
      const found: string[] = []
      for await (const { key, value } of list.list(...of)) found.push(key + value)
      return found
    }
    expect(await read('', { limit: 2 })).toEqual(['az', 'bb'])
    expect(await read('', { limit: 2, after: 'b' })).toEqual(['cc', 'dd'])
    expect(await read('', { after: 'c' })).toEqual(['dd'])
    expect(await read('', { descending: true, after: 'c' })).toEqual(['bb', 'az'])
    expect(await read('', { sortBy: 'modRevision', descending: true, limit: 1 })).toEqual(['az'])
    expect(await read({ from: 'b', to: 'd' }, { keysOnly: true })).toEqual(['b', 'c'])
    expect(await read({ from: 'c' }, { serializable: true })).toEqual(['cc', 'dd'])
    expect(await list.count({ from: 'b' })).toBe(3)
    const answers: unknown[] = []
    const onAnswer = ({ previous }: { previous: readonly { value: string }[] }) =>
      answers.push(previous.map(({ value }) => value))
    await list.put('a', '1', { previous: true, onAnswer })
    await list.put('a', '2', { previous: true, onAnswer, ifValue: '1' })
    await list.deletePrefix('', { previous: true, onAnswer })
    expect(answers).toEqual([['z'], ['1'], ['2', 'b', 'c', 'd']])
  })

  test('every attempt of every call is reported', async () => {
    const calls: CallReport[] = []
    const watched = new Etcd({ endpoints: on.server.endpoint, onCall: (call) => calls.push(call) })
    await watched.prefix('app/').put('a', '1')
    await watched.get('a')
    await watched.deletePrefix('app/')
    await expect(watched.get('a', { revision: 1_000_000 })).rejects.toThrow()
    await watched.close()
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
    // As a program logs it.
    expect(inspect(calls[2])).toMatch(/^\{\n {2}method: 'KV\/DeleteRange',\n {2}key: 'app\/'/)
    expect(JSON.stringify(calls[0])).toMatch(/^\{"method":"KV\/Put","key":"app\/a","member"/)
  })
})

test('what cannot be meant is told: no endpoints, a client of another build, two leases', async () => {
  const warned = new Promise<Error>((resolve) => process.once('warning', resolve))
  await using etcd = new Etcd(undefined)
  expect((await warned).message).toContain('undefined')
  const foreign = { services() {} } as unknown as Etcd
  expect(() => new Etcd(foreign, 'a/')).toThrow(/other build/)
  await expect(etcd.put('a', '1', { ttl: '30s', lease: 'ff' })).rejects.toThrow(/not both/)
  await expect(etcd.put('a', '1', { ifAbsent: true, retry: true })).rejects.toThrow(/use update/)
})

test('certificate files that were renewed are used by the next connection', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'renewed-'))
  const ca = path.join(dir, 'ca.crt')
  await copyFile(tlsFixture('ca.crt'), ca)
  await using server = await startServer({ tls: true })
  await using etcd = new Etcd({ endpoints: server.endpoint, tls: { ca } })
  await expect(etcd.get('a', { timeout: '2s' })).rejects.toThrow(/certificate/)
  await writeFile(ca, server.ca ?? '')
  expect(await etcd.get('a')).toBeUndefined()
  await rm(dir, { recursive: true })
})
