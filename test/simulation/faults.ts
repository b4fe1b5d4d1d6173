// This module injects random faults and operator actions into a simulated cluster. The design must
// survive each of them, in any order and at any time.
//
// Each seed omits a quarter of the faults, and has its own fault rate. A disk is corrupted or lost
// only in a cluster of at least three voters. That member must not start again, and is removed.
import { type Message, MessageType } from '../../src/protocol/etcd/gen/raft.js'
import { ignoreRejection, type SimulatedCluster } from './cluster.js'
import type { NetworkConditions } from './network.js'
import type { SimulatedMember } from './simulated-member.js'

type RandomNumber = (limit: number) => number

interface Fault {
  readonly name: string
  /** The frequency of this fault relative to the others. */
  readonly weight: number
  inject(cluster: SimulatedCluster, random: RandomNumber): void
}

/**
 * Each seed enables only a subset of these, so that other faults do not always disrupt rare
 * combinations.
 */
const faults: readonly Fault[] = [
  { name: 'partition', weight: 4, inject: partition },
  { name: 'one way', weight: 3, inject: cutOneWay },
  { name: 'alone', weight: 3, inject: isolateLeader },
  { name: 'heal', weight: 5, inject: ({ network }) => network.heal() },
  { name: 'crash', weight: 5, inject: crashOne },
  { name: 'crash in a sync', weight: 4, inject: crashInSync },
  { name: 'leader crash', weight: 4, inject: (cluster) => cluster.leader()?.crash() },
  {
    name: 'all crash',
    weight: 1,
    inject: ({ members }) => crashAll(members),
  },
  { name: 'power', weight: 4, inject: failPower },
  { name: 'start', weight: 10, inject: ({ members }) => startAll(members) },
  {
    name: 'stop',
    weight: 3,
    inject: (cluster, random) => randomRunningMember(cluster, random)?.stop(),
  },
  { name: 'pause', weight: 4, inject: pauseOne },
  { name: 'slow disk', weight: 3, inject: slowDisk },
  { name: 'transfer', weight: 4, inject: transferLeadership },
  { name: 'members', weight: 6, inject: changeMembers },
  { name: 'hold', weight: 3, inject: holdMessages },
  { name: 'full disk', weight: 3, inject: fillDisk },
  { name: 'damage', weight: 1, inject: damageOne },
  { name: 'lost disk', weight: 1, inject: loseDisk },
  { name: 'network', weight: 3, inject: ({ network }, random) => setNetwork(network, random) },
]

/** The percentage of fault kinds that a seed disables. */
const disabledPercent = 25

/** Injects one random fault after another until it is stopped. */
export class Nemesis {
  readonly #cluster: SimulatedCluster
  readonly #random: RandomNumber
  readonly #weightedFaults: Fault[]
  readonly #pauseMs: number
  /** In this mode, leaders fail right after their election and voters right after voting. */
  readonly #targetsElections: boolean
  isStopped = false

  constructor(cluster: SimulatedCluster, random: RandomNumber) {
    this.#cluster = cluster
    this.#random = random
    this.#pauseMs = 50 + random(1_500)
    this.#targetsElections = random(4) === 0
    const chosen = faults.filter(({ name }) => name === 'start' || random(100) >= disabledPercent)
    this.#weightedFaults = chosen.flatMap((fault) =>
      Array.from({ length: fault.weight }, () => fault),
    )
    setNetwork(cluster.network, random)
    if (this.#targetsElections) cluster.network.conditions = this.#delayingNetwork()
  }

