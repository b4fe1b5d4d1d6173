// This module runs one holder of a lease on a machine whose clock is set and which is suspended.
// The faults come in episodes that are a TTL apart. In some seeds, an outage or a sleep also delays
// the grant, which must not cause a loss. A seed ends at the first loss, and fails if:
//
// - the holder reports the lease as held while the server does not have it;
// - the holder does not report in time that the server no longer has it;
// - the holder reports a loss after an episode that leaves it enough time to renew the lease.
//
// The holder is `lease keep-alive`, `lock`, `elect`, `put --while`, or a lease, lock, election or
// registration of the client. The server, the network and the job are models. A report is in time
// within 1.3 s of running, or for `lease keep-alive` once the server responds. A loss is allowed if
// the program reads `lost` before the confirmation.
import { Choices } from '../salvage/choices.js'
import type { Simulate } from '../seed-runner.js'
import { VirtualTime } from '../virtual-time.js'
import { type Holder, type HolderDeps, holders, queueName } from './holders.js'
import { Machine } from './machine.js'
import { connectToModel, Network } from './model-connection.js'
import { ModelServer } from './model-server.js'

const episodeCount = 5

/** The time in which a holder detects a jump of the clock, with a margin. */
const detectionMs = 300

/** The time in which a running holder must report a lease that has expired. */
const reportWithinMs = detectionMs + 1000

interface Fault {
  readonly kind: 'forward' | 'back' | 'sleep' | 'stop' | 'outage'
  readonly ms: number
}

class LeaseSimulation {
  readonly trace: string[] = []
  readonly statistics = { delayedGrants: 0, claims: 0, survivedEpisodes: 0, losses: 0 }
  failure: string | undefined
  readonly #time = new VirtualTime()
  readonly #server = new ModelServer(this.#time)
  readonly #choices: Choices
  /** The start has its own choices, so that a seed's later faults do not depend on it. */
  readonly #startChoices: Choices
  readonly #holder: Holder
  readonly #machine: Machine
  readonly #network: Network
  readonly #ttlMs: number
  #poll: Parameters<HolderDeps['offerPoll']>[0] | undefined
  /** Undefined while the holder starts or `requeues`, because it may still replace its lease. */
  #leaseId: string | undefined
  #isPolling = false
  #hasEnded = false
  #expiredAtMs: number | undefined
  #lastFaultAtMs = 0
  #episode = { forwardMs: 0, delayMs: 0, isHarmful: false }

  constructor(seed: number) {
    this.#choices = new Choices(seed)
    this.#startChoices = new Choices(seed + 100_000)
    this.#holder = holders[seed % holders.length] ?? this.#choices.pick(holders)
    this.#machine = new Machine(this.#time, this.#choices.below)
    this.#network = new Network(this.#time, this.#machine, this.#choices.pick([1, 20, 150, 400]))
    this.#ttlMs = 1000 * (this.#holder.fixedTtlSeconds ?? this.#choices.pick([12, 20, 40]))
  }

