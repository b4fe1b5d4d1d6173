// Simulates five Raft members with an unreliable network and crashes, all driven by one seed.
//
// The network drops, duplicates and reorders messages, and partitions members. Members crash at any
// step of handling a `Ready` and lose what they have not saved. The Raft invariants are checked
// after every action. Finally the faults stop, and the cluster must then make progress.
import assert from 'node:assert/strict'
import {
  ConfChangeType,
  ConfState,
  type HardState,
  type Message,
  MessageType,
} from '../../../src/protocol/etcd/gen/raft.js'
import {
  describeConfState,
  describeEntry,
  describeId,
  describeMessage,
} from '../../../src/server/raft/describe.js'
import type { Ready } from '../../../src/server/raft/raw-node.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { describeProgress, describeReady } from './describe.js'
import { Member } from './member.js'

const inFlightMax = 400

/** A member, and how far it has got with its outstanding `Ready`. */
interface MemberDriver {
  member: Member
  ready: Ready | undefined
  /** True if the messages of the `Ready` have already been sent. */
  isSent: boolean
  stage: 'taken' | 'saved' | 'sent'
}

interface PendingRead {
  /** The highest index that any member had applied when the read was requested. */
  floor: number
}

export class RandomNetwork {
  readonly #random: (limit: number) => number
  readonly #drivers = new Map<bigint, MemberDriver>()
  #inFlight: Message[] = []
  /** The partition of each member. Messages between different partitions are lost. */
  #partitionIds = new Map<bigint, number>()
  readonly #trace: string[] = []
  readonly #keepTrace: boolean
  #proposalCount = 0

  /** The history observed so far, against which later observations are checked. */
  readonly #leaders = new Map<number, bigint>()
  readonly #votes = new Map<string, bigint>()
  readonly #checkedStates = new Map<bigint, HardState>()
  readonly #applied: string[] = []
  readonly #reads = new Map<string, PendingRead>()
  readCount = 0

