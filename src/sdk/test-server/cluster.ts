// This module runs a test cluster inside the current process. Each member has its own directory and
// ports, and the members communicate over loopback as they would across machines.
//
//     await using cluster = await startCluster({ size: 3 })
//     const leader = await cluster.leader()
//     await leader.kill()                                  // the others elect a new leader
//     await leader.start()
//     cluster.partition([cluster.members[0]])              // isolated until heal()
//
// Unless `dir` is set, data is stored in a temporary directory that is removed when the cluster
// stops. The members do not keep the process alive, but a pending operation on the cluster does.
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Etcd3, IOptions } from 'etcd3'
import { absolutePath } from '../../platform/files/absolute-path.js'
import { systemFiles } from '../../platform/files/files.js'
import { requireLocalPaths } from '../../platform/files/url-scheme.js'
import { createLineLog, type LogLevel, silentLog } from '../../platform/log.js'
import { systemRandom } from '../../platform/random.js'
import { systemClock } from '../../platform/time/clock.js'
import { quorumSize } from '../../protocol/etcd/quorum-size.js'
import { resolveServerConfig, type ServerConfig } from '../../server/config.js'
import type { Platform } from '../../server/platform.js'
import { type Server, startServer } from '../../server/server.js'
import type { Etcd, EtcdOptions } from '../client/client.js'
import { ClientSet, serverEnvironment } from './client.js'
import {
  deletePeerPorts,
  findFreePorts,
  isPortTaken,
  loadPeerPorts,
  savePeerPorts,
} from './ports.js'
import { registerRunning, Shutdown, startedBy } from './shutdown.js'

/** The options for `startCluster`. All of them have defaults. */
export interface ClusterOptions {
  /** The number of members. Default: 3, or the size of the cluster already stored in `dir`. */
  size?: number
  /**
   * The directory in which the members keep their data, so that the cluster can be restarted.
   * Default: a temporary directory.
   */
  dir?: string
  /** Receives the log lines at or above `level`. Default: no logging. */
  log?: { level: LogLevel; write(line: string): void }
  /** Additional settings for every member, named after etcd's flags in camelCase. */
  config?: Partial<ServerConfig>
}

/** One member of a cluster, which can be stopped, killed and started again. */
export interface ClusterMember {
  readonly name: string
  /** The client URL, http://127.0.0.1:PORT. It stays the same across restarts. */
  readonly endpoint: string
  /** The member ID, or undefined until the member has started for the first time. */
  readonly id: bigint | undefined
  readonly isRunning: boolean
  /**
   * Starts the member from its data on disk. Resolves when it is serving, which requires a majority
   * of the members.
   */
  start(): Promise<void>
  /**
   * Stops the member gracefully: it transfers leadership if it is the leader, and saves its state.
   */
  stop(): Promise<void>
  /**
   * Stops the member abruptly, as in a crash: connections break, and only what is already in its
   * write-ahead log is preserved.
   */
  kill(): Promise<void>
}

