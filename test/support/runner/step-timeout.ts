// This module limits the time of each step of a long scenario, instead of their sum. A starved
// machine makes steady progress, but would exceed a limit for the whole test.

/** This is the usual timeout of a whole test. */
const stepTimeoutMs = 300_000

/** Runs a scenario that names each step as it begins. Its test needs the option `timeout: 0`. */
export function withStepTimeout(
  scenario: (beginStep: (name: string) => void) => Promise<void>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let step = 'the setup'
    const timer = setTimeout(() => reject(new Error(`timed out in ${step}`)), stepTimeoutMs)
    const beginStep = (name: string): void => {
      step = name
      timer.refresh()
    }
    scenario(beginStep)
      .finally(() => clearTimeout(timer))
      .then(resolve, reject)
  })
}
