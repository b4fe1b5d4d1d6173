// A test helper: a cluster with a writable web UI. The UI reaches the cluster through a proxy, with
// which a test can cause an outage.
import { execFileSync } from 'node:child_process'
import { expect } from 'vitest'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import { put } from '../../data/backup/random-writes.js'
import { tsctl } from '../../support/cli/tools.js'
import { connected } from '../../support/clients/connecting.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { startWebUiServer } from '../../support/servers/web-ui-server.js'

export type EditedCluster = Awaited<ReturnType<typeof startEditedCluster>>

/** With these timeouts, a request of the UI fails soon after an outage has begun. */
export const shortTimeouts = { ETCDCTL_COMMAND_TIMEOUT: '2s', ETCDCTL_DIAL_TIMEOUT: '2s' }

export async function startEditedCluster(
  uiEnv: Record<string, string> = {},
  storage: 'disk' | 'memory' = 'memory',
) {
  const server = await startEmbedded({ storage })
  const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  const connection = await connected(server.endpoint)
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const ui = await startWebUiServer(['ui', '--write'], {
    ...uiEnv,
    ETCDCTL_ENDPOINTS: `127.0.0.1:${proxy.port}`,
  })
  await ui.call('start', {})
  const allKeys = { key: openEnd, range_end: openEnd }
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, lastError } = await tsctl.run(args, env)
    expect(code, `${args.join(' ')}: ${lastError}`).toBe(0)
    return stdout
  }
  return {
    server,
    proxy,
    ui,
    env,
    run,
    revision: (): number => server.server.service.store.revision,
    clear: () => connection.kv.deleteRange(allKeys),
    put: (key: string, value: string) => connection.kv.txn({ success: [put(key, value)] }),
    delete: (key: string) => connection.kv.deleteRange({ key: Buffer.from(key) }),
    /** Creates `count` keys below `prefix`, and deletes them in one revision. */
    async loseKeys(prefix: string, count: number): Promise<void> {
      const puts = Array.from({ length: count }, (_, index) => put(prefix + index, 'v'))
      while (puts.length > 0) await connection.kv.txn({ success: puts.splice(0, 128) })
      await run('del', prefix, '--prefix')
    },
    grantLease: async (): Promise<string> =>
      (await run('lease', 'grant', '600', '--columns=id')).trim(),
    /** Returns the value of each key, with a suffix if the key has a lease. */
    async contents(): Promise<Record<string, string>> {
      const { kvs } = await connection.kv.range(allKeys)
      return Object.fromEntries(
        kvs.map(({ key, value, lease }) => [
          `${key}`,
          `${value}${lease === '0' ? '' : ' (leased)'}`,
        ]),
      )
    },
    /** Runs a line of `rollback` commands as a shell reads it, and confirms their questions. */
    async paste(line: string): Promise<void> {
      const script = `tsctl() { printf '%s\\0' "$@"; printf '\\1'; }\n${line}`
      for (const command of `${execFileSync('sh', ['-c', script])}`.split('\x01').slice(0, -1))
        await run(...command.split('\0').slice(0, -1), '--yes')
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await ui[Symbol.asyncDispose]()
      await connection.close()
      await proxy[Symbol.asyncDispose]()
      await server[Symbol.asyncDispose]()
    },
  }
}
