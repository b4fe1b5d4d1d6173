// This module pins clients to one member of three, lets a member fail, and reports how the reads,
// grants and leases of the clients fare. Several builds of the client can meet the same fault.
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../../src/platform/error-message.js'
import type * as sdk from '../../../src/sdk/client/client.js'
import { connected } from '../clients/connecting.js'
import { PartitionableCluster } from '../health/partitionable-cluster.js'
import { freePorts } from '../network/free-ports.js'
import { tlsFixture } from '../network/tls-fixture.js'
import { type ClusterMember, eventually, type Program, waitForLeader } from '../servers/cluster.js'

export type ClientBuild = Pick<typeof sdk, 'Etcd' | 'connect'>

export interface Fault {
  readonly name: string
  readonly pinnedTo: 'leader' | 'follower'
  readonly victim: 'leader' | 'follower'
  /** A frozen member gets SIGSTOP. One that is cut off loses its peers, but keeps its clients. */
  readonly kind: 'frozen' | 'cut off'
}

export const faults: readonly Fault[] = [
  { name: 'its follower freezes', pinnedTo: 'follower', victim: 'follower', kind: 'frozen' },
  { name: 'its follower is cut off', pinnedTo: 'follower', victim: 'follower', kind: 'cut off' },
  { name: "its follower's leader freezes", pinnedTo: 'follower', victim: 'leader', kind: 'frozen' },
  { name: 'its leader freezes', pinnedTo: 'leader', victim: 'leader', kind: 'frozen' },
]

export interface FailoverOptions {
  readonly program: Program
  readonly fault: Fault
  /** Whether the clients use TLS and a password. */
  readonly isSecure: boolean
  readonly builds: readonly ClientBuild[]
  /** The number of reads, of grants and of leases for each build. Each has a client of its own. */
  readonly clientCount: number
  readonly ttlSeconds: number
  /** The timeout of the reads and grants. */
  readonly timeoutMs: number
  /** Whether the members have a long election timeout. The default is etcd's own. */
  readonly avoidsElections?: boolean
}

export interface CallOutcome {
  /** It is infinite if the call has failed. */
  readonly durationMs: number
  /** The messages of the attempts that failed before the call ended, and of the call itself. */
  readonly errors: readonly string[]
}

export interface FailoverOutcome {
  readonly reads: readonly CallOutcome[]
  readonly grants: readonly CallOutcome[]
  /** The leases from before the fault that the client has given up or the cluster has expired. */
  readonly lostLeaseCount: number
  /** The leases that the grants have left in the cluster. */
  readonly grantedLeaseCount: number
}

const root = { name: 'root', password: 'secret' }
const key = Buffer.from('key')
const setupCall = { deadlineMs: 60_000 }

/** Returns the outcome of each build. The fault outlasts all calls, and the TTL of the leases. */
export async function runFailover(options: FailoverOptions): Promise<FailoverOutcome[]> {
  const { program, fault, isSecure, builds, clientCount, ttlSeconds } = options
  const tlsPorts = await freePorts(3)
  await using cluster = await PartitionableCluster.start({
    program,
    hasProxies: fault.kind === 'cut off',
    avoidsElections: options.avoidsElections ?? false,
    flagsOf: ({ clientUrl }, index) => [
      `--listen-client-urls=${clientUrl},https://127.0.0.1:${tlsPorts[index]}`,
      `--cert-file=${tlsFixture('server.crt')}`,
      `--key-file=${tlsFixture('server.key')}`,
    ],
  })
  const { members } = cluster
  await cluster.request(({ kv }) => kv.put({ key, value: Buffer.from('value') }))
  if (isSecure) await enableAuth(members)
  const user = isSecure ? root : undefined
  const { leader, follower, bystander } = await findRoles(members, user)
  const pinned = { leader, follower }[fault.pinnedTo]
  const victim = { leader, follower }[fault.victim]
  const endpoints = [pinned, ...[leader, follower, bystander].filter((it) => it !== pinned)].map(
    ({ member }) =>
      isSecure ? `https://127.0.0.1:${tlsPorts[members.indexOf(member)]}` : member.clientUrl,
  )

  await using clients = new Clients({ ...options, endpoints, memberId: pinned.id })
  const times = <T>(create: (index: number) => Promise<T>) =>
    Promise.all(Array.from({ length: clientCount }, (_, index) => create(index)))
  // The TTL of a grant identifies its build.
  const grantTtl = (buildIndex: number): number => 600 + buildIndex
  const prepared = await Promise.all(
    builds.map(async (build, buildIndex) => ({
      reads: await times(() => clients.prepareRead(build)),
      grants: await times(() => clients.prepareGrant(build, grantTtl(buildIndex))),
      leases: await times(async (index) => {
        // The fault meets each lease at another point between two renewals.
        await delay((index / clientCount) * (ttlSeconds / 3) * 1000)
        return clients.holdLease(build)
      }),
    })),
  )

  if (fault.kind === 'frozen') victim.member.suspend()
  else cluster.isolate(victim.member)
  const startAll = (calls: readonly TimedCall[]) => Promise.all(calls.map((call) => call()))
  const [calls] = await Promise.all([
    Promise.all(prepared.map((it) => Promise.all([startAll(it.reads), startAll(it.grants)]))),
    // A lease that outlives this time has been renewed during the fault.
    delay(ttlSeconds * 1000 + 1000),
  ])

  const ttlById = await listLeases(bystander.member, user)
  const isLost = ({ id, lost }: sdk.Lease) => lost.aborted || !ttlById.has(BigInt(`0x${id}`))
  const outcomes = prepared.map(({ leases }, buildIndex) => ({
    reads: calls[buildIndex]?.[0] ?? [],
    grants: calls[buildIndex]?.[1] ?? [],
    lostLeaseCount: leases.filter(isLost).length,
    grantedLeaseCount: [...ttlById.values()].filter((ttl) => ttl === grantTtl(buildIndex)).length,
  }))
  victim.member.resume()
  return outcomes
}

