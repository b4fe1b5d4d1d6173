// This module runs one deterministic simulation of a cluster. The seed decides the number of
// members, the faults and their timing, and the client requests, so a run replays exactly. Faults
// are injected for a while; then they stop, and the cluster must make progress and converge.
//
// The seed also varies the settings. Members keep few entries for slow followers, so that snapshots
// are frequent, and log files may be small, so that crashes also happen between two files. Some
// seeds run without pre-vote, or send only one entry in each append.
//
// A member runs all production code behind its ports. The clock, the files, randomness and the
// transport are simulated, and of the HTTP requests between members only that for the member list
// is served. A crash keeps arbitrary sectors of unsynced data. Beside the invariants of checks.ts,
// these must hold:
//
// - No member fails without a fault that explains it, and one with a corrupted or lost disk does
//   not rejoin.
// - A response has the revision at which its request took effect, and revisions never decrease.
// - No key disappears before its lease expires, and a lease that is not renewed expires.
// - A watcher receives every revision once, in order and complete, unless it was compacted.
// - After the faults stop, every client makes progress, every acknowledged write exists, and the
//   history of each key is linearizable. A search of more than 500,000 steps counts as undecided.
import assert from 'node:assert/strict'
import { Log } from '../../src/server/raft/log.js'
import type { RecoveredMember } from '../../src/server/recovery/recover.js'
import { crc32c } from '../../src/storage/crc32c.js'
import { seededRandom } from '../support/values/seeded-random.js'
import { checkAcknowledgedWrites, InvariantChecker } from './checks.js'
import { SimulatedClient } from './client.js'
import { SimulatedCluster } from './cluster.js'
import { Nemesis } from './faults.js'
import { History } from './history.js'
import { LeaseClient } from './lease-client.js'
import { Ledger } from './ledger.js'
import { Lister } from './lister.js'
import { perfectNetwork } from './network.js'
import { patchMethod } from './replace.js'
import { lateVotes, oldEntry, type Scenario, ScenarioRunner, scenarios } from './scenarios.js'
import { VirtualTime } from './virtual-time.js'
import { WatchLog } from './watch-log.js'
import { Watcher } from './watcher.js'

export interface SimulationOptions {
  /** Records one trace line per event. */
  keepTrace?: boolean
  /** A scripted fault scenario to start with. By default the seed chooses one or none. */
  plot?: Scenario
  /** Replaces parts of a member's recovered state, so that mutation tests can inject bugs. */
  bend?(recovered: RecoveredMember): void
}

export interface SimulationResult {
  seed: number
  /** Undefined: all checks passed. */
  failure: string | undefined
  trace: readonly string[]
  /** A checksum of the run, which is the same for the same seed. */
  digest: number
  statistics: Record<string, number>
}

const faultsMs = 12_000
/** The time that a scenario gets before random faults start. */
const scenarioMs = 8_000
const settleMs = 60_000
const logCheckMs = 500
/** The maximum number of trace lines. Older lines are dropped. */
const traceMax = 200_000

export async function simulate(
  seed: number,
  options: SimulationOptions = {},
): Promise<SimulationResult> {
  const simulation = new Simulation(seed, options)
  const restorers = [
    patchMethod(Log.prototype, 'entriesFrom', (original) => {
      return function (this: Log, lo, bytesMax) {
        return original.call(this, lo, Math.min(bytesMax, simulation.messageBytesMax))
      }
    }),
  ]
  try {
    return await simulation.run()
  } finally {
    for (const each of restorers.reverse()) each()
  }
}

class Simulation {
  readonly #seed: number
  readonly #time = new VirtualTime()
  readonly #random: (limit: number) => number
  readonly #checks = new InvariantChecker()
  readonly #ledger = new Ledger()
  readonly #history = new History()
  readonly #cluster: SimulatedCluster
  /** The initial number of members. */
  readonly #size: number
  readonly #clients: SimulatedClient[]
  readonly #leaseClients: LeaseClient[]
  readonly #watchers: Watcher[]
  readonly #lister: Lister
  readonly #watchLog = new WatchLog()
  readonly #trace: string[] = []
  readonly #keepTrace: boolean
  /**
   * The size limit of an append message. A limit of 1 allows a single entry, as if each entry
   * filled a message.
   */
  readonly messageBytesMax: number
  readonly #scenario: Scenario | undefined
  #scenarioRunner: ScenarioRunner | undefined
  #isSettling = false
  #failure: Error | undefined
  #digest = 0

