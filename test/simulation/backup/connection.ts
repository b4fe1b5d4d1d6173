// This module connects a backup agent to its cluster, with the delays and the transient errors of a
// real one.
import type { Connection } from '../../../src/connection/connection.js'
import type { CallFaults } from '../etcd-model/channel.js'
import type { ModelCluster } from '../etcd-model/cluster.js'
import { connectToModel } from '../etcd-model/connect.js'
import { etcdStatus } from '../etcd-model/messages.js'
import type { SimulatedProcess } from './process.js'

export function connectAgent(
  cluster: ModelCluster,
  process: SimulatedProcess,
  watchFaults: Omit<CallFaults, 'intercept'> = {},
): Promise<Connection> {
  const { random } = process
  const sometimesWait = () => process.sleep(random(3) === 0 ? random(1500) : 0)
  async function intercept(method: string, execute: () => Promise<Buffer>): Promise<Buffer> {
    // A change of a role has made the token invalid. etcd 3.4 reports that as a denial.
    if (method === 'Watch' && cluster.users > 0 && random(8) === 0)
      throw etcdStatus(random(2) === 0 ? 'authOldRevision' : 'permissionDenied')
    if (method === 'LeaseTimeToLive') {
      await sometimesWait()
      // The connection retries only the first of these errors.
      if (random(3) === 0) throw etcdStatus(random(2) === 0 ? 'noLeader' : 'tooManyRequests')
    }
    const response = await execute()
    if (method === 'Snapshot') await sometimesWait()
    return response
  }
  return connectToModel(cluster, process, { ...watchFaults, intercept })
}