type User = typeof root | undefined

async function enableAuth(members: readonly ClusterMember[]): Promise<void> {
  await using connection = await connected((await waitForLeader(members)).endpoint)
  const { auth } = connection
  await auth.userAdd(root, setupCall)
  await auth.roleAdd({ name: 'root' }, setupCall)
  await auth.userGrantRole({ user: root.name, role: 'root' }, setupCall)
  await auth.authEnable(setupCall)
}

function findRoles(members: readonly ClusterMember[], user: User) {
  return eventually('a leader and two followers', async () => {
    const all = await Promise.all(
      members.map(async (member) => {
        await using connection = await connected(member.endpoint, { user })
        const { header, leader } = await connection.maintenance.status(setupCall)
        return { member, id: header?.member_id ?? '', leaderId: leader }
      }),
    )
    const leader = all.find(({ id }) => all.every(({ leaderId }) => leaderId === id))
    const [follower, bystander] = all.filter((it) => it !== leader)
    return leader && follower && bystander && { leader, follower, bystander }
  })
}

/** Returns the granted TTL of each lease by its unsigned ID. */
function listLeases({ endpoint }: ClusterMember, user: User): Promise<Map<bigint, number>> {
  return eventually('the leases', async () => {
    await using connection = await connected(endpoint, { user })
    const { kv, lease } = connection
    // After a linearizable read, the member knows every lease that has been granted.
    await kv.range({ key }, setupCall)
    const { leases } = await lease.leaseLeases(setupCall)
    const all = await Promise.all(leases.map(({ ID }) => lease.leaseTimeToLive({ ID }, setupCall)))
    return new Map(all.map((it) => [BigInt.asUintN(64, BigInt(it.ID)), Number(it.grantedTTL)]))
  })
}

type TimedCall = () => Promise<CallOutcome>

/** Creates clients whose first endpoint is one member, which has served their last call. */
class Clients implements AsyncDisposable {
  readonly #options: FailoverOptions & { endpoints: string[]; memberId: string }
  readonly #opened: { close(): Promise<void> }[] = []

  constructor(options: FailoverOptions & { endpoints: string[]; memberId: string }) {
    this.#options = options
  }

  /** The reader sends no keepalive pings, which would also end a frozen connection in the end. */
  async prepareRead({ connect }: ClientBuild): Promise<TimedCall> {
    const { endpoints, isSecure, timeoutMs } = this.#options
    const tls = { cacert: tlsFixture('ca.crt'), insecureSkipVerify: false, insecureTransport: true }
    const { onCall, time } = createTimer()
    const settings = { endpoints, onCall, keepaliveTimeMs: 0, dialTimeoutMs: 60_000 }
    const { kv } = await this.#pin(
      () => connect({ ...settings, ...(isSecure && { tls, user: root }) }),
      async (connection) => connection,
    )
    return () =>
      time(async () => {
        const { kvs } = await kv.range({ key }, { deadlineMs: timeoutMs })
        assert.equal(kvs[0]?.value.toString(), 'value')
      })
  }

  async prepareGrant(build: ClientBuild, ttlSeconds: number): Promise<TimedCall> {
    const { onCall, time } = createTimer()
    const etcd = await this.#openEtcd(build, onCall)
    return () => time(() => etcd.lease(`${ttlSeconds}s`, { timeout: this.#options.timeoutMs }))
  }

  async holdLease(build: ClientBuild): Promise<sdk.Lease> {
    const etcd = await this.#openEtcd(build, () => {})
    return etcd.lease(`${this.#options.ttlSeconds}s`)
  }

  #openEtcd({ Etcd }: ClientBuild, onCall: (call: sdk.CallReport) => void): Promise<sdk.Etcd> {
    const { endpoints, isSecure } = this.#options
    const login = { tls: { ca: tlsFixture('ca.crt') }, user: root.name, password: root.password }
    return this.#pin(
      async () => new Etcd({ endpoints, onCall, timeout: '60s', ...(isSecure && login) }),
      (etcd) => etcd.services(),
    )
  }

  /** On a busy machine, the second endpoint may be connected first. The client is then replaced. */
  #pin<Client extends { close(): Promise<void> }>(
    open: () => Promise<Client>,
    servicesOf: (client: Client) => Promise<Pick<sdk.Connection, 'kv'>>,
  ): Promise<Client> {
    return eventually('a client on the first endpoint', async () => {
      const client = await open()
      this.#opened.push(client)
      const { header } = await (await servicesOf(client)).kv.range({ key }, setupCall)
      return header?.member_id === this.#options.memberId ? client : undefined
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#opened.map((client) => client.close()))
  }
}

/** `time` measures a call, and collects the errors that `onCall` receives meanwhile. */
function createTimer() {
  const errors: string[] = []
  return {
    onCall({ method, error }: sdk.CallReport): void {
      if (error !== undefined) errors.push(`${method}: ${errorMessage(error)}`)
    },
    async time(call: () => Promise<unknown>): Promise<CallOutcome> {
      errors.length = 0
      const startMs = performance.now()
      try {
        await call()
        return { durationMs: performance.now() - startMs, errors: [...errors] }
      } catch (error) {
        return { durationMs: Infinity, errors: [...errors, errorMessage(error)] }
      }
    },
  }
}
