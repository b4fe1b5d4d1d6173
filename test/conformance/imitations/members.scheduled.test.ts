// These tests cover behavior that client libraries depend on and that etcd reimplementations often
// get wrong: reads through followers and calls without a leader. The numbers refer to a list of
// thirty items. The tests depend on each other: two of the three members are suspended partway
// through and resumed at the end.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { outcomeOf } from '../../support/clients/token-client.js'
import {
  bytes,
  connectToServer,
  deadlineExceededPattern,
  put,
  type ServerUnderTest,
  WatchTestStream,
} from '../../support/servers/both-servers.js'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  type Program,
  startProcessCluster,
  waitForLeader,
} from '../../support/servers/cluster.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'

/** The long election timeout keeps the first leader in place even on a busy machine. */
const flags = ['--unsafe-no-fsync', '--heartbeat-interval=50', '--election-timeout=1500']

describe('three members of the bundled server', () => defineClusterTests('tsctl'))
describeWithEtcd('three members of etcd', () => defineClusterTests('etcd'))

function defineClusterTests(program: Program): void {
  let cluster: ProcessCluster
  let leader: ClusterMember
  let servers: (ServerUnderTest & AsyncDisposable)[] = []
  beforeAll(async () => {
    cluster = await startProcessCluster({ programs: [program, program, program], flags })
    leader = await waitForLeader(cluster.members)
    const others = cluster.members.filter((member) => member !== leader)
    const ports = [leader, ...others].map(({ endpoint }) => Number(endpoint.split(':')[1]))
    servers = await Promise.all(ports.map(connectToServer))
  })
  afterAll(async () => {
    for (const member of cluster?.members ?? []) member.resume()
    for (const server of servers) await server[Symbol.asyncDispose]()
    await cluster?.[Symbol.asyncDispose]()
  })

  /** Returns the connection to the leader. */
  const server = (): ServerUnderTest => {
    const [first] = servers
    if (first === undefined) throw new Error('nothing is started')
    return first
  }
  const key = bytes('k')
  const hasleader = { hasleader: 'true' }
  const call = (path: string, message: Uint8Array, options = {}) =>
    outcomeOf(server().channel.unary(`/etcdserverpb.KV/${path}`, message, options))
  const range = (more: object, options = {}) =>
    call('Range', rpc.RangeRequest.encode(rpc.RangeRequest.fromPartial(more)).finish(), options)

  it('22: a read sees every previously acknowledged write, including through followers', async () => {
    for (let round = 0; round < 30; round++) {
      const [writer, reader] = [servers[round % 3], servers[(round + 1) % 3]]
      await writer?.client.call('Put', { key, value: bytes(String(round)) })
      const response = await reader?.client.call('Range', { key })
      expect(response?.kvs[0]?.value.toString()).toBe(String(round))
    }
  })

  it('19: hasleader fails calls and streams when the leader is lost, so that a watcher can fail over', async () => {
    using watch = new WatchTestStream(server(), hasleader)
    await watch.create({ key })
    for (const member of cluster.members) if (member !== leader) member.suspend()
    const lost = 'Unavailable: etcdserver: no leader'
    expect(await outcomeOf(watch.next())).toBe(lost)
    expect(await range({ key }, { metadata: hasleader })).toBe(lost)
    expect(await range({ key, serializable: true }, { metadata: hasleader })).toBe(lost)
    using late = new WatchTestStream(server(), hasleader)
    expect(await outcomeOf(late.create({ key }))).toBe(lost)
  })

  it('24: Status works without a leader and reports that there is none', async () => {
    const status = await server().client.call('Status', {})
    expect(status).toMatchObject({ leader: '0', errors: ['etcdserver: no leader'] })
    expect(status.version).toMatch(/^3\.\d+\.\d+$/)
  })

  it('22: without a leader, only serializable reads and compare-only transactions are served', async () => {
    expect(await range({ key, serializable: true })).toBe('ok')
    const compare = [{ key, version: '0' }]
    expect((await server().client.call('Txn', { compare })).succeeded).toBe(false)
    expect(await range({ key }, { deadlineMs: 300 })).toMatch(deadlineExceededPattern)
  })

  it('21: a write stops waiting at its deadline, but may still take effect', async () => {
    const request = rpc.TxnRequest.fromPartial({ success: [put('k', 'late')] })
    const outcome = await call('Txn', rpc.TxnRequest.encode(request).finish(), { deadlineMs: 200 })
    expect(outcome).toMatch(deadlineExceededPattern)
    const waiting = range({ key })
    for (const member of cluster.members) member.resume()
    // Item 18: a call that waited for a leader either succeeds or fails with exactly this message.
    expect(['ok', 'Unavailable: etcdserver: leader changed']).toContain(await waiting)
    const seen = await eventually('reads succeed again', async () => {
      const { kvs } = await server().client.call('Range', { key })
      return kvs[0]?.value.toString()
    })
    expect(['29', 'late']).toContain(seen)
    expect(await server().client.outcome('Put', { key })).toBe('ok')
  })
}