  async run(): Promise<void> {
    const { latencyMs } = this.#network
    const choices = this.#choices
    this.#log(`${this.#holder.name}, TTL ${this.#ttlMs} ms, latency ${latencyMs} ms`)
    const blocker = Buffer.from(`${queueName}/other`)
    if (this.#holder.waits) this.#server.put({ key: blocker })
    if (this.#holder.onlyRenews) this.#server.grant(String(this.#ttlMs / 1000))
    await this.#start()
    this.#time.onEvent = () => this.#checkExpiry()
    const turnEpisode = choices.below(2)
    for (let episode = 0; episode < episodeCount && !this.#hasEnded; episode++) {
      await this.#wait(choices.below(this.#ttlMs / 2))
      // A waiter gets its turn just before an episode, so that a fault delays one of the responses.
      if (episode === turnEpisode) this.#server.delete(blocker)
      await this.#wait(choices.below(5 * latencyMs))
      this.#episode = { forwardMs: 0, delayMs: 0, isHarmful: false }
      for (const fault of this.#chooseFaults(episode === turnEpisode)) await this.#inject(fault)
      await this.#wait(this.#network.outageEndsAtMs - this.#time.now)
      await this.#wait(this.#ttlMs + 3000)
      if (!this.#hasEnded) this.statistics.survivedEpisodes++
    }
    if (!this.#hasEnded && this.#holder.waits && this.statistics.claims === 0)
      this.#fail('the waiter never got its turn')
  }

  /** If the response to the grant is delayed, rather than the request, the lease may expire. */
  async #start(): Promise<void> {
    const choices = this.#startChoices
    const network = this.#network
    const isDelayed = !this.#holder.onlyRenews && choices.oneIn(3)
    const delay = isDelayed && choices.pick(['outage', 'outage in flight', 'sleep in flight'])
    const ms = choices.between(this.#ttlMs / 4, 3 * this.#ttlMs)
    if (delay) {
      this.#log(`${delay} of ${ms} ms delays the grant`)
      this.statistics.delayedGrants++
    }
    if (delay === 'outage') network.outageEndsAtMs = ms
    await this.#startHolder()
    await new Promise(setImmediate)
    if (delay === 'outage in flight') network.outageEndsAtMs = ms
    if (delay === 'sleep in flight') this.#machine.sleep(ms)
    await this.#wait((delay ? ms : 0) + 5000)
    if (!this.#holder.requeues) this.#leaseId = this.#server.newestLeaseId
  }

  async #startHolder(): Promise<void> {
    const machine = this.#machine
    const random = this.#choices
    const lost = (how: string) => this.#onLost(how)
    // A waiter of the client reports no loss: it revokes its lease and joins the queue again.
    const onRevoke = () => (this.#isQueued && !this.#hasLease()) || lost('revoked by the holder')
    const deps = { server: this.#server, network: this.#network, machine, random, onRevoke }
    const connection = await connectToModel(deps)
    const isPolled = random.oneIn(2)
    this.#holder
      .run({
        connection,
        clock: machine,
        random,
        ttlSeconds: this.#ttlMs / 1000,
        jobMs: random.pick([100, 600, 1e12, 1e12]),
        held: (how) => this.#onHeld(how),
        lost,
        finished: () => this.#onFinished(),
        offerPoll: (poll) => {
          if (!isPolled) return
          this.#poll = poll
          machine.every(random.between(100, 700), () => this.#pollHolder())
        },
      })
      .catch((error: Error) => this.#fail(`the holder threw ${error.stack}`))
    // A lock whose job has succeeded is released, which claims that the job ran under the lock.
    const { deleteRange } = connection.kv
    connection.kv.deleteRange = (...args) => {
      this.#onHeld('released')
      this.#onFinished()
      return deleteRange(...args)
    }
  }

  /** A long sleep matters most at a waiter's turn, after a step back, and during an outage. */
  #chooseFaults(isTurn: boolean): Fault[] {
    const choices = this.#choices
    const ttlMs = this.#ttlMs
    const longSleep = { kind: 'sleep', ms: 2 * ttlMs } as const
    if (isTurn && this.#holder.waits && choices.oneIn(2)) return [longSleep]
    if (choices.oneIn(15)) return [{ kind: 'back', ms: 3_600_000 }, longSleep]
    if (choices.oneIn(15)) return [{ kind: 'outage', ms: 3 * ttlMs }, longSleep]
    if (this.#holder.onlyRenews && choices.oneIn(5))
      return [
        { kind: 'outage', ms: 2000 },
        { kind: 'forward', ms: 3_600_000 },
      ]
    return Array.from({ length: choices.between(1, 3) }, () => {
      const kind = choices.pick(['forward', 'forward', 'back', 'sleep', 'stop', 'outage'] as const)
      const isStep = kind === 'forward' || kind === 'back'
      const ms = choices.weighted([
        [isStep ? 1 : 3, choices.between(100, ttlMs / 10)],
        [1, choices.between(ttlMs / 2, ttlMs)],
        [isStep ? 3 : 1, choices.between(ttlMs, kind === 'outage' ? 2 * ttlMs : 3_600_000)],
      ])
      return { kind, ms }
    })
  }

  async #inject({ kind, ms }: Fault): Promise<void> {
    if (this.#hasEnded) return
    const choices = this.#choices
    // No process can detect a sleep that a step backward cancels between two readings of the clock.
    if (kind === 'back') await this.#wait(detectionMs)
    this.#log(`${kind} ${ms} ms`)
    this.#assessFault({ kind, ms })
    if (kind === 'forward' || kind === 'back') this.#machine.step(kind === 'back' ? -ms : ms)
    else if (kind !== 'outage') this.#machine[kind](ms)
    else this.#network.outageEndsAtMs = Math.max(this.#network.outageEndsAtMs, this.#time.now + ms)
    // The program may run before any timer does.
    this.#machine.receive(() => this.#pollHolder())
    await this.#wait(this.#machine.resumesAtMs + 3 - this.#time.now)
    await this.#wait((kind === 'back' ? detectionMs : 0) + choices.below(900))
  }

  /** Decides whether the holder may lose its lease in this episode. */
  #assessFault({ kind, ms }: Fault): void {
    const episode = this.#episode
    if (kind === 'back') return
    this.#lastFaultAtMs = this.#time.now
    if (kind === 'forward') episode.forwardMs += ms
    else episode.delayMs += ms
    // A delay may also prevent the confirmation that a large step requires.
    const needsConfirmation = episode.forwardMs > this.#ttlMs / 4 && !this.#holder.onlyRenews
    episode.isHarmful = episode.delayMs > (needsConfirmation ? 0 : this.#ttlMs / 5)
  }

  #pollHolder(): void {
    if (this.#poll === undefined) return
    this.#isPolling = this.#poll.mayGiveUp
    if (this.#poll.isHeld()) this.#onHeld(undefined)
    this.#isPolling = false
  }

  #onHeld(how: string | undefined): void {
    if (this.#hasEnded) return
    if (how !== undefined) this.#log(`held: ${JSON.stringify(how)}`)
    this.statistics.claims++
    if (!this.#hasLease()) this.#fail('an expired lease was reported as held')
  }

  #onLost(how: string): void {
    if (this.#hasEnded) return
    this.#log(`lost: ${how}`)
    const { isHarmful, forwardMs } = this.#episode
    const isGivenUpByPoll = this.#isPolling && forwardMs > this.#ttlMs / 4
    if (!isHarmful && !isGivenUpByPoll) this.#fail('a healthy lease was lost')
    this.statistics.losses++
    this.#hasEnded = true
  }

  #onFinished(): void {
    this.#hasEnded = true
  }

  #checkExpiry(): void {
    if (this.#hasEnded || this.#isQueued || this.#hasLease()) return
    this.#expiredAtMs ??= this.#time.now
    const { outageEndsAtMs, latencyMs } = this.#network
    const sinceMs = Math.max(this.#expiredAtMs, this.#machine.resumesAtMs, this.#lastFaultAtMs)
    // A holder that waits for the server may first have to repeat a renewal that has timed out.
    const deadlineMs = this.#holder.onlyRenews
      ? Math.max(sinceMs, outageEndsAtMs) + reportWithinMs + 4 * latencyMs
      : sinceMs + reportWithinMs
    if (this.#time.now > deadlineMs) this.#fail('an expired lease was not reported in time')
  }

  /** Such a waiter holds nothing, so it need not report that its lease has expired. */
  get #isQueued(): boolean {
    return this.#holder.requeues === true && this.statistics.claims === 0
  }

  #hasLease(): boolean {
    return this.#server.hasLease(this.#leaseId ?? this.#server.newestLeaseId)
  }

  #wait(ms: number): Promise<void> {
    return this.#time.runUntil(this.#time.now + Math.max(0, ms), () => this.#hasEnded)
  }

  #log(text: string): void {
    this.trace.push(`${this.#time.now} ${text}`)
  }

  #fail(reason: string): void {
    if (!this.#hasEnded) this.failure = `${this.#holder.name}: ${reason} at ${this.#time.now} ms`
    this.#hasEnded = true
  }
}

export const simulateLeases: Simulate = async (seed) => {
  const simulation = new LeaseSimulation(seed)
  await simulation.run()
  return simulation
}
