// This module simulates reads at relative times from a seed, and compares them with the true
// elapsed time. The agent's clock is set forward and back, its machine is suspended, the agent is
// restarted or cut off from its cluster or bucket, and some readers have a clock of their own. Even
// seeds use a folder, and odd ones a bucket.
//
// A step while no agent runs can be detected only if the times go backward or the next agent sees
// its correction, so no other is made.
//
// Each read must return the state at the true elapsed time or name a range of revisions that
// contains it, and may be refused only across an outage or a pause of unknown length. The backup
// must count as current only while its agent is connected, and no snapshot may expire early.
import assert from 'node:assert'
import { runBackupAgent } from '../../../src/data/backup/agent/backup-agent.js'
import { JumpDetector } from '../../../src/data/backup/agent/jump-detector.js'
import { readChain } from '../../../src/data/backup/chain/chain.js'
import { findExpiredSnapshots } from '../../../src/data/backup/maintenance/retention.js'
import { summarizeChain } from '../../../src/data/backup/maintenance/status.js'
import { maxSampleAgeMs } from '../../../src/data/backup/read/timeline.js'
import { lockStore } from '../../../src/data/backup/store/lock.js'
import { openStore } from '../../../src/data/backup/store/open-store.js'
import { withMoment } from '../../../src/data/keyspace/backups/backup-moment.js'
import { SourceError, UnknownElapsedTimeError } from '../../../src/data/keyspace/sources/source.js'
import { captureLog } from '../../support/capture-log.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { VirtualTime } from '../virtual-time.js'
import { BackupCluster } from './cluster.js'
import { connectAgent } from './connection.js'
import { type Machine, SimulatedProcess } from './process.js'
import type { BackupSimulationResult } from './simulation.js'
import { createBucket, createFolder, type Storage, stallable } from './storage.js'

const stepCount = 8
const readsPerStep = 3
/** The fake bucket advances one request in each event, so events must never be far apart. */
const tickMs = 50
/** The time that an agent needs to take over the backup and to publish its first samples. */
const startupMs = 12_000
/** The time that a running agent needs to record a step and to publish that. */
const recordingMs = 3000
/** The agent's present, as a reader with another clock observes it, may be this much too early. */
const observationErrorMs = 2000
/** An age is counted from when the backup has been listed, which takes at most this long. */
const openingMs = 10 * tickMs
const hourMs = 3_600_000

/** Runs one seed. */
export async function simulateRelativeTimes(seed: number): Promise<BackupSimulationResult> {
  const storage = await (seed % 2 === 0 ? createFolder() : createBucket())
  const simulation = new RelativeTimeSimulation(seed, storage)
  const failure = await simulation.run().then(
    () => undefined,
    (error) => String(error instanceof assert.AssertionError ? error.message : error.stack),
  )
  return { failure, trace: simulation.trace, statistics: simulation.statistics }
}

class RelativeTimeSimulation {
  readonly trace: string[] = []
  readonly statistics: Record<string, number> = {}
  readonly #machine: Machine
  readonly #storage: Storage
  readonly #cluster: BackupCluster
  #agent: SimulatedProcess | undefined
  #abortController = new AbortController()
  #isBucketStalled = false
  #wallOffsetMs = Date.parse('2026-12-23T14:00:00Z')
  /** The monotonic clock does not advance while the machine is suspended. */
  #suspendedMs = 0
  /** The true time until which the elapsed time may be unknown. */
  #unknownUntil = Number.NEGATIVE_INFINITY
  /** The true time by which the agent had last been restarted. */
  #restartedAt = Number.NEGATIVE_INFINITY
  /** The true times at which the backup may have no samples. */
  readonly #outages = [{ from: Number.NEGATIVE_INFINITY, to: Number.POSITIVE_INFINITY }]
  /** A true time at which each file did not exist yet, by its name. */
  readonly #creationTimes = new Map<string, number>()
  #listedAt = 0
  #failure: unknown

