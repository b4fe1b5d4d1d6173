// A test helper: a cluster that has lost keys below `/app/` and has compacted its history since, so
// that only the backup of its context still has them.
import path from 'node:path'
import { startBackedUpCluster } from '../../support/backups/backed-up-cluster.js'
import { run } from '../../support/cli/run.js'

export type ClusterWithLostKeys = Awaited<ReturnType<typeof startClusterWithLostKeys>>

/** `/app/old` is deleted first, and then `/app/db/host` and `/app/db/port` together. */
export async function startClusterWithLostKeys() {
  const cluster = await startBackedUpCluster()
  const { dir, endpoint, folder, connection } = cluster
  await cluster.record(async () => {
    const { ID } = await connection.lease.leaseGrant({ TTL: '600' })
    await cluster.put('/app/lock', 'held', ID)
    await cluster.delete('/app/lock')
    for (const name of ['old', 'db/host', 'db/port', 'mode']) {
      await cluster.put(`/app/${name}`, `value of ${name}`)
    }
    await cluster.delete('/app/old')
    await cluster.delete('/app/db/', '/app/db0')
    await cluster.put('/app/mode', 'fixed later')
  })
  await cluster.compact()
  const env = { XDG_CONFIG_HOME: path.join(dir, 'config'), XDG_STATE_HOME: path.join(dir, 'state') }
  await run(['context', 'set', 'prod', '--endpoints', endpoint, '--backup', folder], { env })
  return {
    ...cluster,
    /** The environment in which `--context prod` names the cluster and its backup. */
    env,
    /** Returns each key below `/app/` with its value. */
    async contents(): Promise<string[]> {
      const range = { key: Buffer.from('/app/'), range_end: Buffer.from('/app0') }
      return (await connection.kv.range(range)).kvs.map(({ key, value }) => `${key}=${value}`)
    },
  }
}

/** The contents after the newest deletion has been restored. */
export const contentsAfterRestore = [
  '/app/db/host=value of db/host',
  '/app/db/port=value of db/port',
  '/app/mode=fixed later',
]