  start(): void {
    const delayMs = this.#random(2 * this.#pauseMs)
    this.#cluster.time.after(delayMs, () => {
      if (this.isStopped) return
      const fault = this.#weightedFaults[this.#random(this.#weightedFaults.length)]
      this.#cluster.note(() => `fault: ${fault?.name}`)
      fault?.inject(this.#cluster, this.#random)
      this.start()
    })
  }

  /** Called when a new leader is observed. */
  onLeader(): void {
    if (!this.#targetsElections || this.isStopped || this.#random(4) === 0) return
    const { time, network } = this.#cluster
    time.after(this.#random(8 * network.conditions.delayMs), () => {
      if (!this.isStopped) disruptLeader(this.#cluster, this.#random)
    })
  }

  /** Called when a member sends a vote. */
  onVote(from: bigint): void {
    if (!this.#targetsElections || this.isStopped || this.#random(3) > 0) return
    const { time, members } = this.#cluster
    const voter = members.find(({ id }) => id === from)
    time.after(1, () => voter?.crash())
    time.after(2 + this.#random(50), () => voter?.start())
  }

  /** Returns conditions under which responses from one term often arrive in the next. */
  #delayingNetwork(): NetworkConditions {
    const delayMs = [5, 10, 30][this.#random(3)] ?? 5
    return { delayMs, lossPercent: 2, repeatPercent: 2, latePercent: 25 }
  }
}

/** Crashes or isolates the leader a few messages after its election. */
function disruptLeader(cluster: SimulatedCluster, random: RandomNumber): void {
  const { time, network } = cluster
  const leader = cluster.leader()
  cluster.note(() => `fault: leader ${leader?.name} is disrupted`)
  if (random(2) === 0) leader?.crash()
  else isolateLeader(cluster)
  time.after(100 + random(1_500), () => {
    leader?.start()
    if (random(2) === 0) network.heal()
  })
}

function setNetwork(network: { conditions: NetworkConditions }, random: RandomNumber): void {
  const pick = (...values: number[]): number => values[random(values.length)] ?? 0
  network.conditions = {
    delayMs: pick(1, 2, 5, 10, 30),
    lossPercent: pick(0, 0, 2, 10, 25),
    repeatPercent: pick(0, 2, 10),
    latePercent: pick(0, 1, 5, 25),
  }
}

function randomRunningMember(
  { members }: SimulatedCluster,
  random: RandomNumber,
): SimulatedMember | undefined {
  const up = members.filter(({ isDown }) => !isDown)
  return up[random(up.length)]
}

function crashOne(cluster: SimulatedCluster, random: RandomNumber): void {
  randomRunningMember(cluster, random)?.crash()
}

function crashInSync(cluster: SimulatedCluster, random: RandomNumber): void {
  const member = randomRunningMember(cluster, random)
  if (member !== undefined) member.crashesInSync = true
}

function crashAll(members: readonly SimulatedMember[]): void {
  for (const member of members) member.crash()
}

function startAll(members: readonly SimulatedMember[]): void {
  for (const member of members) member.start()
}

/**
 * Schedules a power failure: some pending changes reach the disk, and the next one does partially.
 */
function failPower(cluster: SimulatedCluster, random: RandomNumber): void {
  const member = randomRunningMember(cluster, random)
  // Once the power is off, only a crash may restore it.
  if (member?.files.hasPower === true) member.files.powerFailsAfter(random(25))
  if (random(2) === 0) member?.stop()
}

function pauseOne(cluster: SimulatedCluster, random: RandomNumber): void {
  const member = random(2) === 0 ? cluster.leader() : randomRunningMember(cluster, random)
  member?.pause(200 + random(3_000))
}

function slowDisk(cluster: SimulatedCluster, random: RandomNumber): void {
  const member = randomRunningMember(cluster, random)
  if (member !== undefined) member.syncMs = [1, 5, 50, 200][random(4)] ?? 1
}

const responseTypes: ReadonlySet<MessageType> = new Set([
  MessageType.MsgVoteResp,
  MessageType.MsgAppResp,
  MessageType.MsgHeartbeatResp,
])

/** Delays some messages, or only some responses, until they are no longer expected. */
function holdMessages({ network, time }: SimulatedCluster, random: RandomNumber): void {
  const percent = 20 + random(60)
  const isResponsesOnly = random(2) === 0
  const held = network.hold(({ type }: Message) => {
    return (!isResponsesOnly || responseTypes.has(type)) && random(100) < percent
  })
  time.after(200 + random(3_000), () => held.release())
}

/** Leaves free space for a few more writes, or for part of the next one. */
function fillDisk(cluster: SimulatedCluster, random: RandomNumber): void {
  const files = randomRunningMember(cluster, random)?.files
  if (files === undefined) return
  files.spaceBytes = random(2) * random(4_000)
  cluster.time.after(200 + random(4_000), () => {
    files.spaceBytes = Number.POSITIVE_INFINITY
  })
}

function damageOne(cluster: SimulatedCluster, random: RandomNumber): void {
  if (mayLoseOne(cluster)) randomRunningMember(cluster, random)?.damage()
}

/**
 * Wipes the disk of an initial member, which then restarts with its original flags. The others must
 * have seen it running, or they could not distinguish it from a member that starts late.
 */
function loseDisk(cluster: SimulatedCluster, random: RandomNumber): void {
  const member = randomRunningMember(cluster, random)
  if (!mayLoseOne(cluster) || member === undefined || member.hasJoined) return
  if (isKnownToAll(cluster, member)) member.loseDisk()
}

/**
 * A disk may be lost only once per simulation, and only if at least three voters remain after all
 * pending removals.
 */
function mayLoseOne(cluster: SimulatedCluster): boolean {
  return !cluster.members.some(({ isBroken }) => isBroken) && cluster.stayingVoters().length >= 3
}

export function isKnownToAll({ members }: SimulatedCluster, { id = 0n }: SimulatedMember): boolean {
  return members.every(({ running, isGone }) => {
    const known = running?.service.membership.member(id)
    return isGone || (known?.clientUrls.length ?? 0) > 0
  })
}

function partition({ members, network }: SimulatedCluster, random: RandomNumber): void {
  network.heal()
  const sides = members.map(() => random(2))
  members.forEach(({ id: from }, a) => {
    members.forEach(({ id: to }, b) => {
      if (from !== undefined && to !== undefined && sides[a] !== sides[b]) network.cut(from, to)
    })
  })
}

function cutOneWay({ members, network }: SimulatedCluster, random: RandomNumber): void {
  const from = members[random(members.length)]?.id
  const isAllCut = random(2) === 0
  for (const { id: to } of members) {
    if (from === undefined || to === undefined || from === to) continue
    if (isAllCut || random(2) === 0) network.cut(from, to)
  }
}

function isolateLeader(cluster: SimulatedCluster): void {
  const leader = cluster.leader()?.id
  for (const { id } of cluster.members) {
    if (leader === undefined || id === undefined || id === leader) continue
    cluster.network.cut(leader, id)
    cluster.network.cut(id, leader)
  }
}

function transferLeadership(cluster: SimulatedCluster, random: RandomNumber): void {
  const service = cluster.leader()?.running?.service
  const members = service?.membership.list() ?? []
  const to = members[random(members.length)]?.id
  if (service === undefined || to === undefined) return
  ignoreRejection(service.transferLeadership(to))
}

/**
 * Requests an addition, removal or promotion through a random member, which rejects invalid
 * changes.
 */
function changeMembers(cluster: SimulatedCluster, random: RandomNumber): void {
  const service = randomRunningMember(cluster, random)?.running?.service
  if (service === undefined) return
  const { reconfigurer, membership, node, memberId } = service
  const list = membership.list()
  const randomId = list[random(list.length)]?.id
  const learner = list.find(({ isLearner }) => isLearner)?.id
  // Removing a healthy member while another one is broken would lose the majority.
  const hasBroken = cluster.members.some(({ isBroken, id = 0n }) => {
    return isBroken && !membership.isRemoved(id)
  })
  const roll = random(3)
  const url = cluster.freeUrl()
  if (learner !== undefined && node.leader === memberId && random(2) === 0) {
    ignoreRejection(reconfigurer.promote(learner))
  } else if (roll > 0 && url !== undefined && list.length < cluster.membersMax) {
    ignoreRejection(reconfigurer.add([url], random(2) === 0))
  } else if (roll === 0 && randomId !== undefined && list.length > 3 && !hasBroken) {
    cluster.remove(service, randomId)
  }
}
