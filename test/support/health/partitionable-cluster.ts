// This module runs a cluster of processes, by default of etcd. Their peer traffic can pass through
// loopback proxies, so that a test can cut a member off from its peers while it serves clients.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import type { Connection } from '../../../src/connection/connection.js'
import { freePorts } from '../network/free-ports.js'
import {
  type ClusterMember,
  createProcessCluster,
  eventually,
  type ProcessCluster,
  type Program,
  waitForLeader,
  withMember,
} from '../servers/cluster.js'

export const callOptions = { deadlineMs: 5000 }

interface ClusterOptions {
  /**
   * Whether `isolate` can be used. The proxies run in this process, so they delay the heartbeats
   * whenever it is busy.
   */
  readonly hasProxies: boolean
  /**
   * Whether the election timeout is so long that a starved machine causes no election. The caller
   * must then use `resign` before it stops a member.
   */
  readonly avoidsElections: boolean
  readonly program?: Program
  /** Returns further flags for the first start of one of the three original members. */
  readonly flagsOf?: (member: ClusterMember, index: number) => readonly string[]
}

export class PartitionableCluster implements AsyncDisposable {
  readonly #cluster: ProcessCluster
  readonly #hasProxies: boolean
  readonly #proxies: net.Server[] = []
  /** The port behind the proxy of each member. */
  readonly #peerPorts = new Map<ClusterMember, number>()
  /** The open peer connections, with the peer URLs of the members at their ends. */
  readonly #links = new Map<net.Socket, Set<string>>()
  readonly #isolatedUrls = new Set<string>()
  readonly #mutedUrls = new Set<string>()
  /** The peer URL of the member whose Raft messages a connection carries. */
  readonly #senderUrls = new WeakMap<net.Socket, string>()
  /** The members that belong to the cluster now. */
  members: readonly ClusterMember[]

  private constructor(cluster: ProcessCluster, { hasProxies }: ClusterOptions) {
    this.#hasProxies = hasProxies
    this.#cluster = cluster
    this.members = [...cluster.members]
  }

