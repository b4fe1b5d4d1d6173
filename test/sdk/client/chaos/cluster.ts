// `ChaosCluster` is the cluster of the chaos run, with mutual TLS, authentication and a limit of
// streams. It has one address more than voters; the spare one is vacant or has a learner. Programs
// reach every address through a proxy, and the administrator connects directly.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { rm, writeFile } from 'node:fs/promises'
import http2 from 'node:http2'
import https from 'node:https'
import path from 'node:path'
import { restoreSnapshot } from '../../../../src/data/snapshot/public-api.js'
import { type Connection, connect } from '../../../../src/sdk/client/client.js'
import { type CuttingProxy, startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { freePorts } from '../../../support/network/free-ports.js'
import {
  type ClusterMember,
  createProcessCluster,
  eventually,
  type ProcessCluster,
  type Program,
} from '../../../support/servers/cluster.js'
import { adminFiles, Certificates, readTlsFiles, type TlsFiles } from './certificates.js'

export interface ChaosClusterOptions {
  program: Program
  memberCount: number
  /** Both kinds of token expire after 3 s. */
  tokens: 'simple' | 'jwt'
}

/** The number of concurrent streams that a member allows on one connection. */
export const streamLimit = 100

/** An attempt that takes longer is repeated, possibly on another member. */
const attemptOptions = { deadlineMs: 1000 }

type AdminCall<T> = (connection: Connection, options: typeof attemptOptions) => Promise<T>

export class ChaosCluster implements AsyncDisposable {
  readonly certificates: Certificates
  readonly proxies: CuttingProxy[] = []
  voters: ClusterMember[]
  learner: ClusterMember | undefined
  readonly #processes: ProcessCluster
  readonly #founders: readonly ClusterMember[]
  readonly #connections = new Map<ClusterMember, Promise<Connection>>()
  #failureCount = 0

  private constructor(processes: ProcessCluster, certificates: Certificates) {
    this.#processes = processes
    this.certificates = certificates
    this.#founders = processes.members.slice(0, -1)
    this.voters = [...this.#founders]
  }

  /** Creates the cluster without starting its members. */
  static async create(options: ChaosClusterOptions, dir: string): Promise<ChaosCluster> {
    const certificates = new Certificates(dir)
    const addressCount = options.memberCount + 1
    const ports = await freePorts(2 * addressCount)
    const processes = await createProcessCluster({
      programs: Array(addressCount).fill(options.program),
      flags: [...(await createMemberFlags(options, dir)), ...certificates.serverFlags],
      locationOf: (index) => ({
        endpoint: `127.0.0.1:${ports[index]}`,
        clientUrl: `https://127.0.0.1:${ports[index]}`,
        peerUrl: `http://127.0.0.1:${ports[addressCount + index]}`,
      }),
    })
    const cluster = new ChaosCluster(processes, certificates)
    for (const port of ports.slice(0, addressCount)) {
      cluster.proxies.push(await startCuttingProxy({ target: { host: '127.0.0.1', port } }))
    }
    return cluster
  }

  /** The endpoints for programs. */
  get endpoints(): string[] {
    return this.proxies.map(({ port }) => `https://127.0.0.1:${port}`)
  }

  get members(): ClusterMember[] {
    return this.learner === undefined ? this.voters : [...this.voters, this.learner]
  }

  /** Returns the host and port at which programs reach a member. */
  proxyAddressOf(member: ClusterMember): string {
    return `127.0.0.1:${this.proxies[this.#processes.members.indexOf(member)]?.port}`
  }

  async start(): Promise<void> {
    const flags = [`--initial-cluster=${formatPeers(this.voters)}`]
    await Promise.all(this.voters.map((member) => member.start(flags)))
  }

  /** Repeats a call of the administrator until it succeeds. The call must be idempotent. */
  call<T>(what: string, call: AdminCall<T>): Promise<T> {
    return eventually(what, () => this.callOnce(call))
  }

  async callOnce<T>(call: AdminCall<T>): Promise<T> {
    const running = this.voters.filter(({ isRunning }) => isRunning)
    const member = running[this.#failureCount % running.length]
    if (member === undefined) throw new Error('no voter is running')
    try {
      return await call(await this.#connectTo(member), attemptOptions)
    } catch (error) {
      this.#failureCount++
      throw error
    }
  }

  findLeader(): Promise<ClusterMember> {
    return eventually('a leader', async () => {
      const { leader } = await this.callOnce((c, options) => c.maintenance.status(options))
      const peerUrl = (await this.#listMembers()).find(({ ID }) => ID === leader)?.peerURLs[0]
      return this.voters.find((member) => member.peerUrl === peerUrl)
    })
  }

  /** Breaks the programs' connections, and rejects new ones until `work` has ended. */
  async whileDisconnected<T>(work: () => Promise<T>): Promise<T> {
    for (const proxy of this.proxies) proxy.refuse()
    try {
      return await work()
    } finally {
      for (const proxy of this.proxies) proxy.resume()
    }
  }

  /** Starts a learner at the spare address, unless there is one already. */
  async ensureLearner(): Promise<ClusterMember> {
    if (this.learner !== undefined) return this.learner
    const learner = this.#processes.members.find((member) => !this.voters.includes(member))
    if (learner === undefined) throw new Error('no address is vacant')
    await this.call('the addition of a learner', async ({ cluster }, options) => {
      const request = { peerURLs: [learner.peerUrl], isLearner: true }
      return (await this.#findMember(learner)) ?? cluster.memberAdd(request, options)
    })
    this.learner = learner
    const peers = `--initial-cluster=${formatPeers(this.members)}`
    // The start fails if the learner asks a voter that has not applied the addition yet.
    await eventually('the start of the learner', async () => {
      await learner.stop('SIGKILL')
      await rm(learner.dataDir, { recursive: true, force: true })
      await learner.start([peers, '--initial-cluster-state=existing'])
      return true
    })
    return learner
  }

  /** Promotes a learner, and removes `voter` from the cluster while it is running. */
  async replace(voter: ClusterMember): Promise<void> {
    const learner = await this.ensureLearner()
    await this.call('the promotion of the learner', async ({ cluster }, options) => {
      const member = await this.#findMember(learner)
      return member?.isLearner ? cluster.memberPromote({ ID: member.ID }, options) : member
    })
    this.learner = undefined
    this.voters = [...this.voters.filter((member) => member !== voter), learner]
    await this.call('the removal of a member', async ({ cluster }, options) => {
      const member = await this.#findMember(voter)
      return member === undefined || cluster.memberRemove({ ID: member.ID }, options)
    })
  }

  /** Restores the first members from a snapshot, so that the cluster keeps its ID. */
  async restore(file: string): Promise<void> {
    await this.killAll()
    this.voters = [...this.#founders]
    this.learner = undefined
    const initialCluster = formatPeers(this.voters)
    for (const { name, dataDir, peerUrl } of this.voters) {
      await rm(dataDir, { recursive: true, force: true })
      const peers = { initialCluster, initialAdvertisePeerUrls: peerUrl }
      await restoreSnapshot(file, { name, dataDir, ...peers })
    }
    await this.start()
  }

  async killAll(): Promise<void> {
    await this.#closeConnections()
    await Promise.all(this.#processes.members.map((member) => member.stop('SIGKILL')))
  }

  /** Opens an HTTP/2 session to a voter, with the programs' certificate. */
  openSession(): http2.ClientHttp2Session {
    const pem = readTlsFiles(this.certificates.programFiles)
    return http2.connect(this.voters[0]?.clientUrl ?? '', pem).on('error', () => {})
  }

  /** Returns the stream limit that a voter announces. */
  async fetchStreamLimit(): Promise<number | undefined> {
    const session = this.openSession()
    try {
      await once(session, 'remoteSettings')
      return session.remoteSettings.maxConcurrentStreams
    } finally {
      session.destroy()
    }
  }

  /** Returns whether a voter responds to a client with these PEM texts. */
  accepts(pem: TlsFiles): Promise<boolean> {
    return new Promise((resolve) => {
      https
        .get(`${this.voters[0]?.clientUrl}/version`, { ...pem, agent: false }, (response) => {
          response.resume()
          resolve(true)
        })
        .on('error', () => resolve(false))
    })
  }

  /** Describes every address for a failure report. */
  describe(): string[] {
    return this.#processes.members.flatMap((member) => {
      const spareRole = member === this.learner ? 'learner' : 'vacant'
      const role = this.voters.includes(member) ? 'voter' : spareRole
      const state = member.isRunning ? 'running' : 'stopped'
      const log = member.log
        .filter((line) => !/"level":"info"|"caller":"rafthttp|rejected connection/.test(line))
        .slice(-4)
        .map((line) => `  ${line.slice(0, 300)}`)
      return [`${member.name} at ${this.proxyAddressOf(member)}: ${role}, ${state}`, ...log]
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#closeConnections()
    await Promise.all(this.proxies.map((proxy) => proxy[Symbol.asyncDispose]()))
    await this.#processes[Symbol.asyncDispose]()
  }

  async #findMember({ peerUrl }: ClusterMember) {
    return (await this.#listMembers()).find(({ peerURLs }) => peerURLs.includes(peerUrl))
  }

  #listMembers() {
    return this.callOnce(async ({ kv, cluster }, options) => {
      // etcd 3.4 has no linearizable member list, so a read first brings the member up to date.
      await kv.range({ key: Buffer.from('none') }, options)
      return (await cluster.memberList({}, options)).members
    })
  }

  #connectTo(member: ClusterMember): Promise<Connection> {
    const { ca: cacert, cert, key } = adminFiles
    const tls = { cacert, cert, key, insecureSkipVerify: false, insecureTransport: false }
    const connection =
      this.#connections.get(member) ?? connect({ endpoints: [member.clientUrl], tls })
    this.#connections.set(member, connection)
    return connection
  }

  async #closeConnections(): Promise<void> {
    const connections = [...this.#connections.values()]
    this.#connections.clear()
    for (const connection of connections) await (await connection).close()
  }
}

const formatPeers = (members: readonly ClusterMember[]): string =>
  members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')

async function createMemberFlags({ tokens }: ChaosClusterOptions, dir: string): Promise<string[]> {
  const keyFile = path.join(dir, 'jwt.key')
  await writeFile(keyFile, randomBytes(32).toString('hex'))
  return [
    '--heartbeat-interval=50',
    '--election-timeout=400',
    '--unsafe-no-fsync',
    '--enable-grpc-gateway=false',
    // Otherwise etcd refuses a membership change for 5 s after any member has reconnected.
    '--strict-reconfig-check=false',
    `--max-concurrent-streams=${streamLimit}`,
    tokens === 'simple'
      ? '--auth-token-ttl=3'
      : `--auth-token=jwt,sign-method=HS256,priv-key=${keyFile},ttl=3s`,
  ]
}