  constructor(seed: number, options: { keepTrace?: boolean } = {}) {
    this.#random = seededRandom(seed)
    this.#keepTrace = options.keepTrace ?? false
    const all = [1n, 2n, 3n, 4n, 5n]
    const voters = this.#random(2) === 0 ? all : all.slice(0, 3)
    const learners: bigint[] = []
    const confState = ConfState.fromPartial({ voters, learners })
    const preVote = this.#random(3) > 0
    const checkQuorum = this.#random(3) > 0
    for (const id of all) {
      const index = voters.includes(id) ? 2 : 0
      const member = new Member(
        id,
        { confState, index },
        {
          electionTicks: 10,
          messageBytesMax: [1, 100, 1 << 20][this.#random(3)] ?? 1,
          inflightMax: 1 + this.#random(4),
          inflightBytesMax: [1, 100, 1 << 20][this.#random(3)] ?? 1,
          checkQuorum,
          preVote,
          random: this.#random,
          ...(this.#keepTrace ? { trace: (line) => this.#addTrace(() => line) } : {}),
        },
      )
      this.#drivers.set(id, { member, ready: undefined, isSent: false, stage: 'taken' })
    }
    // These are placeholders for the two entries that the initial snapshot covers.
    this.#applied.push('', '')
  }

  get trace(): string {
    return this.#trace.join('\n')
  }

  get appliedCount(): number {
    return this.#applied.length
  }

  describeMembers(): string {
    const lines: string[] = []
    for (const { member } of this.#drivers.values()) {
      const { role, term, leader, commit, applied, progress } = member.node.status()
      const state = `${role} term=${term} leader=${leader} commit=${commit} applied=${applied}`
      const conf = describeConfState(member.confState)
      lines.push(`${describeId(member.id)} ${state} ${conf}`)
      for (const [id, view] of progress) lines.push(`  ${describeId(id)} ${describeProgress(view)}`)
    }
    return lines.join('\n')
  }

  /** Performs `actionCount` random actions, including faults. */
  runWithFaults(actionCount: number): void {
    for (let left = actionCount; left > 0; left--) {
      this.#runRandomAction()
      this.#check()
    }
  }

  /** Stops the faults and checks that every member applies a new entry within a bounded time. */
  settle(): void {
    this.#partitionIds.clear()
    const last = `last-${this.#proposalCount}`
    let isProposed = false
    for (let round = 0; round < 400; round++) {
      for (const driver of this.#drivers.values()) {
        driver.member.node.tick()
        this.#drainReadies(driver)
      }
      for (const message of this.#inFlight.splice(0)) this.#deliver(message)
      for (const driver of this.#drivers.values()) this.#drainReadies(driver)
      this.#check()
      const leader = this.#leader()
      if (!leader) continue
      const hasLast = (member: Member): boolean =>
        member.applied.some((line) => line.includes(last))
      const { voters, learners } = leader.confState
      const allMembers = [...voters, ...learners].map((id) => this.#driverOf(id).member)
      if (allMembers.every(hasLast)) return
      // A proposal may be lost along with the leader that accepted it, so it is repeated
      // periodically.
      if (!isProposed || round % 50 === 49) isProposed = leader.node.propose(Buffer.from(last))
    }
    assert.fail(
      `the faults have stopped, but not every member made progress:\n${this.describeMembers()}`,
    )
  }

  #runRandomAction(): void {
    const roll = this.#random(100)
    const driver = this.#randomDriver()
    if (roll < 35) this.#repeatRandomly(() => this.#advance(this.#randomDriver()))
    else if (roll < 70) this.#repeatRandomly(() => this.#deliverOne())
    else if (roll < 79) driver.member.node.tick()
    else if (roll < 84) this.#propose(driver)
    else if (roll < 90) this.#read(driver)
    else if (roll < 92) this.#changeMembers()
    else if (roll < 93) driver.member.node.transferLeader(this.#randomDriver().member.id)
    else if (roll < 94) driver.member.node.reportUnreachable(this.#randomDriver().member.id)
    else if (roll < 96) this.#compact(driver)
    else if (roll < 97) this.#partition()
    else if (roll < 98) this.#crash(driver)
    else for (const { member } of this.#drivers.values()) member.node.tick()
  }

  #repeatRandomly(act: () => void): void {
    for (let left = 1 + this.#random(4); left > 0; left--) act()
  }

  /** Performs the next step of handling a `Ready`: take, save, send or apply. */
  #advance(driver: MemberDriver): void {
    const { member, ready, stage } = driver
    if (!ready) {
      if (!member.node.hasReady()) return
      const nextReady = member.node.ready()
      driver.ready = nextReady
      driver.stage = 'taken'
      driver.isSent = false
      // A leader's messages do not depend on its own disk, so it may send them while it saves (Raft
      // dissertation 10.2.1).
      if (member.node.status().role === 'leader' && this.#random(2) === 0)
        this.#send(driver, nextReady)
      this.#addTrace(() =>
        describeReady(nextReady)
          .map((line) => `${describeId(member.id)} ${line}`)
          .join('\n'),
      )
    } else if (stage === 'taken') {
      member.save(ready)
      driver.stage = 'saved'
    } else if (stage === 'saved') {
      if (!driver.isSent) this.#send(driver, ready)
      driver.stage = 'sent'
    } else {
      driver.ready = undefined
      member.apply(ready)
      this.#checkReads(ready)
    }
  }

  #send(driver: MemberDriver, ready: Ready): void {
    const { member } = driver
    driver.isSent = true
    // As in etcd's server, a snapshot is taken from the applied state when it is sent, so that its
    // membership includes the recipient.
    for (const message of ready.messages) {
      checkPersisted(member, message)
      const isSnap = message.type === MessageType.MsgSnap
      this.#inFlight.push(isSnap ? { ...message, snapshot: member.snapshot() } : message)
    }
    while (this.#inFlight.length > inFlightMax) this.#drop(this.#takeInFlight())
  }

  #drainReadies(driver: MemberDriver): void {
    while (driver.ready || driver.member.node.hasReady()) this.#advance(driver)
  }

  #deliverOne(): void {
    if (this.#inFlight.length === 0) return
    const message = this.#takeInFlight()
    const fate = this.#random(10)
    if (fate === 0) this.#drop(message)
    else if (fate === 1) this.#inFlight.push(message, message)
    else this.#deliver(message)
  }

  #deliver(message: Message): void {
    const { from, to, type } = message
    if (this.#partitionOf(from) !== this.#partitionOf(to)) {
      this.#drop(message)
      return
    }
    this.#addTrace(() => `arrives ${describeMessage(message)}`)
    this.#driverOf(to).member.node.step(message)
    if (type === MessageType.MsgSnap) this.#driverOf(from).member.node.reportSnapshot(to, true)
  }

  /**
   * Drops a message. The transport detects a lost snapshot, because a snapshot uses its own
   * connection.
   */
  #drop({ from, to, type }: Message): void {
    if (type === MessageType.MsgSnap) this.#driverOf(from).member.node.reportSnapshot(to, false)
  }

  #propose({ member }: MemberDriver): void {
    member.node.propose(Buffer.from(`put-${this.#proposalCount++}`))
  }

  #read({ member }: MemberDriver): void {
    const name = `read-${this.#reads.size}`
    const floor = this.#applied.length
    this.#reads.set(name, { floor })
    member.node.readIndex(Buffer.from(name))
  }

  #changeMembers(): void {
    const leader = this.#leader()
    if (!leader) return
    const types = [
      ConfChangeType.ConfChangeAddNode,
      ConfChangeType.ConfChangeAddNode,
      ConfChangeType.ConfChangeAddLearnerNode,
      ConfChangeType.ConfChangeRemoveNode,
    ]
    const type = types[this.#random(types.length)] ?? ConfChangeType.ConfChangeAddNode
    const node_id = this.#randomDriver().member.id
    const isVoterLost = type !== ConfChangeType.ConfChangeAddNode
    if (isVoterLost && leader.confState.voters.length <= 2) return
    leader.node.proposeConfChange({ id: 0n, type, node_id })
  }

  #compact({ member, ready }: MemberDriver): void {
    if (ready || member.appliedIndex <= member.storage.firstIndex()) return
    const { storage, appliedIndex } = member
    member.compact(appliedIndex - this.#random(appliedIndex - storage.firstIndex()))
  }

  #partition(): void {
    this.#partitionIds.clear()
    if (this.#random(2) === 0) return
    for (const id of this.#drivers.keys()) this.#partitionIds.set(id, this.#random(2))
  }

  #crash(driver: MemberDriver): void {
    this.#addTrace(() => `${describeId(driver.member.id)} crashes`)
    driver.ready = undefined
    driver.member.restart()
  }

  #check(): void {
    for (const { member } of this.#drivers.values()) {
      this.#checkLeader(member)
      this.#checkVote(member)
      this.#checkApplied(member)
    }
  }

  /** Checks election safety (Raft §5.2) and leader completeness (§5.4). */
  #checkLeader(member: Member): void {
    const { role, term } = member.node.status()
    if (role !== 'leader' || this.#leaders.get(term) === member.id) return
    const other = this.#leaders.get(term)
    assert.equal(other, undefined, `${other} and ${member.id} both lead term ${term}`)
    this.#leaders.set(term, member.id)
    // The leader's whole log is in storage, except for the entry that it has just appended.
    const { storage } = member
    for (let index = storage.firstIndex(); index <= this.#applied.length; index++) {
      const entry =
        index <= storage.lastIndex() ? storage.entries(index, index + 1, 1)[0] : undefined
      const leaderEntry = entry && describeEntry(entry)
      assert.equal(
        leaderEntry,
        this.#applied[index - 1],
        `leader ${member.id} of term ${term} at ${index}`,
      )
    }
  }

  /** Checks that a member votes only once per term, even across crashes (Raft §5.2). */
  #checkVote({ id, storage }: Member): void {
    const { hardState } = storage.initialState()
    if (hardState.vote === 0n || this.#checkedStates.get(id) === hardState) return
    this.#checkedStates.set(id, hardState)
    const { term, vote } = hardState
    const previousVote = this.#votes.get(`${id} ${term}`)
    assert(
      previousVote === undefined || previousVote === vote,
      `${id} voted for ${previousVote} and ${vote} in ${term}`,
    )
    this.#votes.set(`${id} ${term}`, vote)
  }

  /** Checks state machine safety (Raft §5.4.3): all members apply the same entry at each index. */
  #checkApplied({ id, applied, appliedIndex }: Member): void {
    const first = appliedIndex - applied.length
    for (let index = Math.max(this.#applied.length, first); index < appliedIndex; index++) {
      this.#applied[index] = applied[index - first] ?? ''
    }
    const last = applied.length - 1
    if (last < 0) return
    // Checking the newest entry is enough, because this runs after every action and whole logs are
    // compared at the end.
    assert.equal(applied[last], this.#applied[appliedIndex - 1], `${id} applied at ${appliedIndex}`)
  }

  /**
   * Checks that reads are linearizable: the read index covers everything that any member had
   * applied before the request.
   */
  #checkReads({ readStates }: Ready): void {
    for (const { index, context } of readStates) {
      const read = this.#reads.get(context.toString())
      assert(read && index >= read.floor, `stale ${context.toString()}: ${index} < ${read?.floor}`)
      this.readCount++
    }
  }

  /**
   * Checks log matching (Raft §5.3): logs with the same term at an index are identical up to that
   * index.
   */
  checkLogs(): void {
    const logs = [...this.#drivers.values()].map(({ member }) => member)
    for (const one of logs) {
      const first = one.appliedIndex - one.applied.length
      assert.deepEqual(one.applied, this.#applied.slice(first, one.appliedIndex), `${one.id}`)
      for (const other of logs) checkMatching(one, other)
    }
  }

  #leader(): Member | undefined {
    const leaders = [...this.#drivers.values()]
      .map(({ member }) => member)
      .filter(({ node }) => node.status().role === 'leader')
    return leaders.sort((a, b) => b.node.status().term - a.node.status().term)[0]
  }

  #randomDriver(): MemberDriver {
    return this.#driverOf(BigInt(1 + this.#random(this.#drivers.size)))
  }

  #driverOf(id: bigint): MemberDriver {
    const driver = this.#drivers.get(id)
    assert(driver)
    return driver
  }

  #partitionOf(id: bigint): number {
    return this.#partitionIds.get(id) ?? 0
  }

