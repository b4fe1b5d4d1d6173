// This module connects a command of the mirror to a cluster. Requests and responses are delayed or
// lost, a request can arrive long after its sender has given up, and the process can be killed at
// any request.
import type { Connection } from '../../../src/connection/connection.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import type { SimulatedProcess } from '../backup/process.js'
import { ModelCluster } from '../etcd-model/cluster.js'
import { connectToModel } from '../etcd-model/connect.js'
import { encode, etcdStatus } from '../etcd-model/messages.js'
import type { VirtualTime } from '../virtual-time.js'

export interface Link {
  readonly time: VirtualTime
  readonly process: SimulatedProcess
  readonly cluster: ModelCluster
  /** Returns true with a chance of one in `odds`, for as long as the run has faults. */
  isUnlucky(odds: number): boolean
  /** Called when a request arrives. Its result is called if the request creates a revision. */
  onRequest(): () => void
}

export const createCluster = (wall: () => number, random: (limit: number) => number) =>
  new ModelCluster(wall, {
    version: random(4) === 0 ? '3.4.23' : '3.7.0',
    pageKeysMax: 12,
    revisionsPerResponse: () => 1 + random(30),
  })

export function connectCommand(link: Link): Promise<Connection> {
  const { cluster, process, isUnlucky } = link
  return connectToModel(cluster, process, {
    async intercept(method, execute) {
      if (method === 'Watch') return execute()
      const response = await callUnreliably(link, execute, method === 'Txn' ? 40 : 1000)
      return method === 'Status' ? distortStatus(link, response) : response
    },
    waitToSend: () => (isUnlucky(30) ? process.sleep(process.random(4000)) : process.delay()),
  })
}

/** A member may lag, and does not read its revision and its applied index at the same moment. */
function distortStatus({ isUnlucky }: Link, response: Buffer): Buffer {
  const { header, ...status } = StatusResponse.decode(response)
  const distort = (fields: Partial<typeof header>, lag = 0): Buffer => {
    const raftAppliedIndex = String(Number(status.raftAppliedIndex) - lag)
    return encode(StatusResponse, { ...status, header: { ...header, ...fields }, raftAppliedIndex })
  }
  if (isUnlucky(30)) return distort({ member_id: '3' }, 50)
  if (isUnlucky(10)) return distort({ revision: String(Number(header?.revision) - 5) })
  return isUnlucky(4) ? distort({}, 1) : response
}

async function callUnreliably(link: Link, execute: () => Promise<Buffer>, odds: number) {
  const { time, process, cluster, isUnlucky } = link
  // The call ends as it does at its deadline, which the agent would raise to minutes.
  const timeOut = async (): Promise<never> => {
    await process.sleep(process.random(1500))
    throw new ContextError('deadlineExceeded')
  }
  const onCommit = link.onRequest()
  const send = (): Promise<Buffer> => {
    const { revision } = cluster
    const response = execute()
    if (cluster.revision > revision) onCommit()
    return response
  }
  if (isUnlucky(odds)) {
    time.after(process.random(8000), () => send().catch(() => {}))
    return timeOut()
  }
  const response = await send()
  // The connection repeats the request after this error, if that is safe.
  if (isUnlucky(odds)) throw etcdStatus('timeout')
  if (isUnlucky(odds)) return timeOut()
  if (isUnlucky(odds / 4)) await process.sleep(process.random(2000))
  return response
}