  static async start(options: ClusterOptions): Promise<PartitionableCluster> {
    const { program = 'etcd', flagsOf } = options
    const cluster = new PartitionableCluster(
      await createProcessCluster({
        programs: [program, program, program],
        // The check would refuse every change of the membership during the first five seconds.
        flags: [
          '--unsafe-no-fsync',
          '--strict-reconfig-check=false',
          ...(options.avoidsElections ? ['--election-timeout=5000', '--pre-vote=true'] : []),
        ],
      }),
      options,
    )
    try {
      await Promise.all(cluster.members.map((it, index) => cluster.start(it, flagsOf?.(it, index))))
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
    return cluster
  }

  async start(member: ClusterMember, flags: readonly string[] = []): Promise<void> {
    if (this.#hasProxies && !this.#peerPorts.has(member)) await this.#startProxy(member)
    const port = this.#peerPorts.get(member) ?? new URL(member.peerUrl).port
    await member.start([
      `--listen-peer-urls=http://127.0.0.1:${port}`,
      `--initial-cluster=${this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`,
      ...flags,
    ])
  }

  /** Calls `work` on each running member in turn, until it succeeds. */
  request<T>(work: (connection: Connection) => Promise<T>): Promise<T> {
    let attempt = 0
    return eventually('a request', async () => {
      const running = this.members.filter(({ isRunning }) => isRunning)
      const member = running[attempt++ % running.length]
      return member && withMember(member, work)
    })
  }

  /** Returns the ID of a member, or undefined if it is not listed. */
  async idOf({ peerUrl }: ClusterMember): Promise<string | undefined> {
    const { members } = await this.request(({ cluster }) => cluster.memberList({}, callOptions))
    return members.find(({ peerURLs }) => peerURLs.includes(peerUrl))?.ID
  }

  /** Returns a member that neither runs nor belongs to the cluster yet. */
  newMember(): Promise<ClusterMember> {
    return this.#cluster.newMember('etcd')
  }

  /** Adds a member without starting it. */
  async add(options: { isLearner: boolean; member?: ClusterMember }): Promise<ClusterMember> {
    const { isLearner, member = await this.newMember() } = options
    const request = { peerURLs: [member.peerUrl], isLearner }
    // A request that times out may have added the member.
    await this.request(async ({ cluster }) => {
      return (await this.idOf(member)) ?? cluster.memberAdd(request, callOptions)
    })
    this.members = [...this.members, member]
    return member
  }

  /** Starts an added member. It exits if a peer has not yet applied the addition. */
  async join(member: ClusterMember): Promise<void> {
    await eventually('a new member', () =>
      this.start(member, ['--initial-cluster-state=existing']).then(() => true),
    )
  }

  async remove(member: ClusterMember): Promise<void> {
    const ID = await this.idOf(member)
    this.members = this.members.filter((other) => other !== member)
    await eventually('a removal', async () => {
      if ((await this.idOf(member)) === undefined) return true
      await withMember(this.members[0] ?? member, ({ cluster }) =>
        cluster.memberRemove({ ID: ID ?? '0' }, callOptions),
      )
      return true
    })
    await member.stop('SIGKILL')
  }

  isolate({ peerUrl }: ClusterMember): void {
    assert(this.#hasProxies)
    this.#isolatedUrls.add(peerUrl)
    this.#cutLinks()
  }

  /** Loses the messages that a member sends, while it still receives those of its peers. */
  mute({ peerUrl }: ClusterMember): void {
    assert(this.#hasProxies)
    this.#mutedUrls.add(peerUrl)
    this.#cutLinks()
  }

  /** Transfers the leadership if `member` has it. */
  async resign(member: ClusterMember): Promise<void> {
    const targetID = await this.idOf(this.members.find((other) => other !== member) ?? member)
    await eventually('another leader', async () => {
      if ((await waitForLeader(this.members)) !== member) return true
      await withMember(member, ({ maintenance }) =>
        maintenance.moveLeader({ targetID: targetID ?? '0' }, callOptions),
      )
      return undefined
    })
  }

  #cutLinks(): void {
    for (const [socket, urls] of this.#links) {
      const isMuted = this.#mutedUrls.has(this.#senderUrls.get(socket) ?? '')
      if (isMuted || [...urls].some((url) => this.#isolatedUrls.has(url))) socket.destroy()
    }
  }

  async #startProxy(member: ClusterMember): Promise<void> {
    const [port = 0] = await freePorts(1)
    this.#peerPorts.set(member, port)
    const server = net.createServer({ noDelay: true }, (socket) => {
      const upstream = net.connect({ host: '127.0.0.1', port, noDelay: true })
      const urls = new Set([member.peerUrl])
      this.#links.set(socket, urls)
      for (const end of [socket, upstream]) {
        end.on('error', () => {})
        end.on('close', () => {
          this.#links.delete(socket)
          socket.destroy()
          upstream.destroy()
        })
      }
      socket.on('data', (chunk) => {
        // Every request with Raft messages names the peer URL of its sender.
        const text = chunk.toString('latin1')
        const [, sender] = /^X-PeerURLs: (\S+)/im.exec(text) ?? []
        if (sender !== undefined) {
          urls.add(sender)
          // The messages of a stream are in the response.
          this.#senderUrls.set(
            socket,
            text.startsWith('GET /raft/stream') ? member.peerUrl : sender,
          )
        }
        this.#cutLinks()
        if (!socket.destroyed) upstream.write(chunk)
      })
      upstream.pipe(socket)
    })
    this.#proxies.push(server)
    await once(server.listen(Number(new URL(member.peerUrl).port), '127.0.0.1'), 'listening')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster[Symbol.asyncDispose]()
    for (const server of this.#proxies) server.close()
    for (const socket of this.#links.keys()) socket.destroy()
  }
}
