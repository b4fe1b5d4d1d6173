// This module imitates three members of etcd on a manual clock, with their links and disks. It has
// the behavior that failover depends on, and counts the requests at the servers.
import { once } from 'node:events'
import net from 'node:net'
// The connection loads these lazily, which would take an unknown number of turns of the event loop.
import '../../src/connection/codecs/auth.js'
import '../../src/connection/codecs/lease.js'
import '../../src/connection/codecs/maintenance.js'
import '../../src/connection/lease/lease-keep-alive.js'
import '../../src/connection/auth/login.js'
import '../../src/connection/auth/token-check.js'
import '../../src/connection/watch/live/watch-session.js'
import * as rpc from '../../src/protocol/etcd/gen/rpc.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { startFakeServer, status } from '../support/servers/fake-server.js'

export interface ClusterSetting {
  roundTripMs?: number
  /** The rate of each link towards the client. */
  bytesPerSecond?: number
  /** How long each member takes for a write. A probe waits for the write that is in progress. */
  syncMs?: readonly number[]
  /** How long a read of the key `large` takes before its response of `largeBytes` begins. */
  largeReadMs?: number
  hasAuth?: boolean
}

const codecs = { ...rpc }
const largeBytes = 3_000_000
const never = new Promise<never>(() => {})
const encode = (codec, message) => codec.encode(codec.fromPartial(message)).finish()