/** A handle for controlling a test cluster that runs in this process. */
export interface RunningCluster {
  readonly members: readonly ClusterMember[]
  readonly endpoints: readonly string[]
  /** Returns the environment variables that point a child process at this cluster. */
  env(): Record<string, string>
  /** Creates an `etcd3` client for all members. It is closed when the cluster stops. */
  client(options?: Partial<IOptions>): Promise<Etcd3>
  /**
   * Creates an `Etcd` client (from `tsctl/client`) for all members. It is closed when the cluster
   * stops.
   */
  etcd(options?: Partial<EtcdOptions>): Promise<Etcd>
  /**
   * Waits until a majority follows one leader, and returns that member.
   * @throws Error after 20 s
   */
  leader(): Promise<ClusterMember>
  /**
   * Transfers leadership and resolves when `to` is the leader.
   * @throws Error after 20 s
   */
  moveLeader(to: ClusterMember): Promise<void>
  /**
   * Partitions the network so that members reach only those in their own group. Unlisted members
   * form one more group. `heal` ends the partition.
   */
  partition(...groups: readonly (readonly ClusterMember[])[]): void
  heal(): void
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Starts a cluster and resolves when all members are serving.
 * @throws ConfigError, or the error from listening on a port
 */
export const startCluster = (options: ClusterOptions = {}): Promise<RunningCluster> =>
  startClusterWithPorts(findFreePorts, options)

/**
 * The maximum number of start attempts when a port turns out to be in use. Another process can take
 * a port by chance, but this many failures must have a different cause.
 */
const maxStartAttempts = 5

/**
 * Like `startCluster`, with a custom port allocator.
 * @param allocatePorts returns `count` ports, and different ones on each call
 */
export async function startClusterWithPorts(
  allocatePorts: (count: number) => Promise<number[]>,
  options: ClusterOptions,
): Promise<RunningCluster> {
  const caller = startedBy()
  const savedPeerPorts = options.dir === undefined ? undefined : await loadPeerPorts(options.dir)
  const { size = savedPeerPorts?.length ?? 3 } = options
  if (!Number.isInteger(size) || size < 1)
    throw new TypeError(
      `cannot start a cluster of ${size} members: size must be a positive integer`,
    )
  if (savedPeerPorts !== undefined && savedPeerPorts.length !== size) {
    throw new Error(
      `${options.dir} holds a cluster of ${savedPeerPorts.length} members, not of ${size}`,
    )
  }
  for (let attempt = 1; ; attempt++) {
    const ports = await allocatePorts(savedPeerPorts === undefined ? 2 * size : size)
    const clientPorts = ports.slice(0, size)
    const peerPorts = savedPeerPorts ?? ports.slice(size)
    try {
      const cluster = await startMembers(options, { client: clientPorts, peer: peerPorts })
      registerRunning(cluster, { port: clientPorts[0] ?? 0, startedBy: caller })
      return cluster
    } catch (error) {
      if (!isPortTaken(error) || attempt === maxStartAttempts) throw error
    }
  }
}

/** The client port and the peer port of each member. */
interface Ports {
  client: readonly number[]
  peer: readonly number[]
}

/** Starts all members on the given ports. If that fails, it removes the data that it created. */
async function startMembers(options: ClusterOptions, { client, peer }: Ports): Promise<Cluster> {
  requireLocalPaths(options.dir)
  const parentDir = options.dir ?? (await mkdtemp(path.join(tmpdir(), 'tsctl-cluster-')))
  const names = peer.map((_, index) => `member-${index + 1}`)
  const peerUrl = (index: number) => `http://127.0.0.1:${peer[index]}`
  const initialCluster = names.map((name, index) => `${name}=${peerUrl(index)}`).join(',')
  const platform = createPlatform(options)
  const members = names.map((name, index) => {
    const config = resolveServerConfig({
      ...fastTestConfig,
      ...options.config,
      name,
      dataDir: absolutePath(parentDir, name),
      listenClientUrls: [`http://127.0.0.1:${client[index]}`],
      listenPeerUrls: [peerUrl(index)],
      initialAdvertisePeerUrls: [peerUrl(index)],
      initialCluster,
    })
    return new Member(config, platform)
  })
  const cluster = new Cluster(members, options.dir === undefined ? parentDir : undefined)
  const newDirs = names.map((name) => path.join(parentDir, name)).filter((dir) => !existsSync(dir))
  try {
    if (options.dir !== undefined) await savePeerPorts(parentDir, peer)
    await Promise.all(members.map((member) => member.start()))
  } catch (error) {
    await cluster.stop()
    for (const dir of newDirs) await rm(dir, { recursive: true, force: true })
    if (newDirs.length === names.length) await deletePeerPorts(parentDir)
    throw error
  }
  return cluster
}

/**
 * Settings for fast tests: the election timeout is half a second, data does not have to survive a
 * machine crash, and password hashing is cheap.
 */
const fastTestConfig: Partial<ServerConfig> = {
  heartbeatIntervalMs: 50,
  electionTimeoutMs: 500,
  unsafeNoFsync: true,
  bcryptCost: 4,
}

class Member implements ClusterMember {
  readonly name: string
  readonly endpoint: string
  #id: bigint | undefined
  #server: Server | undefined
  /** Set by the cluster to apply the current partitions to a newly started server. */
  onStarted: () => void = () => {}
  readonly #config: ServerConfig
  readonly #platform: Platform
  #startAbort: AbortController | undefined
  /** The most recently queued operation. Starts and stops run one at a time, in call order. */
  #lastOperation: Promise<void> = Promise.resolve()

  constructor(config: ServerConfig, platform: Platform) {
    this.name = config.name
    this.endpoint = config.listenClientUrls[0] ?? ''
    this.#config = config
    this.#platform = platform
  }

  get id(): bigint | undefined {
    return this.#id
  }

  get server(): Server | undefined {
    return this.#server
  }

  get isRunning(): boolean {
    return this.#server !== undefined
  }

  start(): Promise<void> {
    const startAbort = new AbortController()
    this.#startAbort = startAbort
    return this.#enqueue(async () => {
      if (this.#server !== undefined)
        throw new Error(`cannot start ${this.name}: it is already running`)
      const serverOptions = { stopGraceMs: 0, isBackground: true, signal: startAbort.signal }
      this.#server = await startServer(this.#config, this.#platform, serverOptions)
      this.#id = this.#server.memberId
      this.onStarted()
    })
  }

  stop(): Promise<void> {
    return this.#shutDown((server) => server.close())
  }

  kill(): Promise<void> {
    return this.#shutDown((server) => server.kill())
  }

  #shutDown(stopServer: (server: Server) => Promise<void>): Promise<void> {
    this.#startAbort?.abort()
    return this.#enqueue(async () => {
      const { server } = this
      this.#server = undefined
      if (server !== undefined) await stopServer(server)
    })
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const result = keepProcessAlive(this.#lastOperation.then(work))
    this.#lastOperation = result.catch(() => {})
    return result
  }
}