  constructor(seed: number, storage: Storage) {
    const [time, random] = [new VirtualTime(), seededRandom(seed)]
    this.#machine = { time, random, wall: () => this.#wallOffsetMs + time.now }
    this.#storage = storage
    this.#cluster = new BackupCluster(time, random)
  }

  async run(): Promise<void> {
    const { random } = this.#machine
    // Each seed leaves out some faults, so that the others are also tested without them.
    const faults = Object.entries(this.#faults).filter(() => random(3) > 0)
    this.#tick(20 + random(200))
    await this.#startAgent()
    for (let step = 0; step < stepCount; step++) {
      const [name, inject] = faults[random(faults.length)] ?? []
      if (name !== undefined) this.#count(name)
      await inject?.()
      await this.#advance(recordingMs + random(6000))
      for (let read = 0; read < readsPerStep; read++) await this.#checkRead()
      await this.#checkMaintenance()
    }
    this.#agent?.lifetime.end()
  }

  readonly #faults: Readonly<Record<string, () => Promise<void>>> = {
    stepBack: async () => {
      this.#step(-this.#randomStepMs())
      await this.#checkRead({ isRecorded: false })
    },
    stepForward: async () => {
      this.#step(this.#randomStepMs())
      this.#unknownUntil = this.#machine.time.now + recordingMs
      await this.#checkRead({ isRecorded: false })
    },
    suspend: async () => {
      const { time, random } = this.#machine
      const durationMs = 3000 + random(15_000)
      this.#outages.push({ from: time.now, to: time.now + durationMs + recordingMs })
      this.#agent?.lifetime.pause(durationMs)
      this.#suspendedMs += durationMs
      this.#unknownUntil = time.now + durationMs + recordingMs
      await this.#advance(durationMs)
    },
    restart: async () => {
      await this.#stopAgent()
      await this.#checkRead()
      await this.#startAgent()
    },
    stepWhileStopped: async () => {
      await this.#stopAgent()
      this.#step(-hourMs)
      this.#unknownUntil = Number.POSITIVE_INFINITY
      await this.#checkRead()
      await this.#startAgent()
      this.#unknownUntil = this.#machine.time.now
    },
    stepDuringTakeover: async () => {
      const { time, random } = this.#machine
      await this.#stopAgent()
      time.after(1000, () => this.#step((random(2) === 0 ? -1 : 1) * this.#randomStepMs()))
      await this.#startAgent()
      this.#unknownUntil = time.now
    },
    restartOnWrongClock: async () => {
      const { time, random } = this.#machine
      const errorMs = (random(3) === 0 ? -1 : 1) * this.#randomStepMs()
      await this.#stopAgent()
      this.#step(errorMs)
      if (random(2) === 0) this.#cluster.disconnect(Number.POSITIVE_INFINITY)
      for (let count = random(2); count > 0; count--) {
        await this.#startAgent()
        await this.#stopAgent()
      }
      await this.#startAgent()
      this.#step(-errorMs)
      if (errorMs < 0) this.#unknownUntil = time.now + recordingMs
      this.#cluster.downUntilMs = 0
      await this.#advance(startupMs)
      this.#endOutages()
    },
    bucketStall: async () => {
      const { time, random } = this.#machine
      // A snapshot that is due during the stall stops the samples.
      this.#outages.push({ from: time.now, to: Number.POSITIVE_INFINITY })
      this.#isBucketStalled = true
      const stepsMs = [0, 1].map(() => (random(3) - 1) * this.#randomStepMs())
      for (const stepMs of [...stepsMs, 0]) {
        await this.#advance(recordingMs + random(5000))
        this.#step(stepMs)
      }
      this.#isBucketStalled = false
      await this.#advance(recordingMs)
      if (stepsMs.some((stepMs) => stepMs > 0)) this.#unknownUntil = time.now
      this.#endOutages()
    },
    clusterOutage: async () => {
      const { time, random } = this.#machine
      const startedAt = time.now
      this.#outages.push({ from: startedAt, to: Number.POSITIVE_INFINITY })
      this.#cluster.disconnect(Number.POSITIVE_INFINITY)
      for (let count = 1 + random(3); count > 0; count--) {
        await this.#advance(recordingMs + random(10_000))
        const stepMs = (random(3) - 1) * this.#randomStepMs()
        this.#step(stepMs)
        if (stepMs > 0) this.#unknownUntil = time.now + recordingMs
        if (random(2) === 0) {
          // The agent is told to stop before it has looked at its clock again.
          this.#abortController.abort()
          await this.#advance(recordingMs)
          await this.#stopAgent()
          await this.#startAgent()
        } else await this.#advance(recordingMs)
        for (let read = 0; read < readsPerStep; read++) await this.#checkRead()
        await this.#checkMaintenance({ disconnectedAt: startedAt })
      }
      this.#cluster.downUntilMs = 0
      await this.#advance(startupMs)
      this.#endOutages()
    },
  }

  #endOutages(): void {
    for (const outage of this.#outages) outage.to = Math.min(outage.to, this.#machine.time.now)
  }

  #randomStepMs(): number {
    const { random } = this.#machine
    return [6000 + random(20_000), hourMs, 72 * hourMs][random(3)] ?? 0
  }

  #step(stepMs: number): void {
    this.#wallOffsetMs += stepMs
    if (stepMs < 0) this.#unknownUntil = Math.max(this.#unknownUntil, this.#restartedAt)
    this.#log(`the clock steps by ${stepMs} ms`)
  }

