// These tests cover situations in which the etcd3 package fails: watches whose connection breaks,
// locks and elections shared with Go programs, very large responses, and servers that never
// respond.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFile, mkdir, readFile, rmdir } from 'node:fs/promises'
import net from 'node:net'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { Etcd, TimeoutError } from '../../../src/sdk/client/client.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { onBundledServerFirst, untilQueued } from './on-both-servers.js'

ignoreStalls()

/** The changes take more bytes than one connection of the proxy carries. */
const changeCount = repetitions({ always: 2000, all: 6000 })
const connectionBytesMax = repetitions({ always: 150_000, all: 250_000 })

onBundledServerFirst((on) => {
  const dir = suiteDir()

  const env = () => ({
    PATH: process.env.PATH,
    ETCDCTL_ENDPOINTS: on.server.endpoint,
  })

  test.each(repetitions({ always: [1], all: [1, 2] }))(
    'a watch that is catching up neither loses nor repeats changes across reconnects (seed %i)',
    async (seed) => {
      const changed = on.etcd.prefix(`watched-${seed}/`)
      const names = Array.from({ length: changeCount }, (_, at) => String(at))
      await changed.put('first', '')
      const { modRevision = 0 } = (await changed.entry('first')) ?? {}
      await Promise.all(names.map((name) => changed.put(name, 'v'.repeat(40))))
      const random = seededRandom(seed)
      await using proxy = await startCuttingProxy({
        target: { host: '127.0.0.1', port: on.server.port },
        // The server sends 1000 changes (about 95 kB) at once. With this limit, most connections
        // last long enough for one batch.
        nextLimitBytes: () => 1 + random(connectionBytesMax),
      })
      await using proxiedClient = new Etcd(`127.0.0.1:${proxy.port}`)
      const seen: string[] = []
      for await (const { key } of proxiedClient.watch(`watched-${seed}/`, {
        fromRevision: modRevision + 1,
      })) {
        // Writes continue while the watch catches up.
        if (seen.length === 0) void changed.put('last', '')
        const name = key.slice(`watched-${seed}/`.length)
        if (name === 'last') break
        seen.push(name)
      }
      expect(seen.toSorted()).toEqual(names.toSorted())
      expect(proxy.connectionCount).toBeGreaterThan(1)
    },
  )

  test('receives responses of many megabytes in full', async () => {
    const large = on.etcd.prefix('large/')
    const value = 'x'.repeat(1_000_000)
    const keys = Array.from({ length: 9 }, (_, at) => String(at))
    await using lease = await large.lease('60s')
    const changes = large.watch()
    await changes.ready()
    await Promise.all(keys.map((key) => large.put(key, value, { lease })))
    const { results } = await large
      .txn()
      .then((t) => t.getPrefix(''))
      .commit()
    expect(results[0]?.entries.map((entry) => entry.value.length)).toEqual(
      keys.map(() => value.length),
    )
    expect([...(await large.getAll()).values()].every((one) => one === value)).toBe(true)
    const seen: string[] = []
    for await (const change of changes) {
      expect(change.value).toBe(value)
      seen.push(change.key)
      if (seen.length === keys.length) break
    }
    expect(seen.toSorted()).toEqual(keys)
  })

  describeWithEtcd('interoperability with Go programs', () => {
    test('a lock is exclusive among many contenders, half of them etcdctl', async () => {
      const [heldDir, log] = [path.join(dir, 'held'), path.join(dir, 'log')]
      // mkdir is atomic, so a failure means that another process holds the lock too.
      const etcdctlScript = `mkdir ${heldDir} || echo two >> ${log}; echo go >> ${log}; rmdir ${heldDir}`
      const go = () =>
        promisify(execFile)('etcdctl', ['lock', '--', 'job', 'sh', '-c', etcdctlScript], {
          env: env(),
        })
      const lockWithClient = async (): Promise<void> => {
        await using lock = await on.etcd.lock('job')
        await mkdir(heldDir).catch(() => appendFile(log, 'two\n'))
        expect((await on.etcd.entry(lock.key))?.lease).toMatch(/^[0-9a-f]+$/)
        await appendFile(log, 'ours\n')
        await rmdir(heldDir)
      }
      const pairs = repetitions({ always: 3, all: 10 })
      await Promise.all(Array.from({ length: pairs }, () => [go(), lockWithClient()]).flat())
      const lines = (await readFile(log, 'utf8')).trim().split('\n')
      expect(lines.toSorted()).toEqual([...Array(pairs).fill('go'), ...Array(pairs).fill('ours')])
    })

    test('an election with client and etcdctl candidates has one leader at a time', async () => {
      const observed: string[] = []
      const first = await on.etcd.elect('boss', 'ours-1')
      const go = spawn('etcdctl', ['elect', 'boss', 'go'], {
        env: env(),
        stdio: ['ignore', 'pipe', 'ignore'],
      })
      const ended = once(go, 'exit')
      // A signal that arrives before etcdctl has printed that it leads ends it without deleting its
      // key.
      const printedLeadership = once(go.stdout, 'data')
      await untilQueued(on.etcd, 'boss', 2)
      const third = on.etcd.elect('boss', 'ours-2')
      await untilQueued(on.etcd, 'boss', 3)
      for await (const leader of on.etcd.observe('boss')) {
        observed.push(leader)
        if (leader === 'ours-1') await first.release()
        else if (leader === 'go') await printedLeadership.then(() => go.kill('SIGINT'))
        else break
      }
      expect(observed).toEqual(['ours-1', 'go', 'ours-2'])
      await (await third).release()
      await ended
      expect(await on.etcd.count('boss/')).toBe(0)
    })
  })
})

test('every call times out if the server accepts connections but never responds', async () => {
  const sockets: net.Socket[] = []
  const unresponsiveServer = net.createServer(
    (socket) => void sockets.push(socket.on('error', () => {})),
  )
  unresponsiveServer.listen(0, '127.0.0.1')
  await once(unresponsiveServer, 'listening')
  const endpoints = `http://127.0.0.1:${(unresponsiveServer.address() as net.AddressInfo).port}`
  for (const user of [{}, { user: 'root', password: 'secret' }]) {
    await using etcd = new Etcd({ endpoints, timeout: 1000, ...user })
    const calls = {
      get: () => etcd.get('a'),
      put: () => etcd.put('a', '1'),
      list: () => etcd.getAll('a'),
      watch: () => etcd.watch('a').next(),
      lock: () => etcd.lock('a'),
      lease: () => etcd.lease('10s'),
      observe: () => etcd.observe('a').next(),
    }
    const checks = Object.entries(calls).map(async ([what, call]) => {
      const error: unknown = await call().catch((reason) => reason)
      expect(error).toBeInstanceOf(TimeoutError)
      expect((error as Error).message).toMatch(
        new RegExp(
          `^${what}.*: no response from ${endpoints} within 1 s: the connection is open, but`,
        ),
      )
    })
    await Promise.all(checks)
  }
  for (const socket of sockets) socket.destroy()
  unresponsiveServer.close()
})
