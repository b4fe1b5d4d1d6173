// This module simulates a continuous backup from a seed. The agent, its connection and lock,
// `prune`, `verify` and the readers are real; the cluster, the clock and the storage are simulated.
// Each step applies one fault or lets time pass, and `BackupChecker` then checks all invariants.
//
// Even seeds write to a folder, and odd ones to a bucket. Restores of the cluster are made hard to
// detect: the log position usually does not fall, clients may reach the old revision again with an
// identical last write, and the users may differ at the same auth revision.

import assert from 'node:assert'
import { runBackupAgent } from '../../../src/data/backup/agent/backup-agent.js'
import { type Chain, readChain } from '../../../src/data/backup/chain/chain.js'
import { planPrune, removePrunedFiles } from '../../../src/data/backup/maintenance/prune.js'
import { lockStore } from '../../../src/data/backup/store/lock.js'
import { openStore } from '../../../src/data/backup/store/open-store.js'
import { hasErrorCode } from '../../../src/platform/operating-error.js'
import { captureLog } from '../../support/capture-log.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { VirtualTime } from '../virtual-time.js'
import { BackupChecker } from './checks.js'
import { BackupCluster } from './cluster.js'
import { connectAgent } from './connection.js'
import { type Damage, injectDamage } from './damage.js'
import { recordOtherBackup } from './other-cluster.js'
import { type Machine, SimulatedProcess } from './process.js'
import { type Contents, copyContents, createBucket, createFolder, type Storage } from './storage.js'
import { WallClock } from './wall-clock.js'

export interface BackupSimulationResult {
  /** The violated invariant, if there is one. */
  readonly failure: string | undefined
  readonly trace: readonly string[]
  readonly statistics: Readonly<Record<string, number>>
}

const stepCount = 24
const maxStepMs = 4000
/** The time in which a restarted agent must have made the cluster's present state restorable. */
const recoveryMs = 60_000
/** The fake bucket advances one request in each event, so events must never be far apart. */
const tickMs = 20
const ticksPerCompaction = 150
const dayMs = 24 * 60 * 60 * 1000
/** The cluster neither skips a revision nor stalls a watch, so only the client can be the cause. */
const impossibleFault = /expected revision|stopped sending changes/
const refills = ['none', 'different', 'identical'] as const

/** Runs one seed. Even seeds use a folder, and odd ones a bucket. */
export async function simulateBackup(seed: number): Promise<BackupSimulationResult> {
  const simulation = new BackupSimulation(
    seed,
    await (seed % 2 === 0 ? createFolder() : createBucket()),
  )
  const failure = await simulation.run().then(
    () => undefined,
    (error) => String(error instanceof assert.AssertionError ? error.message : error.stack),
  )
  return { failure, trace: simulation.trace, statistics: simulation.statistics }
}

interface Agent {
  readonly process: SimulatedProcess
  stop(): void
}

class BackupSimulation {
  readonly trace: string[] = []
  readonly #machine: Machine
  readonly #storage: Storage
  readonly #cluster: BackupCluster
  readonly #wallClock: WallClock
  readonly #checker: BackupChecker
  readonly #keepForMs: number
  /** With frequent compactions, a snapshot has few old revisions and cannot replace another. */
  readonly #isAutoCompacting: boolean
  readonly #faultCounts: Record<string, number> = {}
  #agents: Agent[] = []
  #hadTwoAgents = false
  #hasPruned = false
  /** It is false between two restores that have no write between them, and at the end. */
  #isWriting = true
  #isMixtureDue = false
  /** The files of another cluster's backup. */
  #otherBackup: Contents | undefined
  /** The first failure of a command that runs concurrently with the steps. */
  #failure: unknown

