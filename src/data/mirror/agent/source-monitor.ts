// `SourceMonitor` samples the revision of the source. Each sample checks for a restore, and gives a
// revision its time: the lag of a copy is the age of the newest sample that the copy covers.
// Its times are the steady times of `ReachedTimes`.

import type { Mirror } from '../mirror.js'
import type { Position, SourceIdentity } from '../position.js'
import { type Sample, sampleSource } from '../source-checks.js'
import type { ReachedTimes } from './reached-times.js'

/** Beyond this number, every other sample is dropped, which can only overstate the lag. */
const maxSamples = 1000

export class SourceMonitor {
  readonly #mirror: Mirror
  readonly #times: ReachedTimes
  #identity: SourceIdentity
  #samples: Sample[] = []
  #reachedMs: number | undefined

  constructor({ mirror, times }: { mirror: Mirror; times: ReachedTimes }, position: Position) {
    const { clusterId, seenRevision, appliedIndexOffset, reachedMs } = position
    this.#mirror = mirror
    this.#identity = { clusterId, seenRevision, appliedIndexOffset }
    this.#times = times
    this.#reachedMs = times.toSteady(reachedMs)
  }

  get identity(): SourceIdentity {
    return this.#identity
  }

  /** Returns the current revision. Throws ResetRequiredError if the source has another history. */
  async sample(): Promise<number> {
    // This is read first, so that a step during the request can only overstate the lag.
    const { setBackMs } = this.#times
    const sample = await sampleSource(this.#mirror, this.#identity)
    const seenRevision = Math.max(this.#identity.seenRevision, sample.identity.seenRevision)
    this.#identity = { ...this.#identity, ...sample.identity, seenRevision }
    if (this.#samples.push({ ...sample, timeMs: sample.timeMs + setBackMs }) > maxSamples) {
      this.#samples = this.#samples.filter((_, index) => index % 2 === 0)
    }
    return sample.identity.seenRevision
  }

  /** Records a revision that a watch has delivered. */
  observe(revision: number): void {
    if (revision <= this.#identity.seenRevision) return
    this.#identity = { ...this.#identity, seenRevision: revision }
  }

  /** Returns the time up to which a copy at `revision` is complete, if it is known. */
  reachedMsAt(revision: number): number | undefined {
    const sample = this.#samples.findLast(({ identity }) => identity.seenRevision <= revision)
    return sample?.timeMs ?? this.#reachedMs
  }

  /** Drops the samples that are no longer needed once the copy has reached `revision`. */
  discardUpTo(revision: number): void {
    this.#reachedMs = this.reachedMsAt(revision)
    this.#samples = this.#samples.filter(({ identity }) => identity.seenRevision > revision)
  }
}
