// This helper runs `tsctl top` on a clock whose seconds a test ends one by one, so that rates are
// exact and no real time is spent. Short timers, such as those of reconnects, run in real time.
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { run } from '../../../support/cli/run.js'

export interface SteppedClock extends Clock {
  /** Resolves when the command has taken a sample and waits for the next. */
  untilWaiting(): Promise<void>
  /** Ends the current second. */
  step(): Promise<void>
}

export function createSteppedClock(): SteppedClock {
  let nowMs = 0
  let waiting: (() => void) | undefined
  const listeners: (() => void)[] = []
  const untilWaiting = async (): Promise<void> => {
    if (waiting === undefined) await new Promise<void>((resolve) => listeners.push(resolve))
  }
  return {
    ...systemClock,
    now: () => nowMs,
    after(delayMs, callback) {
      // Timeouts must not expire on a busy machine.
      if (delayMs !== 1000) return systemClock.after(delayMs > 1000 ? 60_000 : delayMs, callback)
      // Of the timers of one second, only the wait between two samples holds the process.
      const hold = (): void => {
        waiting = callback
        for (const notify of listeners.splice(0)) notify()
      }
      return { cancel() {}, hold }
    },
    untilWaiting,
    async step() {
      await untilWaiting()
      const callback = waiting
      waiting = undefined
      nowMs += 1000
      callback?.()
    },
  }
}

/** Runs one report. Each of `seconds` is what happens in one second of it. */
export async function runSteppedTop(
  args: readonly string[],
  seconds: readonly (() => Promise<unknown>)[],
): Promise<string> {
  const clock = createSteppedClock()
  const running = run(['top', `--for=${seconds.length}s`, ...args], { connection: 'real', clock })
  const stepping = (async () => {
    for (const act of seconds) {
      await clock.untilWaiting()
      await act()
      await clock.step()
    }
  })()
  const { code, stdout, stderr } = await Promise.race([running, stepping.then(() => running)])
  if (code !== 0) throw new Error(`top ended with ${code}: ${stderr}`)
  return stdout.toString()
}

export const idle = async (): Promise<void> => {}