  constructor(seed: number, storage: Storage) {
    const [time, random] = [new VirtualTime(), seededRandom(seed)]
    const wallClock = new WallClock(time)
    this.#machine = { time, random, wall: () => wallClock.at(time.now) }
    this.#storage = storage
    this.#wallClock = wallClock
    this.#cluster = new BackupCluster(time, random)
    if (random(3) === 0) this.#cluster.settings.version = '3.4.23'
    this.#isAutoCompacting = random(2) === 0
    this.#keepForMs = 5000 + random(15_000)
    const deps = { cluster: this.#cluster, wallClock, keepForMs: this.#keepForMs }
    this.#checker = new BackupChecker({ ...this.#machine, ...deps })
  }

  get statistics(): Record<string, number> {
    return { ...this.#faultCounts, ...this.#checker.counts }
  }

  async run(): Promise<void> {
    const { random } = this.#machine
    // Each seed leaves out some faults, so that the others are also tested without them.
    const faults = Object.entries(this.#faults).filter(() => random(4) > 0)
    const damageOneIn = random(3) === 0 ? Number.POSITIVE_INFINITY : 3 + random(10)
    this.#tick(10 + random(60))
    this.#startAgent()
    try {
      for (let step = 0; step < stepCount; step++) {
        if (!this.#isWriting) this.#count('secondRestore', this.#restore())
        const [name, inject] = faults[random(faults.length)] ?? []
        if (name !== undefined) this.#count(name, inject?.())
        if (this.#liveAgents.length === 0 && random(3) > 0) this.#startAgent()
        const state = await this.#advance(random(maxStepMs))
        // Until our backup can restore something, a mixture is just the other cluster's backup.
        if (this.#isMixtureDue && state.newest) await this.#checkMixture(state.contents)
        if (random(1000) < 1000 / damageOneIn) await this.#damage(state)
      }
      await this.#checkRecovery()
    } finally {
      for (const { process } of this.#agents) process.lifetime.end()
    }
  }

  readonly #faults: Readonly<Record<string, () => unknown>> = {
    kill: () => this.#liveAgents[0]?.process.killAfter(this.#machine.random(40)),
    stop: () => this.#liveAgents[0]?.stop(),
    secondWriter: () => {
      // A suspended agent does not write, so the second one takes over.
      if (this.#machine.random(2) === 0) this.#liveAgents[0]?.process.lifetime.pause(9000)
      this.#startAgent()
    },
    setClock: () => this.#wallClock.set(this.#machine.random),
    compact: () => this.#cluster.compact(),
    restore: () => (this.#machine.random(2) === 0 ? this.#restore() : 'skipped'),
    changeUsers: () => this.#cluster.changeUsers(),
    regrant: () => this.#cluster.regrant(),
    mixFiles: () => {
      this.#isMixtureDue = true
    },
    prune: () => this.#startCommand((process) => this.#prune(process)),
    copy: () => this.#startCommand((process) => this.#copy(process)),
    read: () =>
      this.#startCommand(async (process) => {
        const reader = this.#checker.readerOf(this.#storage, process)
        await this.#checker.read(reader, this.#storage.path)
        // Damage that appears while `verify` runs may end it with an error.
        await this.#checker.verify(reader, this.#storage.path).catch((error) => {
          if (!this.#checker.isDamaged) throw error
        })
      }),
  }

  /** Restores the cluster. One restore in three is followed by another, with no write between. */
  #restore(): string {
    const { random } = this.#machine
    const { revision: current } = this.#cluster.position
    const revision = [1, current][random(5)] ?? 1 + random(current)
    const isRepeated = this.#isWriting && random(3) === 0
    const refill = isRepeated ? 'none' : (refills[random(refills.length)] ?? 'none')
    const options = { isVisible: random(3) === 0, refill }
    this.#cluster.restore(revision, options)
    if (random(2) === 0) this.#cluster.replaceUsers()
    this.#isWriting = !isRepeated
    return `to revision ${revision}, ${JSON.stringify(options)}`
  }

  #count(fault: string, detail: unknown): void {
    this.#faultCounts[fault] = (this.#faultCounts[fault] ?? 0) + 1
    this.#log(typeof detail === 'string' ? `${fault}: ${detail}` : fault)
  }

  #log(text: string): void {
    this.trace.push(`${String(this.#machine.time.now).padStart(6)} ${text}`)
  }

  /** Writes to the cluster in one of `writeOneIn` ticks. */
  #tick(writeOneIn: number): void {
    const { time, random } = this.#machine
    if (this.#isWriting && random(writeOneIn) === 0) this.#cluster.write()
    if (this.#isAutoCompacting && random(ticksPerCompaction) === 0) this.#cluster.compact()
    time.after(tickMs, () => this.#tick(writeOneIn))
  }

  get #liveAgents(): Agent[] {
    return this.#agents.filter(({ process }) => !process.lifetime.hasEnded)
  }

  /** Starts `backup follow`. It may end only because another agent writes. */
  #startAgent(
    { snapshotEveryMs } = { snapshotEveryMs: 3000 + this.#machine.random(12_000) },
  ): void {
    const { random } = this.#machine
    const abortController = new AbortController()
    const { signal } = abortController
    const number = this.#agents.length
    const log = captureLog((line) => {
      this.#log(`agent ${number}: ${line}`)
      if (impossibleFault.test(line)) this.#failure ??= new assert.AssertionError({ message: line })
    })
    const slowOneIn = random(2) === 0 ? 4 : 100
    const keepForMs = random(2) === 0 ? this.#keepForMs : undefined
    this.#hasPruned ||= keepForMs !== undefined
    const historyId = () => Buffer.of(this.#cluster.position.history, random(256), random(256))
    const follow = async (process: SimulatedProcess): Promise<void> => {
      const { clock } = process
      const { path } = this.#storage
      const access = this.#storage.access(process)
      const intervalMs = [200, 1000][random(2)] ?? 0
      const { store, unlock } = await lockStore(path, access, { clock, intervalMs, signal, log })
      const running = runBackupAgent({
        store,
        readStore: await openStore(path, access),
        connection: await connectAgent(this.#cluster, process, {
          waitToSend: () =>
            random(slowOneIn) === 0 ? process.sleep(random(1500)) : process.delay(),
          // The agent asks for fragments after a response that exceeds this limit.
          ...(random(2) === 0 && { receiveMaxBytes: 600 }),
        }),
        random: { below: random, bytes: historyId },
        snapshotEveryMs,
        clock,
        signal,
        log,
        keepForMs,
      })
      await running.finally(unlock)
    }
    const process = this.#startCommand((started) =>
      follow(started).catch((error) => {
        log.error(`ends: ${error.message}`)
        const isRefused = hasErrorCode(error, 'secondWriter', 'invalidBackupFolder')
        if (!isRefused && !signal.aborted && !this.#isRemovedFile(error)) throw error
      }),
    )
    this.#agents.push({ process, stop: () => abortController.abort() })
    this.#hadTwoAgents ||= this.#liveAgents.length > 1
  }

  /** A file can be removed or pruned between the listing and the read of a command. */
  #isRemovedFile(error: NodeJS.ErrnoException): boolean {
    return error.code === 'ENOENT' && (this.#checker.isDamaged || this.#hasPruned)
  }

  #startCommand(command: (process: SimulatedProcess) => Promise<unknown>): SimulatedProcess {
    const process = new SimulatedProcess(this.#machine)
    process
      .sleep(0)
      .then(() => command(process))
      .catch((error) => {
        this.#failure ??= error
      })
      .finally(() => process.lifetime.end())
    return process
  }

  async #prune(process: SimulatedProcess): Promise<void> {
    const { random, wall } = this.#machine
    this.#hasPruned = true
    const store = await openStore(this.#storage.path, this.#storage.access(process))
    try {
      const retention = { keepForMs: this.#keepForMs, now: wall() }
      const plan = await planPrune(store, await readChain(store), retention)
      this.#log(`prunes ${plan.files.map(({ name }) => name)}: ${[...plan.problems, plan.reason]}`)
      if (random(3) === 0) process.killAfter(random(plan.files.length))
      await removePrunedFiles(store, plan)
    } catch (error) {
      if (!(error instanceof Error && this.#isRemovedFile(error))) throw error
    }
  }

  /** Copies the backup to a folder while it is written. */
  async #copy(process: SimulatedProcess): Promise<void> {
    const pause = () => process.sleep(this.#machine.random(100))
    const copy = await createFolder(await copyContents(this.#storage, pause))
    const reader = this.#checker.readerOf(copy)
    await this.#checker.read(reader, copy.path)
    // A copy that overlaps with pruning may have a snapshot without its changes, and says so.
    if (!this.#hasPruned) await this.#checker.verify(reader, copy.path)
  }

  async #advance(ms: number) {
    const { time } = this.#machine
    await time.runUntil(time.now + ms, () => this.#failure !== undefined)
    if (this.#failure !== undefined) throw this.#failure
    return this.#check(undefined)
  }

  async #check(damage: Damage | undefined) {
    const contents = await copyContents(this.#storage)
    const result = await this.#checker.check(contents, { damage, hadTwoAgents: this.#hadTwoAgents })
    this.#hadTwoAgents = this.#liveAgents.length > 1
    return { contents, ...result }
  }

  async #checkMixture(contents: Contents): Promise<void> {
    this.#isMixtureDue = false
    this.#otherBackup ??= await recordOtherBackup(this.#machine)
    await this.#checker.checkMixture(contents, this.#otherBackup)
  }

  async #damage(state: { contents: Contents; chain: Chain }): Promise<void> {
    const damage = await injectDamage({
      ...state,
      storage: this.#storage,
      random: this.#machine.random,
    })
    if (damage === undefined) return
    this.#count('damage', damage.description)
    await this.#check(damage)
  }

  /**
   * Once the faults are over, an agent makes the present restorable without an operator: its keys,
   * users and TTLs. It takes no periodic snapshot, which would hide what the agent has forgotten.
   */
  async #checkRecovery(): Promise<void> {
    const { random } = this.#machine
    for (const { process } of this.#agents) process.lifetime.end()
    if (random(2) === 0) this.#cluster.write()
    this.#isWriting = false
    await this.#awaitRestorablePresent()
    if (random(3) > 0) return
    // Neither of these changes shows in a lease ID or in the auth revision.
    if (random(2) === 0) {
      this.#cluster.regrant()
      await this.#awaitRestorablePresent()
      this.#cluster.regrant()
    } else {
      this.#cluster.restore(this.#cluster.position.revision, { isVisible: false, refill: 'none' })
      this.#cluster.replaceUsers()
    }
    await this.#awaitRestorablePresent()
  }

  async #awaitRestorablePresent(): Promise<void> {
    const { time } = this.#machine
    let missing: string | undefined
    for (const deadline = time.now + recoveryMs; time.now < deadline; ) {
      if (this.#liveAgents.length === 0) this.#startAgent({ snapshotEveryMs: dayMs })
      const { contents } = await this.#advance(maxStepMs)
      missing = await this.#checker.findMissingState(contents)
      if (missing === undefined) return
    }
    assert.fail(`the present state did not become restorable: a restore lacks ${missing}`)
  }
}
