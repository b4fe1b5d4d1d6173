// Tests what needs more than one command on a real kine: moving all keys to etcd, following
// changes, the web UI and the client library. kine-commands.costly.test.ts runs each command.
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { Etcd, EtcdError } from '../../../src/sdk/client/client.js'
import { liveRun } from '../../support/cli/live-run.js'
import { run } from '../../support/cli/run.js'
import { connected } from '../../support/clients/connecting.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { startDroppingProxy } from '../../support/network/dropping-proxy.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { eventually } from '../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { describeWithKine, type RealKine, startKine } from '../../support/servers/real-kine.js'
import { startWebUiServer } from '../../support/servers/web-ui-server.js'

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

  const attempt = (endpoints: string, line: string) =>
    run([`--endpoints=${endpoints}`, ...line.split(' ')], { connection: 'real' })

  /** Starts a kine that has the keys of `allKeys`, and returns a function that stops it. */
  async function startFilledKine() {
    kine = await startKine()
    await using connection = await connected(kine.endpoint)
    root = (await connection.abilities.has('keyRanges')) ? '' : '/'
    await tsctl(kine, ['put', '/registry/events/e', 'event', '--ttl=1h'])
    await tsctl(kine, ['put', '/registry/pods/p', '1'])
    await tsctl(kine, ['put', '/registry/pods/p', '2'])
    await tsctl(kine, ['put', 'zebra', 'z'])
    // The API server records a compaction in this way, after which kine lists the key twice.
    const record = 'version("compact_rev_key") = "0"\n\nput compact_rev_key 3\n\n'
    await tsctl(kine, ['txn'], `${record}get compact_rev_key\n\n`)
    return () => kine[Symbol.asyncDispose]()
  }

  beforeEach(async () => {
    etcd = await startEmbedded({ storage: 'memory' })
    return () => etcd[Symbol.asyncDispose]()
  })

  test('two kines at the same revision are two clusters', async () => {
    await using first = await startKine()
    await using second = await startKine()
    await tsctl(first, ['put', '/app/a', 'first'])
    await tsctl(second, ['put', '/app/a', 'second'])
    const { stderr } = await attempt(`${first.endpoint},${second.endpoint}`, 'copy /app /copy')
    expect(stderr).toMatch(/nothing was changed: .* have the same cluster ID, but different data/)
    await tsctl(first, ['copy', '/app', '--from', `http://${second.endpoint}`, '--yes'])
    expect(await tsctl(first, ['get', '/app/a'])).toBe('/app/a\nsecond\n')
  })

  test('a compaction leaves the revisions that kine retains', async () => {
    await using retaining = await startKine({ minRetain: 1000 })
    for (const value of ['1', '2', '3']) await tsctl(retaining, ['put', '/a', value])
    await tsctl(retaining, ['compaction', '5'])
    expect(await tsctl(retaining, ['get', '/a', '--rev=3'])).toBe('/a\n1\n')
  })

  describe('that is only read', () => {
    beforeAll(startFilledKine)

    test('export and import move all keys to etcd', async () => {
      const exported = await tsctl(kine, ['export', root])
      await tsctl(etcd, ['import', '-', '--leases=renew'], exported)
      expect(await readEtcd()).toEqual(allKeys())
    })

    test('copy moves all keys to etcd', async () => {
      await tsctl(etcd, ['copy', root, `--from=http://${kine.endpoint}`, '--leases=renew'])
      expect(await readEtcd()).toEqual(allKeys())
    })

    test('all keys are copied to an etcd that requires a user', async () => {
      for (const line of ['user add root:r', 'user grant-role root root', 'auth enable'])
        await tsctl(etcd, line.split(' '))
      const from = `--from=http://${kine.endpoint}`
      await tsctl(etcd, ['copy', root, from, '--leases=renew', '--user=root:r'])
      await tsctl(etcd, ['auth', 'disable', '--user=root:r'])
      expect(await readEtcd()).toEqual(allKeys())
    })

    test('--leases keep is not suggested', async () => {
      const { stderr } = await attempt(kine.endpoint, 'copy /registry/events /copy')
      expect(stderr).toContain('to write such keys, use --leases renew')
    })
  })

  describe('that is changed', () => {
    beforeEach(startFilledKine)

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

    test('a copy does not prune its source, whichever address of the database it reads', async () => {
      await using second = await startKine({ database: kine.database })
      for (const from of [kine.endpoint.replace('127.0.0.1', 'localhost'), second.endpoint]) {
        const line = `copy /registry/pods /registry --from http://${from} --prune --yes`
        expect((await attempt(kine.endpoint, line)).stderr).toContain('the prefixes overlap')
      }
      const both = { endpoint: `${kine.endpoint},${second.endpoint}` }
      expect(await tsctl(both, ['copy', '/registry/pods', '/copy'])).toBe('1 written, 0 deleted\n')
    })

    const lostKeys = ['created', 'replaced', 'deleted']
    test.each(repetitions({ always: ['replaced'], all: lostKeys }))(
      'a plan is undone after the response for a key that it %s was lost',
      async (lost) => {
        const folder = testDir()
        for (const key of ['/new/created', '/new/replaced', '/app/replaced', '/app/deleted'])
          await tsctl(kine, ['put', key, key])
        const before = await tsctl(kine, ['get', '/app/', '--prefix'])
        await using proxy = await startDroppingProxy(kine.endpoint)
        let dropCount = 0
        proxy.choose = (method, request) =>
          method === 'Txn' && request.includes(`/app/${lost}`) && dropCount++ === 0
            ? { what: 'response', meanwhile: () => tsctl(kine, ['put', '/other', 'kept']) }
            : undefined
        const { shown, stderr } = await run(
          [`--endpoints=${proxy.endpoint}`, 'copy', '/new', '/app', '--prune', '--yes'],
          { connection: 'real', env: { XDG_STATE_HOME: folder }, terminal: { columns: 200 } },
        )
        expect(shown).toContain('2 written, 1 deleted')
        const [, undo = ''] = /undo: tsctl --endpoints \S+ (.*)$/m.exec(stderr) ?? []
        await tsctl(kine, [...undo.split(' '), '--yes'])
        expect(await tsctl(kine, ['get', '/app/', '--prefix'])).toBe(before)
        expect(await tsctl(kine, ['get', '/other'])).toBe('/other\nkept\n')
      },
    )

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
})