  async #startAgent(): Promise<void> {
    const { time, random } = this.#machine
    const process = new SimulatedProcess(this.#machine)
    const clock = { ...process.clock, now: () => time.now - this.#suspendedMs }
    const log = captureLog((line) => this.#log(`agent: ${line}`))
    this.#abortController = new AbortController()
    const deps = { clock, log, signal: this.#abortController.signal }
    const access = stallable(this.#storage.access(process), async () => {
      while (this.#isBucketStalled) await process.sleep(tickMs)
    })
    const jumpDetector = new JumpDetector(clock)
    lockStore(this.#storage.path, access, { ...deps, intervalMs: 200 })
      .then(async ({ store }) =>
        runBackupAgent({
          ...deps,
          store,
          jumpDetector,
          connection: await connectAgent(this.#cluster, process),
          random: { below: random, bytes: () => Buffer.of(0, random(256), random(256)) },
          snapshotEveryMs: 30_000,
        }),
      )
      .catch((error) => {
        this.#failure ??= error
      })
    this.#agent = process
    if (time.now > 0) this.#restartedAt = time.now
    await this.#advance(startupMs)
    if (this.#cluster.isUp) this.#endOutages()
  }

  async #stopAgent(): Promise<void> {
    const { time, random } = this.#machine
    this.#agent?.lifetime.end()
    this.#agent = undefined
    this.#outages.push({ from: time.now, to: Number.POSITIVE_INFINITY })
    await this.#advance(random(10_000))
  }

  /** Reads at a random age. The read must be right, and may be refused only with a reason. */
  async #checkRead({ isRecorded } = { isRecorded: true }): Promise<void> {
    const { time, random, wall } = this.#machine
    const ageMs = recordingMs + random(random(2) === 0 ? 15_000 : time.now)
    const target = time.now - ageMs
    const isRemote = this.#agent !== undefined && this.#cluster.isUp && random(4) === 0
    const skewMs = isRemote ? (random(2) === 0 ? 1 : -1) * (100_000 + random(hourMs)) : 0
    const { clock } = new SimulatedProcess({ ...this.#machine, wall: () => wall() + skewMs })
    const spec = { path: this.#storage.path, time: `${ageMs}ms` }
    const result = await this.#complete(
      withMoment({ ...this.#storage.access(), clock }, spec, async ({ moment }) => moment.revision),
    )
    const subject = `the read at ${target} (${ageMs} ms ago, with a skew of ${skewMs} ms)`
    this.#log(`${subject}: ${result}`)
    const from = target - maxSampleAgeMs - (isRemote ? observationErrorMs : 0)
    const isRight = (revision: number): boolean =>
      this.#cluster.wasCurrent({ history: 0, revision }, { from, to: target + openingMs })
    if (typeof result === 'number') {
      this.#count(isRecorded ? 'reads' : 'readsBeforeRecording')
      return assert(isRight(result), `${subject} returned the wrong revision ${result}`)
    }
    if (!(result instanceof SourceError)) throw result
    this.#count('refusals')
    const isInOutage = this.#outages.some(
      (outage) => outage.from - recordingMs <= target && from <= outage.to,
    )
    assert(isInOutage || from <= this.#unknownUntil, `${subject} was refused: ${result.message}`)
    if (isInOutage || !(result instanceof UnknownElapsedTimeError)) return
    const [first = 0, last = first] = result.choices.map(({ name }) => Number(name.split(':')[1]))
    const named = Array.from({ length: last - first + 1 }, (_, index) => first + index)
    assert(named.some(isRight), `${subject} names the wrong revisions: ${result.message}`)
  }

  /** A backup is current only if its agent is connected, and no snapshot expires early. */
  async #checkMaintenance({ disconnectedAt }: { disconnectedAt?: number } = {}): Promise<void> {
    const { time, random, wall } = this.#machine
    const store = await openStore(this.#storage.path, this.#storage.access())
    const chain = await this.#complete(readChain(store))
    if (chain instanceof Error) throw chain
    const now = wall()
    const { failure, reachedSample } =
      summarizeChain(chain, { path: 'backup', now, verification: undefined }) ?? {}
    assert.equal(failure, undefined)
    const lagMs = now - (reachedSample?.time ?? 0)
    if (disconnectedAt === undefined) {
      assert(lagMs >= 0 && lagMs <= recordingMs, `a current backup lags by ${lagMs} ms`)
    } else {
      const outageMs = time.now - disconnectedAt
      assert(lagMs >= outageMs, `the lag is ${lagMs} ms after an outage of ${outageMs} ms`)
    }
    for (const { name } of chain.storedFiles) {
      if (!this.#creationTimes.has(name)) this.#creationTimes.set(name, this.#listedAt)
    }
    this.#listedAt = time.now - recordingMs
    const keepForMs = 1 + random(time.now)
    for (const { file } of findExpiredSnapshots(chain, { keepForMs, now })) {
      const ageMs = time.now - (this.#creationTimes.get(file) ?? time.now)
      assert(ageMs >= keepForMs, `${file} expired after ${ageMs} ms instead of ${keepForMs}`)
      this.#count('expiredSnapshots')
    }
  }

  /** Lets time pass until `task` has settled, and returns its result or its error. */
  async #complete<Result>(task: Promise<Result>): Promise<Result | Error> {
    let isSettled = false
    const result = task
      .catch((error: Error) => error)
      .finally(() => {
        isSettled = true
      })
    await this.#machine.time.runUntil(Number.POSITIVE_INFINITY, () => isSettled)
    return result
  }

  async #advance(ms: number): Promise<void> {
    const { time } = this.#machine
    await time.runUntil(time.now + ms)
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Writes to the cluster in one of `writeOneIn` ticks. */
  #tick(writeOneIn: number): void {
    const { time, random } = this.#machine
    if (random(writeOneIn) === 0) this.#cluster.write()
    time.after(tickMs, () => this.#tick(writeOneIn))
  }

  #count(name: string): void {
    this.statistics[name] = (this.statistics[name] ?? 0) + 1
    if (name in this.#faults) this.#log(name)
  }

  #log(text: string): void {
    this.trace.push(`${String(this.#machine.time.now).padStart(6)} ${text}`)
  }
}