export async function startScriptedCluster(setting: ClusterSetting = {}) {
  const { syncMs = [0, 0, 0], largeReadMs = 0, hasAuth = false } = setting
  const clock = createManualClock()
  const delay = (ms: number) => ms > 0 && new Promise<void>((resolve) => clock.after(ms, resolve))
  const resources: AsyncDisposable[] = []
  /** The methods that the members have received, such as `0 Range`. */
  const requests: string[] = []
  const leases = new Set<string>()
  const states: ('healthy' | 'frozen' | 'cutOff')[] = ['healthy', 'healthy', 'healthy']
  let term = 2
  let lastProposalAtMs = Number.NEGATIVE_INFINITY
  /** While the leader is silent, this resolves with the election. */
  let election: Promise<void> | undefined
  let endElection = (): void => {}
  const header = () => ({ cluster_id: '1', member_id: '1', revision: '1', raft_term: `${term}` })

  async function startMember(index: number): Promise<string> {
    async function awaitQuorum(): Promise<void> {
      if (states[index] === 'cutOff') await never
      await delay(lastProposalAtMs + syncMs[index] - clock.now())
      if (election === undefined) return
      await election
      throw status('unavailable', 'etcdserver: leader changed')
    }
    /** A proposal that goes to a silent leader is lost. */
    async function propose<T>(apply: () => T): Promise<T> {
      if (states[index] === 'cutOff' || election !== undefined) await never
      const result = apply()
      lastProposalAtMs = clock.now()
      await delay(syncMs[index])
      return result
    }
    const method = (name: string, handle: (request) => Promise<object>) => async (bytes) => {
      const request = codecs[`${name}Request`].decode(bytes)
      requests.push(`${index} ${name}${`${request.key}` === 'large' ? ' large' : ''}`)
      return encode(codecs[`${name}Response`], { ...(await handle(request)), header: header() })
    }
    const server = await startFakeServer({
      clock: createManualClock(),
      async probe(bytes) {
        requests.push(`${index} probe`)
        if (bytes.length > 0) await awaitQuorum()
        if (bytes.length > 0 && hasAuth)
          throw status('invalidArgument', 'etcdserver: user name is empty')
        return encode(rpc.RangeResponse, { header: header() })
      },
      unary: {
        'Auth/Authenticate': method('Authenticate', () => propose(() => ({ token: 'abc.5' }))),
        'KV/Txn': method('Txn', async () => ({})),
        'KV/Put': method('Put', () => propose(() => ({}))),
        'KV/Range': method('Range', async ({ key, serializable }) => {
          if (!serializable) await awaitQuorum()
          if (`${key}` !== 'large') return { kvs: [{ key, value: Buffer.from(`${index}`) }] }
          await delay(largeReadMs)
          return { kvs: [{ key, value: Buffer.alloc(largeBytes) }] }
        }),
        'Lease/LeaseGrant': method('LeaseGrant', async ({ ID, TTL }) => {
          const id = ID === '0' ? String(leases.size + 1) : ID
          if (await propose(() => !leases.has(id) && leases.add(id))) return { ID: id, TTL }
          throw status('failedPrecondition', 'etcdserver: lease already exists')
        }),
        'Lease/LeaseRevoke': method('LeaseRevoke', async ({ ID }) => {
          if (await propose(() => leases.delete(ID))) return {}
          throw status('notFound', 'etcdserver: requested lease not found')
        }),
        'Lease/LeaseTimeToLive': method('LeaseTimeToLive', async ({ ID }) =>
          leases.has(ID) ? { ID, TTL: '4', grantedTTL: '5' } : { ID, TTL: '-1' },
        ),
        'Maintenance/Alarm': method('Alarm', () => propose(() => ({}))),
        'Maintenance/MoveLeader': method('MoveLeader', () => propose(() => ({}))),
      },
      streams: {
        async 'Lease/LeaseKeepAlive'(stream) {
          for await (const bytes of stream) {
            requests.push(`${index} LeaseKeepAlive`)
            if (states[index] === 'cutOff' || election !== undefined) await never
            const { ID } = rpc.LeaseKeepAliveRequest.decode(bytes)
            await stream.write(
              encode(rpc.LeaseKeepAliveResponse, { header: header(), ID, TTL: '5' }),
            )
          }
        },
        async 'Watch/Watch'(stream) {
          let count = 0
          for await (const bytes of stream) {
            const create = rpc.WatchRequest.decode(bytes).create_request
            if (create === undefined) continue
            requests.push(`${index} Watch`)
            const watch_id = create.watch_id === '0' ? `${count++}` : create.watch_id
            await stream.write(
              encode(rpc.WatchResponse, { header: header(), created: true, watch_id }),
            )
          }
        },
      },
    })
    resources.push(server)
    return startLink(server.endpoint, () => states[index] === 'frozen')
  }

  /** A frozen member's kernel still accepts connections, but nothing is read or written. */
  async function startLink(endpoint: string, isFrozen: () => boolean): Promise<string> {
    const { roundTripMs = 0, bytesPerSecond = Number.POSITIVE_INFINITY } = setting
    const sockets = new Set<net.Socket>()
    const forward = (from: net.Socket, to: net.Socket, rate: number): void => {
      let freeAtMs = 0
      sockets.add(from.setNoDelay().on('error', () => {}))
      from.on('close', () => to.destroy())
      from.on('data', (chunk) => {
        freeAtMs = Math.max(freeAtMs, clock.now()) + Math.floor((chunk.length * 1000) / rate)
        const delayMs = freeAtMs + roundTripMs / 2 - clock.now()
        const deliver = (): void => void (isFrozen() || to.write(chunk))
        if (delayMs > 0) clock.after(delayMs, deliver)
        else deliver()
      })
    }
    const link = net.createServer((client) => {
      const upstream = net.connect(Number(endpoint.split(':')[1]), '127.0.0.1')
      forward(client, upstream, Number.POSITIVE_INFINITY)
      forward(upstream, client, bytesPerSecond)
    })
    await once(link.listen(0, '127.0.0.1'), 'listening')
    resources.push({
      async [Symbol.asyncDispose]() {
        for (const socket of sockets) socket.destroy()
        link.close()
      },
    })
    return `127.0.0.1:${link.address().port}`
  }

  return {
    clock,
    endpoints: await Promise.all([0, 1, 2].map(startMember)),
    states,
    leases,
    requests,
    /** Returns how many requests of a kind, such as `Range large`, all members have received. */
    count: (kind: string): number => requests.filter((line) => line.slice(2) === kind).length,
    /** Makes the leader silent. The other members elect a new one after `electionMs`. */
    loseLeader(electionMs: number): void {
      election = new Promise((resolve) => {
        endElection = resolve
      })
      clock.after(electionMs, () => {
        term++
        election = undefined
        endElection()
      })
    },
    async [Symbol.asyncDispose]() {
      for (const resource of resources.reverse()) await resource[Symbol.asyncDispose]()
    },
  }
}
