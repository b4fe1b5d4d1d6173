// These tests follow the tutorial's steps in which a lease expires, in real time.
import { test } from 'vitest'
import { etcdctl } from '../support/cli/tools.js'
import { needsEtcdIf } from '../support/servers/real-etcd.js'
import { combinations, ok, realEtcd } from './tutorial-servers.js'

// These tests wait for real leases, so they run at the same time. The TTLs outlast a stall of the
// machine, and the lease that is kept alive would otherwise be the first to expire.
for (const [name, client, serve] of combinations) {
  const title = 'an expired lease deletes its keys, and a lease that is kept alive does not'
  const needs = needsEtcdIf(client === etcdctl || serve === realEtcd)
  test.concurrent(`${title}: ${name}`, needs, async ({ expect }) => {
    await using server = await serve()
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const run = (...args: string[]) => client.run(args, env)
    const grant = async (ttl: string): Promise<string> => {
      const { stdout } = await run('lease', 'grant', ttl)
      expect(stdout).toContain(` granted with TTL(${ttl}s)\n`)
      return /^lease (\S+) /.exec(stdout)?.[1] ?? ''
    }
    const keptLeaseId = await grant('8')
    const keepAlive = client.start(['lease', 'keep-alive', keptLeaseId], env)
    await run('put', 'kept', 'v', `--lease=${keptLeaseId}`)
    const watch = client.start(['watch', 'ending', '--rev=1'], env)
    await run('put', 'ending', 'v', `--lease=${await grant('9')}`)
    await watch.waitForOutput(/DELETE\nending\n\n/)
    await watch.end()
    expect(watch.stdout()).toBe('PUT\nending\nv\nDELETE\nending\n\n')
    await keepAlive.waitForOutput(/(keepalived with TTL\(8\)\n.*){3}/s)
    expect(await run('get', 'kept')).toMatchObject(ok('kept\nv\n'))
    expect(await run('get', 'ending')).toMatchObject(ok(''))
    await run('lease', 'revoke', keptLeaseId)
    await keepAlive.waitForOutput(/expired or revoked/)
    await keepAlive.end()
  })
}
