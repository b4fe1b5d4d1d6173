// `TestWrites` repeats the test write of `doctor` during a measurement, and records the writes that
// stall or fail.

import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import { pause } from '../../../platform/time/pause.js'
import type { CommandContext } from '../../command.js'
import type { Finding } from './finding.js'

const intervalMs = 50

/** One of many writes may be slow by chance, but not for half of the default election timeout. */
const stallMs = 500

type Environment = Pick<CommandContext, 'clock' | 'signal'>

export class TestWrites {
  readonly #environment: Environment
  readonly #send: () => Promise<readonly Finding[]>
  #count = 0
  #slowestMs = 0
  #failures: readonly Finding[] = []

  /** `send` returns the findings of a write that has failed. */
  constructor(environment: Environment, send: () => Promise<readonly Finding[]>) {
    this.#environment = environment
    this.#send = send
  }

  /** The findings of the first write that failed. */
  get failures(): readonly Finding[] {
    return this.#failures
  }

  async repeat(durationMs: number): Promise<void> {
    const { clock } = this.#environment
    for (const deadline = clock.now() + durationMs; clock.now() < deadline; ) {
      const startMs = clock.now()
      const failures = await this.#send()
      this.#count++
      this.#slowestMs = Math.max(this.#slowestMs, clock.now() - startMs)
      if (this.#failures.length === 0) this.#failures = failures
      await pause(this.#environment, intervalMs)
    }
  }

  /** The network's round trip does not count as a stall. */
  assessStalls(roundTripMs = 0): Observation[] {
    const serverMs = this.#slowestMs - roundTripMs
    if (serverMs <= stallMs) return []
    const ms = serverMs.toFixed(0)
    const facts = { count: String(this.#count), ms, limit: String(stallMs) }
    return [{ symptom: 'writeStalled', facts }]
  }
}
