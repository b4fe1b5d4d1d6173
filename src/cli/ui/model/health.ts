// health.ts: how the members are, and how they were since the screen was started: a look every few
// seconds, kept for an hour.
import { pause } from '../../../connection/retry.js'
import type { Clock } from '../../../platform/clock.js'
import type { Cluster, Sample } from './protocol.js'

export type Look = Omit<Cluster, 'samples'> & { revision: number | null }

/** Before the first look: the first keys are wanted more. */
const firstMs = 100

const pauseMs = 10_000
const watchedPauseMs = 3000
const samplesMax = 720

export class Health {
  readonly #look: () => Promise<Look>
  readonly #clock: Clock
  readonly #samples: Sample[] = []
  readonly #ticking: { cancel(): void }
  #last: Promise<Look>
  #lookedMs: number
  /** Somebody is there, and no majority. */
  isUndecided = false

  constructor(look: () => Promise<Look>, clock: Clock) {
    this.#look = look
    this.#clock = clock
    this.#lookedMs = clock.now()
    this.#last = pause({ clock }, firstMs).then(() => this.#next())
    this.#last.catch(() => undefined)
    this.#ticking = clock.every(pauseMs, () => (this.#last = this.#next()))
  }

  async cluster(): Promise<Cluster> {
    // Somebody watches: they see sooner what happens.
    if (this.#clock.now() - this.#lookedMs > watchedPauseMs) this.#last = this.#next()
    const { revision: _, ...cluster } = await this.#last
    return { ...cluster, samples: this.#samples }
  }

  close(): void {
    this.#ticking.cancel()
  }

  #next(): Promise<Look> {
    const time = this.#clock.wall()
    this.#lookedMs = this.#clock.now()
    const looking = this.#look()
    // Whoever asks is told; without anybody it is no failure.
    looking.catch(() => undefined)
    looking.then(
      ({ revision, members, state }) => {
        this.isUndecided = state === 'bad' && revision !== null
        const each = members.map(({ name, roundTripMs, raftLag, size }) => {
          const isThere = roundTripMs !== undefined && raftLag !== undefined && size !== undefined
          return [name, isThere ? { roundTripMs, raftLag, size } : null] as const
        })
        this.#add({ time, revision, members: Object.fromEntries(each) })
      },
      () => this.#add({ time, revision: null, members: {} }),
    )
    return looking
  }

  #add(sample: Sample): void {
    this.#samples.push(sample)
    if (this.#samples.length > samplesMax) this.#samples.shift()
  }
}
