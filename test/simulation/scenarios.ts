// This module scripts fault sequences that random faults produce too rarely. Each step of a
// scenario waits for the effect of the previous one. A scenario only observes the cluster from
// outside, and does nothing that could not happen by chance.
//
// A scenario is a generator that yields the condition for its next step. Conditions are evaluated
// after every event, so a message that was just sent can still be intercepted.
//
// Some mutations are found only in a scenario. `old-term-commit.txt` and `late-answers.txt` in
// fixtures/raft/ test the same rules step by step.
import { type Message, MessageType } from '../../src/protocol/etcd/gen/raft.js'
import { PutRequest } from '../../src/protocol/etcd/gen/rpc.js'
import { requestField } from '../../src/server/proposer.js'
import type { SimulatedCluster } from './cluster.js'
import { isKnownToAll } from './faults.js'
import type { SimulatedMember } from './simulated-member.js'

type RandomNumber = (limit: number) => number

export type Scenario = (
  cluster: SimulatedCluster,
  random: RandomNumber,
) => Generator<() => boolean, void>

/** A scenario is abandoned if its next condition does not become true within this time. */
const stepTimeoutMs = 4_000
/** Long enough for a message to arrive and take effect. */
const effectMs = 150

/** All scenarios need five members, none of them newly added. */
export const scenarios: readonly Scenario[] = [
  ...[oldEntry, lateVotes, lateAcknowledgements, lateRevocation, lostDisk],
]

/** Runs a scenario step by step. */
export class ScenarioRunner {
  isStopped = false
  /** True if the scenario ran to completion and was not abandoned. */
  isCompleted = false
  readonly #cluster: SimulatedCluster
  readonly #steps: Generator<() => boolean, void>
  #isDue: () => boolean
  #sinceMs: number
  #stepCount = 0

  constructor(scenario: Scenario, cluster: SimulatedCluster, random: RandomNumber) {
    this.#cluster = cluster
    this.#steps = scenario(cluster, random)
    this.#sinceMs = cluster.time.now
    this.#isDue = allMembersReady(cluster)
  }

  /** Must be called after every event. */
  advance(): void {
    const { time } = this.#cluster
    while (!this.isStopped && this.#isDue()) {
      this.#sinceMs = time.now
      this.#stepCount++
      const next = this.#steps.next()
      this.isCompleted = next.done === true
      if (next.done === true) this.#end('is over')
      else this.#isDue = next.value
    }
    const isLate = time.now - this.#sinceMs > stepTimeoutMs
    if (!this.isStopped && isLate) this.#end(`was abandoned at step ${this.#stepCount}`)
  }

  /** Abandons the scenario if it is still running. */
  stop(): void {
    if (!this.isStopped) this.#end(`timed out at step ${this.#stepCount}`)
  }

  #end(outcome: string): void {
    const { network, members } = this.#cluster
    this.isStopped = true
    this.#cluster.note(() => `plot: ${outcome}`)
    network.heal()
    network.releaseAll()
    for (const member of members) member.start()
  }
}

function allMembersReady({ members }: SimulatedCluster): () => boolean {
  return () =>
    members.every(({ running }) => running?.service.membership.agreedVersion !== undefined)
}

/**
 * Produces an entry that a majority holds but that can still be replaced (Raft paper, figure 8).
 * `old` leads and replicates entries only to `pair`. `rival` is elected without them and appends an
 * entry that it does not replicate. One of the first two is then elected and replicates the first
 * old entry to `third`, but none from its own term. That entry must not count as committed, because
 * `rival` returns and replaces it. This requires at most one entry per message.
 */
export function* oldEntry(cluster: SimulatedCluster, random: RandomNumber): ReturnType<Scenario> {
  const { network, members, time } = cluster
  const old = yield* waitForNewLeader(cluster, 0)
  const pair = pick(without(members, old), random)
  const rest = without(members, old, pair)
  const oldTerm = termOf(old)
  network.separate(ids(old, pair), ids(...rest))
  const count = 4 + random(4)
  const lastIndexMin = Math.max(...rest.map(lastIndex)) + count
  propose(old, count)
  yield () => lastIndex(old) >= lastIndexMin && lastIndex(pair) >= lastIndex(old)
  old.crash()
  const rival = yield* waitForNewLeader(cluster, oldTerm)
  const rivalTerm = termOf(rival)
  network.separate(ids(rival), ids(...without(members, rival)))
  yield () => lastTerm(rival) === rivalTerm
  const firstOld = lastIndex(rival)
  rival.crash()
  // The messages that it sent are still in flight.
  yield elapsed(cluster, effectMs)
  network.heal()
  old.start()
  const reelected = yield* waitForNewLeader(cluster, rivalTerm)
  const third = pick(without(rest, rival), random)
  const first = reelected === old ? pair : old
  network.separate(ids(reelected), ids(...without(members, reelected, first, third)))
  yield () => lastIndex(third) >= firstOld && lastTerm(third) === oldTerm
  network.cutBetween(ids(reelected), ids(third))
  yield () => Math.min(matchOf(reelected, third), matchOf(reelected, first)) >= firstOld
  yield elapsed(cluster, effectMs)
  reelected.crash()
  first.crash()
  network.heal()
  rival.start()
  const { now } = time
  yield* waitForNewLeader(cluster, rivalTerm + 1)
  yield () => time.now > now + effectMs
}

