// These tests put etcd's gRPC proxy and its TCP gateway in front of the bundled server, which has
// neither of its own. docs/guides/server.md says what works through them.

import { describe, expect, test } from 'vitest'
import { etcdctl, type Tool, tsctl } from '../support/cli/tools.js'
import { repetitions } from '../support/runner/repetitions.js'
import { startEmbedded } from '../support/servers/embedded.js'
import {
  describeWithEtcd,
  proxiedRenewal,
  startGrpcProxy,
  startTcpGateway,
} from '../support/servers/real-etcd.js'

type Env = Record<string, string>

/** Returns a function that runs a command, expects it to succeed and returns its output. */
const commandRunner = (tool: Tool, env: Env) => async (line: string, stdin?: string) => {
  const result = await tool.run(line.split(' '), env, stdin)
  expect(result.code, `${line}: ${result.lastError}`).toBe(0)
  return result.stdout
}

/** Writes, reads and watches a new `key`, also in a transaction and with a lease. */
async function expectWorkingKey(tool: Tool, env: Env, key: string): Promise<void> {
  const run = commandRunner(tool, env)
  const { header } = JSON.parse(await run(`put ${key} first -w json`))
  expect(await run(`get ${key}`)).toBe(`${key}\nfirst\n`)
  const watch = tool.start(['watch', key, `--rev=${header.revision}`], env)
  try {
    await watch.waitForOutput(/first/)
    const txn = `value("${key}") = "first"\n\nput ${key} second\n\n\n`
    expect(await run('txn', txn)).toMatch(/^SUCCESS/)
    const [, lease] = (await run('lease grant 600')).split(' ')
    await run(`put ${key} leased --lease=${lease}`)
    await run(`lease revoke ${lease}`)
    await watch.waitForOutput(/first.*second.*leased.*DELETE/s)
  } finally {
    await watch.end()
  }
}

async function expectLeaseRenewal(env: Env): Promise<void> {
  const run = commandRunner(tsctl, env)
  const { ttl, timeoutFlag } = proxiedRenewal
  const [, lease] = (await run(`lease grant ${ttl}`)).split(' ')
  expect(await run(`lease keep-alive --once ${lease} ${timeoutFlag}`)).toContain('keepalived')
}

const startServer = () => startEmbedded({ storage: 'memory', config: { bcryptCost: 4 } })

const grpcProxy = { proxyName: 'grpc-proxy', startProxy: startGrpcProxy }
/** The gateway only forwards bytes, so the server sees the same requests as without it. */
const gateway = { proxyName: 'gateway', startProxy: startTcpGateway }
const proxies = repetitions({ always: [grpcProxy], all: [grpcProxy, gateway] })

describeWithEtcd('the bundled server', () => {
  describe.each(proxies)('behind etcd $proxyName', ({ proxyName, startProxy }) => {
    test('serves keys, watches, transactions and leases', async () => {
      await using server = await startServer()
      await using proxy = await startProxy(server.endpoint)
      const env = { ETCDCTL_ENDPOINTS: proxy.endpoint }
      await expectWorkingKey(tsctl, env, '/app/a')
      await expectWorkingKey(etcdctl, env, '/app/b')
      await expectLeaseRenewal(env)
    })

    test('serves them to a user, and enforces the permissions', async () => {
      await using server = await startServer()
      await using proxy = await startProxy(server.endpoint)
      const anonymous = { ETCDCTL_ENDPOINTS: proxy.endpoint }
      const run = commandRunner(tsctl, anonymous)
      await run('user add root:secret')
      await run('user add ann:secret')
      await run('role add app')
      await run('role grant-permission app readwrite /app/ --prefix')
      await run('user grant-role ann app')
      await run('auth enable')

      const ann = { ...anonymous, ETCDCTL_USER: 'ann:secret' }
      await expectWorkingKey(tsctl, ann, '/app/a')
      await expectWorkingKey(etcdctl, ann, '/app/b')
      // With authentication, grpc-proxy never responds to a renewal, even in front of etcd 3.7.
      if (proxyName === 'gateway') await expectLeaseRenewal(ann)
      expect((await tsctl.run(['put', '/other', '1'], ann)).lastError).toMatch(/permission denied/)
      expect((await tsctl.run(['get', '/app/a'], anonymous)).lastError).toMatch(/name is empty/)
    })
  })
})