  #takeInFlight(): Message {
    const [message] = this.#inFlight.splice(this.#random(this.#inFlight.length), 1)
    assert(message)
    return message
  }

  #addTrace(line: () => string): void {
    if (this.#keepTrace) this.#trace.push(line())
  }
}

/**
 * Checks that a vote or an acknowledged entry is on disk before its message is sent (Raft figure 2,
 * persistent state).
 */
function checkPersisted({ storage }: Member, { type, to, term, index, reject }: Message): void {
  const { hardState } = storage.initialState()
  // A message of an older term was created and became stale within the same `Ready`.
  if (reject || term !== hardState.term) return
  if (type === MessageType.MsgVoteResp) {
    assert.equal(hardState.vote, to, `vote for ${to} in term ${term} is not saved`)
  }
  if (type === MessageType.MsgAppResp) {
    assert(index <= storage.lastIndex(), `acknowledged ${index}, saved ${storage.lastIndex()}`)
  }
}

function checkMatching(one: Member, other: Member): void {
  const lo = Math.max(one.storage.firstIndex(), other.storage.firstIndex())
  let hi = Math.min(one.storage.lastIndex(), other.storage.lastIndex())
  while (hi >= lo && one.storage.term(hi) !== other.storage.term(hi)) hi--
  if (hi < lo) return
  const linesOf = ({ storage }: Member): string[] =>
    storage.entries(lo, hi + 1, 1e9).map(describeEntry)
  assert.deepEqual(linesOf(one), linesOf(other), `logs of ${one.id} and ${other.id} up to ${hi}`)
}
