// These tests cover locks and elections under production conditions, on the bundled server and on a
// real etcd: fencing, timeouts that report their cause, deleted keys, and closing the client.
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { Etcd, type Lock, TimeoutError } from '../../../src/sdk/client/client.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { onBothServers, untilQueued } from './on-both-servers.js'

ignoreStalls()

onBothServers((on) => {
  test('the key of a lock works as a guard in transactions of prefixed and unprefixed clients', async () => {
    const app = on.etcd.prefix('app/')
    for (const client of [on.etcd, app]) {
      await using lock = await client.lock('nightly')
      for (const checking of [on.etcd, app]) {
        const { succeeded } = await checking
          .txn()
          .if(lock.key, 'createRevision', '=', lock.revision)
          .then((t) => t.put('report', 'x'))
          .commit()
        expect(succeeded).toBe(true)
      }
    }
  })

  test('each holder gets a higher revision, and tryLock() returns undefined for a held lock', async () => {
    const first = await on.etcd.lock('fenced')
    expect(await on.etcd.tryLock('fenced')).toBeUndefined()
    await first.release()
    await using second = await on.etcd.tryLock('fenced')
    expect(second?.revision).toBeGreaterThan(first.revision)
  })

  test('a lock timeout reports whether the lock is held or etcd is unreachable', async () => {
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: on.server.port },
    })
    await using proxiedClient = new Etcd({ endpoints: `127.0.0.1:${proxy.port}`, timeout: '60s' })
    await using _held = await on.etcd.lock('busy')
    const errorOf = (wait: Promise<unknown>) => wait.catch((error) => error)
    expect(await errorOf(proxiedClient.lock('busy', { timeout: '1s' }))).toMatchObject({
      constructor: TimeoutError,
      isHeld: true,
    })
    const waiting = errorOf(proxiedClient.lock('busy', { timeout: '3s' }))
    await untilQueued(on.etcd, 'busy', 2)
    await proxy[Symbol.asyncDispose]()
    expect(await waiting).toMatchObject({ constructor: TimeoutError, isHeld: false })
  })

  test('a candidate whose key was deleted queues again instead of leading without a key', async () => {
    const first = await on.etcd.elect('boss', 'first')
    const second = on.etcd.elect('boss', 'second', { ttl: '60s' })
    await untilQueued(on.etcd, 'boss', 2)
    for await (const { key } of on.etcd.list('boss/'))
      if (key !== first.key) await on.etcd.delete(key)
    await first.release()
    await using leader = await second
    expect(await on.etcd.get(leader.key)).toBe('second')
  })

  test('a lock is lost when its key is deleted, but not when it is released', async () => {
    const deleted = await on.etcd.lock('deleted')
    await Promise.all([once(deleted.lost, 'abort'), on.etcd.delete(deleted.key)])
    expect(deleted.lost.reason).toMatchObject({ code: 'keyNotFound' })
    const released = await on.etcd.lock('deleted')
    await released.release()
    await using _next = await on.etcd.lock('deleted')
    expect(released.lost.aborted).toBe(false)
  })

  test('a lease that ends before its TTL does not blame late renewals', async () => {
    const closing = new Etcd({ endpoints: on.server.endpoint, timeout: '60s' })
    const { lost } = await closing.lock('ended early', { ttl: '10m' })
    await closing.close()
    expect(lost.reason.message).toMatch(/is lost: it was revoked, .* or the client was closed$/)
  })

  test('a lock waits with a timeout that is longer than a timer allows', async () => {
    const first = await on.etcd.lock('month')
    const second = on.etcd.lock('month', { timeout: '720h' })
    await untilQueued(on.etcd, 'month', 2)
    await first.release()
    await using lock = await second
    expect(lock.revision).toBeGreaterThan(first.revision)
  })

  test('closing a client reports no failed stream to onCall', async () => {
    const streamErrors: unknown[] = []
    const closing = new Etcd({
      endpoints: on.server.endpoint,
      timeout: '60s',
      onCall: ({ method, error }) => /Watch|KeepAlive/.test(method) && streamErrors.push(error),
    })
    await closing.lease('10m')
    const changes = closing.watch('a')
    await changes.ready()
    const next = changes.next()
    await closing.close()
    await next
    expect(new Set(streamErrors)).toEqual(new Set([undefined]))
  })

  test('closing a client releases its locks and aborts their lost signal', async () => {
    const closing = new Etcd(on.server.endpoint)
    const lock = await closing.lock('given back', { ttl: '10m' })
    const waiting = closing.lock('given back').catch((error) => error)
    await untilQueued(on.etcd, 'given back', 2)
    let isFree = false
    lock.lost.addEventListener('abort', () => {
      isFree = true
    })
    await closing.close()
    expect(isFree).toBe(true)
    expect(await waiting).toMatchObject({ code: 'closed' })
    await using next = (await on.etcd.tryLock('given back')) as Lock
    expect(next.lost.aborted).toBe(false)
  })

  test('concurrent next() calls receive each change once and in order', async () => {
    const changes = on.etcd.watch('raced/')
    await changes.ready()
    const all = Promise.all(Array.from({ length: 5 }, () => changes.next()))
    for (const name of ['1', '2', '3', '4', '5']) await on.etcd.put(`raced/${name}`, '')
    expect((await all).map(({ value }) => value?.key)).toEqual(
      ['1', '2', '3', '4', '5'].map((name) => `raced/${name}`),
    )
    await changes.return()
  })

  test('closing a client ends its open watches, and a later watch throws', async () => {
    const closing = new Etcd(on.server.endpoint)
    const open = closing.watch('a')
    await open.ready()
    const next = open.next()
    await closing.close()
    expect(await next).toEqual({ done: true, value: undefined })
    await expect(closing.watch('a').next()).rejects.toMatchObject({ code: 'closed' })
    await expect(closing.watch('a', { initial: true }).ready()).rejects.toThrow('closed')
  })
})
