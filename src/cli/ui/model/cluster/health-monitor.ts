// `HealthMonitor` polls the status of the cluster's members every few seconds while the UI runs,
// and keeps the last `maxSamples` results for the charts.

import type { Clock } from '../../../../platform/time/clock.js'
import { pause } from '../../../../platform/time/pause.js'
import type { ClusterHealth, HealthSample, Outage } from '../protocol.js'

export interface HealthPoll extends Omit<ClusterHealth, 'samples'> {
  /** It is null if no member has returned its status. */
  revision: number | null
  /** Why the cluster cannot be followed, if that is so. */
  problem: Outage['cause'] | undefined
}

/** The delay before the first poll, which gives priority to loading the first keys. */
const firstPollDelayMs = 100

const backgroundIntervalMs = 10_000
const foregroundIntervalMs = 3000
const maxSamples = 720

export class HealthMonitor {
  readonly #poll: () => Promise<HealthPoll>
  readonly #clock: Clock
  readonly #samples: HealthSample[] = []
  readonly #timer: { cancel(): void }
  #latestPoll: Promise<HealthPoll>
  #polledAtMs: number
  #hasNoQuorum = false

  constructor(poll: () => Promise<HealthPoll>, clock: Clock) {
    this.#poll = poll
    this.#clock = clock
    this.#polledAtMs = clock.now()
    this.#latestPoll = pause({ clock }, firstPollDelayMs).then(() => this.#startPoll())
    this.#latestPoll.catch(() => undefined)
    this.#timer = clock.every(backgroundIntervalMs, () => (this.#latestPoll = this.#startPoll()))
  }

  /** Whether the last poll reached a member but found no quorum. */
  get hasNoQuorum(): boolean {
    return this.#hasNoQuorum
  }

  /** Returns the result of the latest poll, together with the retained samples. */
  async getHealth(): Promise<ClusterHealth> {
    // A UI is displaying the status, so poll more often than the background timer does.
    if (this.#clock.now() - this.#polledAtMs > foregroundIntervalMs)
      this.#latestPoll = this.#startPoll()
    const { revision: _, problem: _problem, ...cluster } = await this.#latestPoll
    return { ...cluster, samples: this.#samples }
  }

  close(): void {
    this.#timer.cancel()
  }

  #startPoll(): Promise<HealthPoll> {
    const time = this.#clock.wall()
    this.#polledAtMs = this.#clock.now()
    const pendingPoll = this.#poll()
    // Callers of `getHealth()` receive the error of a failed poll. The second handler also prevents
    // an unhandled rejection when there is no such caller.
    pendingPoll.then(
      ({ revision, members, problem }) => {
        this.#hasNoQuorum = problem === 'noQuorum'
        const memberEntries = members.map(({ name, roundTripMs, raftLag, size }) => {
          const hasResponded =
            roundTripMs !== undefined && raftLag !== undefined && size !== undefined
          return [name, hasResponded ? { roundTripMs, raftLag, size } : null] as const
        })
        this.#addSample({ time, revision, members: Object.fromEntries(memberEntries) })
      },
      () => this.#addSample({ time, revision: null, members: {} }),
    )
    return pendingPoll
  }

  #addSample(sample: HealthSample): void {
    this.#samples.push(sample)
    if (this.#samples.length > maxSamples) this.#samples.shift()
  }
}