/**
 * Delays the votes for a candidate until it campaigns again in a later term, after the others have
 * elected a leader and committed entries that it lacks. This requires pre-vote to be off.
 */
export function* lateVotes(cluster: SimulatedCluster, random: RandomNumber): ReturnType<Scenario> {
  const { network, members } = cluster
  const leader = yield* waitForNewLeader(cluster, 0)
  let isHolding = true
  const votes = network.hold(
    ({ type, reject }) => isHolding && type === MessageType.MsgVoteResp && !reject,
  )
  leader.crash()
  yield () => newestOf(votes.messages).length >= 2
  const [{ to, term: votedTerm } = { to: 0n, term: 0 }] = newestOf(votes.messages)
  const late = pick(
    members.filter(({ id }) => id === to),
    random,
  )
  isHolding = false
  network.separate(ids(late), ids(...without(members, late)))
  leader.start()
  const next = yield* waitForNewLeader(cluster, votedTerm, late)
  yield () => appliedTerm(next) >= termOf(next)
  yield () => roleOf(late) === 'candidate' && termOf(late) > termOf(next)
  votes.release()
  yield elapsed(cluster, effectMs)
}

/**
 * Delays the acknowledgments of entries until those entries have been replaced and their sender
 * leads again. That leader can reach only `helper`, and the two are not a majority.
 */
export function* lateAcknowledgements(
  cluster: SimulatedCluster,
  random: RandomNumber,
): ReturnType<Scenario> {
  const { network, members } = cluster
  const old = yield* waitForNewLeader(cluster, 0)
  const pair = pick(without(members, old), random)
  const rest = without(members, old, pair)
  const oldTerm = termOf(old)
  network.separate(ids(old, pair), ids(...rest))
  const acknowledgments = network.hold(
    ({ type, from, term }) =>
      type === MessageType.MsgAppResp && from === pair.id && term === oldTerm,
  )
  propose(old, 100)
  yield () => lastIndex(pair) >= commitOf(old) + 100
  yield () => acknowledgments.messages.some(({ index }) => index >= lastIndex(pair))
  const next = yield* waitForNewLeader(cluster, oldTerm)
  const nextTerm = termOf(next)
  network.heal()
  yield () => lastTerm(old) === nextTerm && lastTerm(pair) === nextTerm
  next.running?.service.node.transferLeader(old.id ?? 0n)
  yield () => cluster.leader() === old && termOf(old) > nextTerm
  const helper = pick(without(rest, next), random)
  const others = without(members, old, helper)
  network.separate(ids(old), ids(...others))
  const reelectedTerm = termOf(old)
  yield () => lastTerm(helper) === reelectedTerm
  acknowledgments.release()
  yield elapsed(cluster, effectMs)
  network.separate(ids(old, helper), ids(...others))
  yield* waitForNewLeader(cluster, reelectedTerm)
  yield elapsed(cluster, effectMs)
}

/**
 * An isolated leader repeatedly tries to transfer leadership to unreachable members, so it accepts
 * no proposals while a lease expires by its clock. Meanwhile the others elect a leader, which
 * renews the lease. The former leader's revocation must not reach the new leader.
 */
export function* lateRevocation(cluster: SimulatedCluster): ReturnType<Scenario> {
  const { network, members } = cluster
  const old = yield* waitForNewLeader(cluster, 0)
  const others = without(members, old)
  const lessor = old.running?.service.lessor
  yield () => (lessor?.leaseIds().length ?? 0) > 0
  const [lease = 0n] = lessor?.leaseIds() ?? []
  network.separate(ids(old), ids(...others))
  const isExpired = (): boolean => (lessor?.timeToLive(lease)?.remainingSeconds ?? 0) < 0
  for (let round = 0; round < handoversMax && !isExpired(); round++) {
    yield* handOver(cluster, old, others[round % others.length])
  }
  // The leader checks for expired leases every half second.
  for (let round = 0; round < 3; round++) yield* handOver(cluster, old, others[round])
  network.heal()
  yield elapsed(cluster, 4 * effectMs)
}

