// Tests what needs more than one command on a real kine: moving all keys to etcd, following
// changes, the web UI and the client library. kine-commands.costly.test.ts runs each command.
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { Etcd, EtcdError } from '../../../src/sdk/client/client.js'
import { liveRun } from '../../support/cli/live-run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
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

  const tsctl = createTsctl()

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

  /** Starts a kine that has the keys of `allKeys`, and returns a function that stops it. */
  async function startFilledKine() {
    kine = await startKine()
    await using connection = await connected(kine.endpoint)
    root = (await connection.abilities.has('keyRanges')) ? '' : '/'
    await tsctl.ok('put /registry/events/e event --ttl=1h', { server: kine })
    await tsctl.ok('put /registry/pods/p 1', { server: kine })
    await tsctl.ok('put /registry/pods/p 2', { server: kine })
    await tsctl.ok('put zebra z', { server: kine })
    // The API server records a compaction in this way, after which kine lists the key twice.
    const record = 'version("compact_rev_key") = "0"\n\nput compact_rev_key 3\n\n'
    await tsctl.ok('txn', { server: kine, stdin: `${record}get compact_rev_key\n\n` })
    return () => kine[Symbol.asyncDispose]()
  }

  beforeEach(async () => {
    etcd = await startEmbedded({ storage: 'memory' })
    return () => etcd[Symbol.asyncDispose]()
  })

  test('two kines at the same revision are two clusters', async () => {
    await using first = await startKine()
    await using second = await startKine()
    await tsctl.ok('put /app/a first', { server: first })
    await tsctl.ok('put /app/a second', { server: second })
    const { stderr } = await tsctl('copy /app /copy', {
      server: `${first.endpoint},${second.endpoint}`,
    })
    expect(stderr).toMatch(/nothing was changed: .* have the same cluster ID, but different data/)
    await tsctl.ok('copy /app --from', `http://${second.endpoint}`, '--yes', { server: first })
    expect(await tsctl.ok('get /app/a', { server: first })).toBe('/app/a\nsecond\n')
  })

  test('a compaction leaves the revisions that kine retains', async () => {
    await using retaining = await startKine({ minRetain: 1000 })
    for (const value of ['1', '2', '3']) await tsctl.ok('put /a', value, { server: retaining })
    await tsctl.ok('compaction 5', { server: retaining })
    expect(await tsctl.ok('get /a --rev=3', { server: retaining })).toBe('/a\n1\n')
  })

  describe('that is only read', () => {
    beforeAll(startFilledKine)

    test('export and import move all keys to etcd', async () => {
      const exported = await tsctl.ok('export', root, { server: kine })
      await tsctl.ok('import - --leases=renew', { server: etcd, stdin: exported })
      expect(await readEtcd()).toEqual(allKeys())
    })

    test('copy moves all keys to etcd', async () => {
      await tsctl.ok('copy', root, `--from=http://${kine.endpoint}`, '--leases=renew', {
        server: etcd,
      })
      expect(await readEtcd()).toEqual(allKeys())
    })

    test('all keys are copied to an etcd that requires a user', async () => {
      for (const line of ['user add root:r', 'user grant-role root root', 'auth enable'])
        await tsctl.ok(line.split(' '), { server: etcd })
      const from = `--from=http://${kine.endpoint}`
      await tsctl.ok('copy', root, from, '--leases=renew', '--user=root:r', { server: etcd })
      await tsctl.ok('auth disable --user=root:r', { server: etcd })
      expect(await readEtcd()).toEqual(allKeys())
    })

    test('--leases keep is not suggested', async () => {
      const { stderr } = await tsctl('copy /registry/events /copy', { server: kine })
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
      await tsctl.ok('del /registry/pods/p', { server: kine })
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
      expect(await tsctl.ok('history', key, { server: kine })).toMatch(/DELETE\n.* PUT .* 2\n$/)
    })

    test('a copy does not prune its source, whichever address of the database it reads', async () => {
      await using second = await startKine({ database: kine.database })
      for (const from of [kine.endpoint.replace('127.0.0.1', 'localhost'), second.endpoint]) {
        const line = `copy /registry/pods /registry --from http://${from} --prune --yes`
        expect((await tsctl(line, { server: kine })).stderr).toContain('the prefixes overlap')
      }
      const both = { endpoint: `${kine.endpoint},${second.endpoint}` }
      expect(await tsctl.ok('copy /registry/pods /copy', { server: both })).toBe(
        '1 written, 0 deleted\n',
      )
    })

    const lostKeys = ['created', 'replaced', 'deleted']
    test.each(repetitions({ always: ['replaced'], all: lostKeys }))(
      'a plan is undone after the response for a key that it %s was lost',
      async (lost) => {
        const folder = testDir()
        for (const key of ['/new/created', '/new/replaced', '/app/replaced', '/app/deleted'])
          await tsctl.ok('put', key, key, { server: kine })
        const before = await tsctl.ok('get /app/ --prefix', { server: kine })
        await using proxy = await startDroppingProxy(kine.endpoint)
        let dropCount = 0
        proxy.choose = (method, request) =>
          method === 'Txn' && request.includes(`/app/${lost}`) && dropCount++ === 0
            ? { what: 'response', meanwhile: () => tsctl.ok('put /other kept', { server: kine }) }
            : undefined
        const { shown, stderr } = await tsctl(
          [`--endpoints=${proxy.endpoint}`, 'copy', '/new', '/app', '--prune', '--yes'],
          { env: { XDG_STATE_HOME: folder }, terminal: { columns: 200 } },
        )
        expect(shown).toContain('2 written, 1 deleted')
        const [, undo = ''] = /undo: tsctl --endpoints \S+ (.*)$/m.exec(stderr) ?? []
        await tsctl.ok(undo, '--yes', { server: kine })
        expect(await tsctl.ok('get /app/ --prefix', { server: kine })).toBe(before)
        expect(await tsctl.ok('get /other', { server: kine })).toBe('/other\nkept\n')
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
