// Tests what needs more than one command on a real kine: moving all keys to etcd, following
// changes, the web UI and the client library. kine-commands.test.ts runs each command.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Etcd, EtcdError } from '../../src/sdk/client/client.js'
import { liveRun } from '../cli/framework/live-run.js'
import { run } from '../cli/framework/run.js'
import { eventually } from '../support/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../support/embedded.js'
import { describeWithKine, type RealKine, startKine } from '../support/real-kine.js'
import { startWebUiServer } from '../support/web-ui-server.js'
import { connected } from './connecting.js'

describeWithKine('kine', () => {
  let kine: RealKine
  let etcd: EmbeddedServer
  /** The prefix of all keys. An older release of kine can list only those that begin with /. */
  let root: string

  async function tsctl(server: { endpoint: string }, args: readonly string[], stdin?: string) {
    const argv = [`--endpoints=${server.endpoint}`, ...args]
    const { code, stdout, stderr } = await run(argv, { connection: 'real', stdin: stdin ?? '' })
    expect(code, stderr).toBe(0)
    return `${stdout}`
  }

  /** Returns each key in etcd with its value and the TTL of its lease. */
  async function readEtcd(): Promise<string[]> {
    await using connection = await connected(etcd.endpoint)
    const { kvs } = await connection.kv.range({ key: Buffer.of(0), range_end: Buffer.of(0) })
    const lines = kvs.map(async ({ key, value, lease: ID }) => {
      const ttl = ID === '0' ? '' : (await connection.lease.leaseTimeToLive({ ID })).grantedTTL
      return `${key} ${value} ${ttl}`.trim()
    })
    return (await Promise.all(lines)).filter((line) => !line.startsWith('/.tsctl/'))
  }

  const allKeys = () => [
    '/registry/events/e event 3600',
    '/registry/health {"health":"true"}',
    '/registry/pods/p 2',
    ...(root === '' ? ['zebra z'] : []),
  ]

  beforeEach(async () => {
    kine = await startKine()
    etcd = await startEmbedded({ storage: 'memory' })
    await using connection = await connected(kine.endpoint)
    root = (await connection.abilities.has('keyRanges')) ? '' : '/'
    await tsctl(kine, ['put', '/registry/events/e', 'event', '--ttl=1h'])
    await tsctl(kine, ['put', '/registry/pods/p', '1'])
    await tsctl(kine, ['put', '/registry/pods/p', '2'])
    await tsctl(kine, ['put', 'zebra', 'z'])
    // The API server records a compaction in this way, after which kine lists the key twice.
    const record = 'version("compact_rev_key") = "0"\n\nput compact_rev_key 3\n\n'
    await tsctl(kine, ['txn'], `${record}get compact_rev_key\n\n`)
  })
  afterEach(() => Promise.all([kine, etcd].map((server) => server[Symbol.asyncDispose]())))

  test('export and import move all keys to etcd', async () => {
    const exported = await tsctl(kine, ['export', root])
    await tsctl(etcd, ['import', '-', '--leases=renew'], exported)
    expect(await readEtcd()).toEqual(allKeys())
  })

  test('copy moves all keys to etcd', async () => {
    await tsctl(etcd, ['copy', root, `--from=http://${kine.endpoint}`, '--leases=renew'])
    expect(await readEtcd()).toEqual(allKeys())
  })

  test('a mirror copies the existing keys and later changes', async () => {
    const clusters = [`--endpoints=${kine.endpoint}`, `--to=http://${etcd.endpoint}`]
    const agent = liveRun(['mirror', 'follow', root, ...clusters])
    await agent.waitForOutput(/following the source/)
    expect(await readEtcd()).toEqual(allKeys().slice(1))
    await tsctl(kine, ['del', '/registry/pods/p'])
    await eventually('the deletion is mirrored', async () =>
      (await readEtcd()).includes('/registry/pods/p 2') ? undefined : true,
    )
    agent.interrupt()
    expect(await agent.code).toBe(0)
  })

  test('the web UI shows the history of a key, and deletes and restores it', async () => {
    await using ui = await startWebUiServer(['ui', '--write', `--endpoints=${kine.endpoint}`])
    const [key, prefix] = ['/registry/pods/p', '/registry/']
    const { names } = await ui.call('levels', { prefix, at: undefined })
    expect(names.join()).toMatch(/events.*pods/)
    expect((await ui.call('history', { key })).changes).toHaveLength(2)
    for (const intent of [
      { what: 'delete', key },
      { what: 'undelete', prefix, keys: undefined },
    ] as const) {
      const { id } = await ui.call('plan', intent)
      await ui.call('write', { plan: id })
    }
    expect(await tsctl(kine, ['history', key])).toMatch(/DELETE\n.* PUT .* 2\n$/)
  })

  test('a cache of the client library follows changes', async () => {
    await using client = new Etcd({ endpoints: [kine.endpoint], timeout: 60_000 })
    await using cache = await client.cache('/registry/')
    await client.put('/registry/pods/q', 'new')
    await client.put('zebra', 'elsewhere')
    await cache.reaches()
    expect(cache.get('/registry/pods/q')).toBe('new')
  })

  test('the client library works, or refuses with the code unsupported', async () => {
    await using client = new Etcd({ endpoints: [kine.endpoint], timeout: 60_000 })
    expect(await client.update('/registry/pods/p', (value) => `${value}!`)).toBe('2!')
    expect(await client.put('/registry/pods/p', '3', { ifAbsent: true })).toBe(false)
    expect(await client.delete('/registry/pods/p')).toBeTruthy()
    expect(await client.get('/registry/pods/p')).toBeUndefined()
    for (const call of [() => client.lock('name'), () => client.lease('1m')]) {
      const error = await call().catch((thrown: unknown) => thrown)
      expect(error).toBeInstanceOf(EtcdError)
      expect(error).toMatchObject({ code: 'unsupported', isOutcomeUnknown: false })
      expect(String(error)).toContain('is kine, which does not support')
    }
  })
})