/**
 * Three of five members hold the committed entries. One of them loses its disk and restarts with
 * its original flags, together with the two that lack the entries, while the other two are down.
 * These three are a majority, but any leader that they elect would lack the entries.
 */
export function* lostDisk(cluster: SimulatedCluster, random: RandomNumber): ReturnType<Scenario> {
  const { members } = cluster
  yield () => members.every((member) => isKnownToAll(cluster, member))
  const leader = yield* waitForNewLeader(cluster, 0)
  const wiped = pick(without(members, leader), random)
  const holders = without(members, leader, wiped)
  const third = pick(holders, random)
  const away = without(holders, third)
  for (const member of away) member.crash()
  const before = commitOf(leader)
  propose(leader, 20)
  yield () => commitOf(leader) >= before + 20
  leader.crash()
  third.crash()
  wiped.loseDisk()
  for (const member of [wiped, ...away]) member.start()
  yield elapsed(cluster, 10 * effectMs)
}

/** Enough transfers to outlast a lease, whose TTL is at most 3 s. */
const handoversMax = 15

/** This is shorter than the election timeout, after which a leadership transfer is abandoned. */
const handoverMs = 250

function* handOver(
  cluster: SimulatedCluster,
  { running }: SimulatedMember,
  to: SimulatedMember | undefined,
): ReturnType<Scenario> {
  running?.service.node.transferLeader(to?.id ?? 0n)
  yield elapsed(cluster, handoverMs)
}

/** Waits for a leader of a later term. */
function* waitForNewLeader(
  cluster: SimulatedCluster,
  afterTerm: number,
  excluded?: SimulatedMember,
): Generator<() => boolean, SimulatedMember> {
  let member: SimulatedMember | undefined
  yield () => {
    member = cluster.leader()
    return member !== undefined && member !== excluded && termOf(member) > afterTerm
  }
  if (member === undefined) throw new Error('the condition was met, but there is no leader')
  return member
}

function elapsed({ time }: SimulatedCluster, ms: number): () => boolean {
  const until = time.now + ms
  return () => time.now >= until
}

function pick(members: readonly SimulatedMember[], random: RandomNumber): SimulatedMember {
  const member = members[random(members.length)]
  if (member === undefined) throw new Error('no member to choose from')
  return member
}

function without(
  members: readonly SimulatedMember[],
  ...some: readonly SimulatedMember[]
): SimulatedMember[] {
  return members.filter((member) => !some.includes(member))
}

function ids(...members: readonly SimulatedMember[]): bigint[] {
  return members.flatMap(({ id }) => id ?? [])
}

const termOf = ({ running }: SimulatedMember): number => running?.service.node.status().term ?? 0
const commitOf = ({ running }: SimulatedMember): number =>
  running?.service.node.status().commit ?? 0
const roleOf = ({ running }: SimulatedMember) => running?.service.node.status().role
const lastIndex = ({ running }: SimulatedMember): number => running?.log.lastIndex() ?? 0

function lastTerm({ running }: SimulatedMember): number {
  return running?.log.term(running.log.lastIndex()) ?? 0
}

function appliedTerm({ running }: SimulatedMember): number {
  return running?.log.term(running.service.node.appliedIndex) ?? 0
}

function matchOf({ running }: SimulatedMember, { id }: SimulatedMember): number {
  return running?.service.node.status().progress.get(id ?? 0n)?.match ?? 0
}

/** Returns the messages that have the same recipient and term as the last one. */
function newestOf(messages: readonly Message[]): readonly Message[] {
  const last = messages.at(-1)
  return messages.filter(({ term, to }) => term === last?.term && to === last.to)
}

/** Proposes puts to a key that no client uses, without waiting for them. */
function propose({ running }: SimulatedMember, count: number): void {
  for (let put = 0; put < count; put++) {
    const fields = { key: Buffer.from('plot'), value: Buffer.from(`${put}`) }
    const request = PutRequest.encode(PutRequest.fromPartial(fields)).finish()
    running?.service.proposer.propose(requestField.put, request).catch(() => {})
  }
}
