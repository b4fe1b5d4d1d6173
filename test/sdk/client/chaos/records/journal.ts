// The `Journal` of a chaos run counts what has happened, keeps the last events for a failure
// report, and collects the violations that programs find in the background.
import { setTimeout as delay } from 'node:timers/promises'

/** This limit only stops hangs. On a busy machine, recovery takes many times longer than usual. */
const waitTimeoutMs = 60_000
const pollIntervalMs = 20
const notedWaitMs = 500
const keptLineCount = 60

export class Journal {
  /** How often each fault, and each of its effects, has occurred. */
  readonly counts: Record<string, number> = {}
  readonly lines: string[] = []
  onNote: ((line: string) => void) | undefined
  readonly #violations: unknown[] = []
  /** The error codes that the faults of this round and of the previous one can cause. */
  #explainedCodes: (readonly string[])[] = []

  count(name: string, amount = 1): void {
    this.counts[name] = (this.counts[name] ?? 0) + amount
  }

  note(line: string): void {
    const timedLine = `${(performance.now() / 1000).toFixed(3)} ${line}`
    this.onNote?.(timedLine)
    this.lines.push(timedLine)
    if (this.lines.length > keptLineCount) this.lines.shift()
  }

  beginRound(codes: readonly string[]): void {
    this.#explainedCodes = [codes, ...this.#explainedCodes.slice(0, 1)]
  }

  /** Records an error that the client reported. It is a violation unless a fault explains it. */
  reportError(source: string, error: unknown, alwaysPossible: readonly string[] = []): void {
    const code = String(Reflect.get(Object(error), 'code'))
    this.note(`${source}: ${code}: ${error}`)
    this.count(`error ${code}`)
    if ([alwaysPossible, ...this.#explainedCodes].flat().includes(code)) return
    this.fail(new Error(`no fault explains this error of ${source}: ${error}`, { cause: error }))
  }

  readonly fail = (violation: unknown): void => void this.#violations.push(violation)

  throwIfViolated(): void {
    if (this.#violations.length > 0) throw this.#violations[0]
  }

  /** Waits until `isDone` returns true. Throws at once if there is a violation. */
  async waitFor(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const startMs = performance.now()
    const elapsedMs = (): number => Math.round(performance.now() - startMs)
    this.throwIfViolated()
    while (!(await isDone())) {
      if (elapsedMs() > waitTimeoutMs) throw new Error(`timed out waiting for ${what}`)
      await delay(pollIntervalMs)
      this.throwIfViolated()
    }
    if (elapsedMs() > notedWaitMs) this.note(`waited ${elapsedMs()} ms for ${what}`)
  }

  /** Waits for a promise under the rules of `waitFor`. */
  async settle<T>(what: string, promise: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([promise]).then(() => {
      isSettled = true
    })
    await this.waitFor(what, () => isSettled)
    return promise
  }
}
