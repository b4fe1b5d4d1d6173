// Tests the remedies for errors about keys, leases, users and roles on real servers, and follows
// each of them.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { isEtcdSince } from '../../../support/servers/etcd-version.js'
import { needsEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { commandsFor, paste } from './pasting.js'

ignoreStalls()

const servers = [
  ['the bundled server', () => startEmbedded({ storage: 'memory' }), {}],
  ['etcd', () => startRealEtcd({ flags: ['--bcrypt-cost=4'] }), needsEtcd],
] as const

for (const [name, start, options] of servers)
  describe(name, options, () => {
    let server: Awaited<ReturnType<typeof start>>
    let tsctl: ReturnType<typeof commandsFor>
    const typed = { stdin: 'pw\rpw\r' }
    beforeAll(async () => {
      server = await start()
      tsctl = commandsFor(['--endpoints', server.endpoint])
      for (const value of ['2', '3', '4', '5']) await tsctl.ok(`put /app/k ${value}`)
      await tsctl.ok('compaction 4')
    })
    afterAll(() => server[Symbol.asyncDispose]())

    test.each([
      ['get /app/k --rev 2', 'the oldest revision that is left is 4;'],
      ['get /app/ --prefix --rev 2 -w table', 'the oldest revision that is left is 4;'],
      ['ls /app --from 2', 'the oldest revision that is left is 4;'],
      ['watch /app/k --rev 2', 'the oldest revision that is left is 4;'],
      ["txn --then 'get /app/k --rev 2'", 'the oldest revision that is left is 4;'],
      ['compaction 3', 'already compacted up to revision 4\n'],
      ['get /app/k --rev 99', 'the newest revision is 5\n'],
      ['compaction 99', 'the newest revision is 5\n'],
      ["put '' v", 'check that the variable is set'],
      ['put missing --ignore-value', 'need a key that exists'],
      ['put /app/k v --ignore-lease --lease 1', 'keeps the current lease'],
      ["txn --then 'put a 1' --then 'put a 2'", 'must not be put again'],
      ['put k v --lease 60', 'use --ttl 60s\n'],
      ['put k v --lease 60 --if-absent', 'use --ttl 60s\n'],
      ["user add '' --no-password", 'a user needs a name'],
      ["role add ''", 'a role needs a name'],
      ['member promote default', 'already votes'],
      ['member remove default --yes', 'the only voting member'],
      ['put k 0123456789 --max-request-bytes 9', "raise tsctl's --max-request-bytes"],
      ['get /app/k --max-recv-bytes 9', 'raise --max-recv-bytes'],
      ['role grant-permission r rw k', 'read, write, readwrite'],
      ['member add m --peer-urls 127.0.0.1:1', 'a scheme, a host and a port'],
      ['lease grant 9000000001', 'at most 9000000000'],
    ])('`%s` names its remedy', async (line, remedy) => {
      expect(await tsctl.fail(line)).toContain(remedy)
    })

    test.each([1_800_000, 3_000_000])(
      "a value of %i bytes exceeds the server's limit",
      async (size) => {
        const flags = ['--endpoints', server.endpoint, '--max-request-bytes=9000000']
        const argv = ['put', 'k', 'x'.repeat(size), ...flags]
        const { stderr } = await run(argv, { connection: 'real', terminal: { columns: 500 } })
        expect(stderr).toContain('does not change their limit')
      },
    )

    test('an error that names the newest revision gets no second sentence', async () => {
      expect(await tsctl.fail('ls /app --from 99')).toMatch(/^Error: .* the newest is 5\n$/)
    })

    test('the revisions and the TTL that a remedy names can be used', async () => {
      expect(await tsctl.ok('get /app/k --rev 4 --print-value-only')).toBe('4')
      expect(await tsctl.ok('watch /app/k --rev 4 --count 1')).toBe('PUT\n/app/k\n4')
      expect(await tsctl.ok('lease grant 9000000000')).toContain('granted')
    })

    test.each([
      'put k v --lease 694d7a1b2c3d4e5f',
      'lease revoke 60',
      'lease keep-alive --once 60',
    ])('`%s` lists the leases', async (line) => {
      const id = await tsctl.ok('lease grant 600 --columns id')
      expect(await paste(await tsctl.fail(line))).toContain(id)
    })

    test('a missing user and role are created, and the command then works', async () => {
      const line = "user grant-role 'zoë m' -- -team"
      await paste(await tsctl.fail(line), typed)
      await paste(await tsctl.fail(line))
      await paste(await tsctl.fail("user grant-role -- -team 'zoë m'"))
      await tsctl.ok(line)
      expect(await tsctl.fail("user revoke-role 'zoë m' other")).toContain('has the role -team\n')
      expect(await paste(await tsctl.fail('user delete zoe'))).toContain('zoë m')
      expect(await paste(await tsctl.fail('role delete team'))).toContain('-team')
      expect(await paste(await tsctl.fail('role add -- -team'))).toContain('Role -team')
      const shown = await tsctl.fail("user add 'zoë m:s3cret'")
      expect(shown).not.toContain('s3cret')
      expect(await paste(shown, typed)).toContain('Password updated')
    })

    test.each([
      ['/app/ --prefix', '/app/'],
      ["'/größe a' --prefix", "'/größe a'"],
      ['/one', '/one --prefix'],
      ['a m', 'a'],
      ['m --from-key', 'm'],
      ["'' --from-key", "''"],
      ['--prefix -- -x', '-- -x'],
    ])('a permission for %s is revoked after a try with %s', async (granted, tried) => {
      await tsctl.ok('role add app')
      await tsctl.ok('role grant-permission app read /kept')
      await tsctl.ok(`role grant-permission app read ${granted}`)
      await paste(await tsctl.fail(`role revoke-permission app ${tried}`))
      const { perm } = JSON.parse(await tsctl.ok('role get app -w json'))
      expect(perm).toEqual([{ key: btoa('/kept') }])
      expect(await paste(await tsctl.fail('role revoke-permission app /k'))).toContain('/kept')
      await tsctl.ok('role delete app')
    })

    test('a downgrade is enabled once, and can be canceled', async ({ skip }) => {
      skip(name !== 'etcd' || !isEtcdSince('3.6'), 'only etcd 3.6 and later can be downgraded')
      const [, minor] = /"version":"3\.(\d+)/.exec(await tsctl.ok('endpoint status -w json')) ?? []
      expect(await tsctl.fail('downgrade validate three')).toContain('MAJOR.MINOR')
      expect(await paste(await tsctl.fail('downgrade validate 3.0'))).toContain(`3.${minor}`)
      await tsctl.ok(`downgrade enable 3.${Number(minor) - 1}`)
      await paste(await tsctl.fail(`downgrade enable 3.${Number(minor) - 1}`))
    })

    test('authentication is enabled, and a restricted user gets the oldest revision', async () => {
      await paste(await tsctl.fail('auth enable'), typed)
      await tsctl.ok('user grant-role root root')
      await paste(await tsctl.fail('user get root --detail'))
      await tsctl.ok('role add reader')
      await tsctl.ok('role grant-permission reader read /app/ --prefix')
      const piped = { connection: 'real', stdin: 'pw\n' } as const
      const addUser = ['user', 'add', 'ann', '--endpoints', server.endpoint]
      expect((await run(addUser, piped)).stderr).toMatch(/add --interactive=false\nError: given/)
      expect((await run([...addUser, '--interactive=false'], piped)).code).toBe(0)
      await tsctl.ok('user grant-role ann reader')
      await tsctl.ok('auth enable')
      expect(await tsctl.fail('--user root:pw user delete root')).toContain('must stay')
      for (const line of [
        'get /app/k --rev 2',
        'ls /app --from 2',
        "txn --then 'get /app/k --rev 2'",
      ])
        expect(await tsctl.fail(`--user ann:pw ${line}`)).toContain('that is left is 4;')
      expect(await tsctl.fail('--user ann:pw get /app/k --rev 99')).toContain(
        'newest revision is 5',
      )
    })
  })