  constructor(seed: number, { keepTrace = false, plot, bend = () => {} }: SimulationOptions) {
    this.#seed = seed
    this.#random = seededRandom(seed)
    this.#keepTrace = keepTrace
    const random = this.#random
    const chosen = random(4) === 0 ? scenarios[random(scenarios.length)] : undefined
    this.#scenario = plot ?? chosen
    const isSingle = this.#scenario === oldEntry || random(3) === 0
    this.messageBytesMax = isSingle ? 1 : Number.POSITIVE_INFINITY
    this.#size = this.#scenario !== undefined || random(3) === 0 ? 5 : 3
    this.#cluster = new SimulatedCluster({
      time: this.#time,
      random,
      size: this.#size,
      note: (line) => this.#note(line),
      onFailure: ({ name }, error) => {
        this.#failure ??= new Error(`${name} failed: ${error.stack}`)
      },
      bend: (recovered) => {
        this.#ledger.follow(recovered)
        bend(recovered)
      },
      snapshotCatchupEntries: [3, 10, 50][random(3)] ?? 10,
      preVote: this.#scenario !== lateVotes && random(3) > 0,
      segmentBytes: [2_000, 10_000, 64_000_000][random(3)] ?? 2_000,
      snapshotCount: [10, 40, 10_000][random(3)] ?? 40,
      connectionAgeMs: [0, 5_000][random(2)] ?? 0,
    })
    const { network, members } = this.#cluster
    network.onSend = (message) => this.#checks.onSend(message)
    const keys = ['a', 'b', 'c', 'd'].slice(0, 1 + random(4))
    const valueBytes = [0, 600][random(2)] ?? 0
    const records = { history: this.#history, ledger: this.#ledger }
    this.#clients = Array.from({ length: 2 + random(4) }, (_, at) => {
      const clientDeps = { ...records, time: this.#time, random, keys, valueBytes }
      const note = (line: () => string) => this.#note(line)
      return new SimulatedClient({
        ...clientDeps,
        name: `c${at + 1}`,
        members: () => members,
        note,
      })
    })
    const note = (line: () => string) => this.#note(line)
    const commonDeps = { ...records, time: this.#time, random, members: () => members, note }
    this.#leaseClients = Array.from({ length: 1 + random(2) }, (_, at) => {
      return new LeaseClient({ ...commonDeps, name: `t${at + 1}` })
    })
    const watched = [undefined, undefined, keys[0]].slice(0, 1 + random(3))
    this.#watchers = watched.map((key, at) => {
      return new Watcher({ ...commonDeps, name: `w${at + 1}`, key, log: this.#watchLog })
    })
    this.#lister = new Lister({ ...commonDeps, name: 'l' })
    this.#time.onEvent = () => {
      this.#checks.check(members)
      this.#scenarioRunner?.advance()
    }
  }

  async run(): Promise<SimulationResult> {
    let failure: Error | undefined
    try {
      await this.#injectFaults()
      await this.#settle()
      this.#checkEnd()
    } catch (error) {
      failure = error as Error
    }
    failure = this.#failure ?? failure
    const figures = this.#statistics()
    for (const member of this.#cluster.members) member.crash()
    return {
      seed: this.#seed,
      failure: failure && `${failure.message}\n${failure.stack}`,
      trace: this.#trace,
      digest: this.#digest,
      statistics: figures,
    }
  }

  async #injectFaults(): Promise<void> {
    this.#cluster.start()
    const all = [...this.#clients, ...this.#leaseClients, ...this.#watchers, this.#lister]
    for (const each of all) each.start()
    await this.#runScenario()
    const nemesis = new Nemesis(this.#cluster, this.#random)
    this.#checks.onLeader = () => nemesis.onLeader()
    this.#checks.onVote = (from) => nemesis.onVote(from)
    nemesis.start()
    await this.#runUntil(this.#time.now + faultsMs)
    nemesis.isStopped = true
  }

  async #runScenario(): Promise<void> {
    if (this.#scenario === undefined) return
    this.#note(() => `plot: ${this.#scenario?.name}`)
    const runner = new ScenarioRunner(this.#scenario, this.#cluster, this.#random)
    this.#scenarioRunner = runner
    await this.#runUntil(scenarioMs, () => runner.isStopped)
    runner.stop()
  }

  /**
   * Repairs all faults, then requires every client to make progress and all members to converge.
   */
  async #settle(): Promise<void> {
    this.#note(() => 'the faults are over')
    const { network, members } = this.#cluster
    this.#isSettling = true
    network.heal()
    network.releaseAll()
    network.conditions = perfectNetwork
    for (const member of members) {
      member.resume()
      member.syncMs = 1
      member.crashesInSync = false
      if (!member.files.hasPower) member.crash()
      member.files.powerFailsAfter(Number.POSITIVE_INFINITY)
      member.files.spaceBytes = Number.POSITIVE_INFINITY
    }
    const before = this.#clients.map(({ acknowledgedWrites }) => acknowledgedWrites)
    const hasProgress = (): boolean =>
      this.#clients.every(
        ({ acknowledgedWrites }, at) => acknowledgedWrites > (before[at] ?? 0) + 3,
      )
    const until = this.#time.now + settleMs
    await this.#runUntil(until, hasProgress)
    assert(hasProgress(), `no progress after the faults:\n${this.#describe()}`)
    for (const each of [...this.#clients, ...this.#leaseClients, this.#lister])
      each.isStopped = true
    await this.#runUntil(until + settleMs, () => this.#isSettled())
    assert(this.#isSettled(), `members do not converge:\n${this.#describe()}`)
  }

  async #runUntil(ms: number, isDone: () => boolean = () => false): Promise<void> {
    while (this.#time.now < ms && !isDone()) {
      const next = Math.min(ms, this.#time.now + logCheckMs)
      await this.#time.runUntil(next, () => this.#failure !== undefined || isDone())
      if (this.#failure !== undefined) throw this.#failure
      this.#checks.checkLogs(this.#cluster.members)
      this.#updateDigest(this.#time.eventCount)
      if (this.#isSettling) for (const member of this.#cluster.members) member.start()
    }
  }

  /**
   * Returns whether all members are running and have applied everything, no lease remains, and all
   * watchers are up to date.
   */
  #isSettled(): boolean {
    const { appliedIndex } = this.#checks
    const leader = this.#cluster.leader()?.running?.service
    if (leader === undefined) return false
    const isDone = ({ id }: { id: bigint }): boolean => {
      const service = this.#cluster.members.find((each) => each.id === id)?.running?.service
      return service?.node.appliedIndex === appliedIndex && service.lessor.size === 0
    }
    const { membership, store } = leader
    return (
      membership.list().every(isDone) &&
      this.#leaseClients.every(({ isIdle }) => isIdle) &&
      this.#watchers.every((watcher) => watcher.isCurrent(store.revision))
    )
  }

  #checkEnd(): void {
    this.#checks.checkLogs(this.#cluster.members)
    const leader = this.#cluster.leader()?.running?.service
    assert(leader !== undefined)
    checkAcknowledgedWrites(leader, this.#history.acknowledged)
    this.#history.check()
    this.#watchLog.check(this.#history.acknowledged)
  }

  #describe(): string {
    return this.#cluster.members
      .map(({ name, isDown, isGone, running }) => {
        const { node, membership } = running?.service ?? {}
        const status = node?.status()
        const raft =
          status &&
          `${status.role} of ${status.term}, commit ${status.commit}, applied ${status.applied}`
        const list = membership?.list().map(({ id, isLearner }) => `${id}${isLearner ? '?' : ''}`)
        const state = isGone ? 'gone' : isDown ? 'down' : raft
        const leases = running?.service.lessor.size ?? 0
        return `  ${name} ${state} ${list?.join() ?? ''}, ${leases} leases`
      })
      .join('\n')
  }

  #statistics(): Record<string, number> {
    const { answered, unanswered, undecided } = this.#history.counts
    const { sent, lost, snapshots } = this.#cluster.network.counts
    const { leaders, hashes } = this.#checks.counts
    const tenants = sumOf(this.#leaseClients.map(({ counts }) => counts))
    const watchers = sumOf(this.#watchers.map(({ counts }) => counts))
    return {
      happened: this.#time.eventCount,
      virtualMs: Math.round(this.#time.now),
      members: this.#cluster.members.length,
      added: this.#cluster.members.length - this.#size,
      removed: this.#cluster.removedCount,
      applied: this.#checks.appliedIndex,
      leaders,
      hashes,
      answered,
      unanswered,
      undecided,
      sent,
      lost,
      snapshots,
      plots: this.#scenarioRunner?.isCompleted === true ? 1 : 0,
      damaged: this.#cluster.members.filter(({ isDamaged }) => isDamaged).length,
      lostDisks: this.#cluster.members.filter(({ lostDiskMs }) => lostDiskMs !== undefined).length,
      ...sumOf(this.#cluster.members.map(({ counts }) => counts)),
      ...tenants,
      ...this.#lister.counts,
      ...watchers,
    }
  }

  #note(line: () => string): void {
    if (!this.#keepTrace) return
    if (this.#trace.length >= traceMax) this.#trace.shift()
    this.#trace.push(`${this.#time.now.toFixed(0).padStart(6)} ${line()}`)
  }

  #updateDigest(value: number): void {
    this.#digest = crc32c(
      Buffer.from(`${value} ${this.#time.now} ${this.#checks.appliedIndex}`),
      this.#digest,
    )
  }
}

function sumOf<Name extends string>(all: readonly Record<Name, number>[]): Record<string, number> {
  const sums: Record<string, number> = {}
  for (const counts of all) {
    for (const [name, count] of Object.entries<number>(counts)) {
      sums[name] = (sums[name] ?? 0) + count
    }
  }
  return sums
}