const pollIntervalMs = 20
const leaderTimeoutMs = 20_000

class Cluster implements RunningCluster {
  readonly members: readonly Member[]
  readonly #tempDir: string | undefined
  readonly #clients = new ClientSet()
  /** The partition group of each member. It is empty when there is no partition. */
  readonly #groups = new Map<ClusterMember, number>()
  readonly #shutdown = new Shutdown({
    owner: this,
    clients: this.#clients,
    stopOwner: () => this.#stop(),
  })
  readonly stop = this.#shutdown.stop
  readonly [Symbol.asyncDispose] = this.#shutdown.stop

  constructor(members: readonly Member[], tempDir: string | undefined) {
    this.members = members
    this.#tempDir = tempDir
    for (const member of members) member.onStarted = () => this.#applyPartitions()
  }

  get endpoints(): readonly string[] {
    return this.members.map(({ endpoint }) => endpoint)
  }

  env(): Record<string, string> {
    const [first = ''] = this.endpoints
    const allEndpoints = this.endpoints.join(',')
    return { ...serverEnvironment(first), ETCDCTL_ENDPOINTS: allEndpoints }
  }

  etcd(options: Partial<EtcdOptions> = {}): Promise<Etcd> {
    const connectionInfo = {
      hosts: this.endpoints.join(','),
      ca: undefined,
      rootPassword: undefined,
    }
    return this.#clients.openEtcd(connectionInfo, options)
  }

  client(options: Partial<IOptions> = {}): Promise<Etcd3> {
    const [hosts = ''] = this.endpoints
    const connectionInfo = { hosts, ca: undefined, rootPassword: undefined }
    return this.#clients.openEtcd3(connectionInfo, { hosts: [...this.endpoints], ...options })
  }

  async leader(): Promise<ClusterMember> {
    const deadlineMs = systemClock.now() + leaderTimeoutMs
    for (;;) {
      const leader = this.#findLeader()
      if (leader !== undefined) return leader
      if (systemClock.now() >= deadlineMs)
        throw new Error('timed out waiting for a leader that a majority follows')
      await sleep(pollIntervalMs)
    }
  }

  moveLeader(to: ClusterMember): Promise<void> {
    return keepProcessAlive(this.#moveLeader(to))
  }

  async #moveLeader(to: ClusterMember): Promise<void> {
    if (to.id === undefined)
      throw new Error(`cannot move the leadership to ${to.name}: it was never started`)
    const deadlineMs = systemClock.now() + leaderTimeoutMs
    for (;;) {
      const leader = (await this.leader()) as Member
      if (leader === to) return
      try {
        await leader.server?.service.transferLeadership(to.id)
      } catch (error) {
        // On a busy machine, another member may have been elected meanwhile, or the transfer may
        // have timed out.
        if (systemClock.now() >= deadlineMs) throw error
        await sleep(pollIntervalMs)
      }
    }
  }

  partition(...groups: readonly (readonly ClusterMember[])[]): void {
    this.#groups.clear()
    for (const [index, group] of groups.entries()) {
      for (const member of group) this.#groups.set(member, index)
    }
    this.#applyPartitions()
  }

  heal(): void {
    this.partition()
  }

  async #stop(): Promise<void> {
    // Kill the members instead of stopping them gracefully: they all stop together, so there is no
    // point in transferring leadership.
    await Promise.all(this.members.map((member) => member.kill()))
    if (this.#tempDir !== undefined) await rm(this.#tempDir, { recursive: true, force: true })
  }

  #findLeader(): Member | undefined {
    const groupOf = (member: Member) => this.#groups.get(member)
    return this.members.find((leader) => {
      if (!leader.server?.service.node.isLeader) return false
      const followers = this.members.filter((member) => {
        const { server } = member
        return server?.service.node.leader === leader.id && groupOf(member) === groupOf(leader)
      })
      return followers.length >= quorumSize(this.members.length)
    })
  }

  /** Makes each member's transport drop the traffic to and from other partition groups. */
  #applyPartitions(): void {
    const groupOf = (member: Member) => this.#groups.get(member) ?? -1
    for (const member of this.members) {
      for (const other of this.members) {
        if (other.id === undefined || other === member) continue
        const peers = member.server?.peers
        if (groupOf(member) === groupOf(other)) peers?.resume(other.id)
        else peers?.pause(other.id)
      }
    }
  }
}

function createPlatform({ log }: ClusterOptions): Platform {
  const logger =
    log === undefined ? silentLog : createLineLog(log.level, log.write, systemClock.wall)
  return { files: systemFiles, random: systemRandom, clock: systemClock, log: logger }
}

/** Keeps the process alive until `work` settles. The cluster's own sockets and timers do not. */
async function keepProcessAlive<T>(work: Promise<T>): Promise<T> {
  const timer = systemClock.after(Number.POSITIVE_INFINITY, () => {})
  timer.hold?.()
  try {
    return await work
  } finally {
    timer.cancel()
  }
}

const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => systemClock.after(ms, resolve).hold?.())
