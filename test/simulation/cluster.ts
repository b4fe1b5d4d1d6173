// `SimulatedCluster` holds the members of one simulated cluster. It also acts as the operator, who
// starts newly added members and removes broken ones.
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { RpcError } from '../../src/protocol/grpc/status.js'
import type { ServiceDeps } from '../../src/server/rpc/service-deps.js'
import { SimulatedNetwork } from './network.js'
import { type MemberEnvironment, SimulatedMember } from './simulated-member.js'
import type { VirtualTime } from './virtual-time.js'

export interface ClusterDeps extends Omit<MemberEnvironment, 'network'> {
  size: number
  /**
   * The age that a new connection reports, for the health check that precedes a membership change.
   */
  connectionAgeMs: number
}

/** The interval at which the operator checks for added members. */
const operatorIntervalMs = 500
/**
 * After this time the operator removes a member that lost its disk, even if the member has not
 * exited.
 */
const lostDiskTimeoutMs = 5_000
/** The limit on the number of members ever created. A removed member never returns. */
const maxMembersEver = 9

/** After these errors nothing was proposed. After any other error the outcome is unknown. */
const notProposedErrorCodes: ReadonlySet<string> = new Set([
  'unhealthy',
  'memberNotEnoughStarted',
  'noSpace',
])

/**
 * Returns a member's peer URL. No socket is ever opened to it, because members have no certificates
 * to dial it with.
 */
const urlOf = (number: number): string => `https://m${number}:2380`

export class SimulatedCluster {
  readonly time: VirtualTime
  readonly network: SimulatedNetwork
  readonly members: SimulatedMember[] = []
  readonly membersMax: number
  /**
   * Members whose removal was requested and not rejected. The removal may be in a log and take
   * effect at any time.
   */
  readonly #leaving = new Set<bigint>()
  readonly #environment: MemberEnvironment
  readonly #urls: readonly string[]
  readonly #initialCluster: string

  constructor(deps: ClusterDeps) {
    const { time, random, size } = deps
    this.time = time
    this.network = new SimulatedNetwork(time, random, deps.connectionAgeMs)
    this.membersMax = size + 2
    this.#environment = { ...deps, network: this.network }
    this.#urls = Array.from({ length: maxMembersEver }, (_, at) => urlOf(at + 1))
    const first = this.#urls.slice(0, size)
    this.#initialCluster = first.map((url, at) => `m${at + 1}=${url}`).join()
    for (const url of first) this.#add(url)
  }

  start(): void {
    for (const member of this.members) member.start()
    this.#scheduleOperator()
  }

  /** Returns the member that considers itself the leader in the highest term. */
  leader(): SimulatedMember | undefined {
    const leading = this.members.filter(({ running }) => running?.service.node.isLeader)
    const termOf = ({ running }: SimulatedMember): number =>
      running?.service.node.status().term ?? 0
    return leading.sort((a, b) => termOf(b) - termOf(a))[0]
  }

  /** The highest number of removed members that any running member knows of. */
  get removedCount(): number {
    const counts = this.members.map(({ running }) => {
      return running?.service.membership.removedIds().length ?? 0
    })
    return Math.max(...counts)
  }

  /** Returns a peer URL that no member has ever used. */
  freeUrl(): string | undefined {
    return this.#urls.find((url) => this.members.every((member) => member.url !== url))
  }

  note(line: () => string): void {
    this.#environment.note(line)
  }

  /** Requests the removal of `id` through the given member, which may reject it. */
  remove({ reconfigurer }: ServiceDeps, id: bigint): void {
    this.#leaving.add(id)
    const work = reconfigurer.remove(id).catch((error: unknown) => {
      if (error instanceof EtcdError && notProposedErrorCodes.has(error.code))
        this.#leaving.delete(id)
      throw error
    })
    ignoreRejection(work)
  }

  /**
   * Returns the voters with no pending removal, which remain however the pending changes turn out.
   */
  stayingVoters(): bigint[] {
    const list = this.leader()?.running?.service.membership.list() ?? []
    const staying = list.filter(({ id, isLearner }) => !isLearner && !this.#leaving.has(id))
    return staying.map(({ id }) => id)
  }

  /**
   * Starts the added members that are not running yet, and removes a member whose disk is broken.
   */
  operate(): void {
    const service = this.leader()?.running?.service
    const broken = this.members.find(({ isDamaged, isGone, lostDiskMs }) => {
      const isLost =
        lostDiskMs !== undefined && (isGone || this.time.now > lostDiskMs + lostDiskTimeoutMs)
      return isLost || (isDamaged && isGone)
    })?.id
    if (broken !== undefined && service?.membership.member(broken) !== undefined) {
      ignoreRejection(service.reconfigurer.remove(broken))
    }
    // Check every member, because those that know of a new member may be too few to elect a leader
    // without it.
    for (const { running } of this.members) this.#startAdded(running?.service)
  }

  #startAdded(service: ServiceDeps | undefined): void {
    if (service === undefined) return
    const { membership } = service
    for (const { id, peerUrls } of membership.list()) {
      const [url] = peerUrls
      if (url === undefined || this.members.some((member) => member.url === url)) continue
      const { clusterId } = membership
      this.#add(url, { memberId: id, clusterId, members: membership.list() }).start()
    }
  }

  #scheduleOperator(): void {
    this.time.after(operatorIntervalMs, () => {
      this.operate()
      this.#scheduleOperator()
    })
  }

  #add(url: string, joined?: ConstructorParameters<typeof SimulatedMember>[2]): SimulatedMember {
    const name = `m${this.#urls.indexOf(url) + 1}`
    const ownEntry = joined === undefined ? '' : `,${name}=${url}`
    const initialCluster = `${this.#initialCluster}${ownEntry}`
    const member = new SimulatedMember({ name, url, initialCluster }, this.#environment, joined)
    this.members.push(member)
    return member
  }
}

/**
 * Ignores an etcd or RPC error, which is a valid response. Any other error fails the simulation.
 */
export function ignoreRejection(work: Promise<unknown>): void {
  work.catch((error: unknown) => {
    if (!(error instanceof EtcdError || error instanceof RpcError)) throw error
  })
}
