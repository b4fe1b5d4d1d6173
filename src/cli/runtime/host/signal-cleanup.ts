// This module implements `Files.cleanUpOnSignal()`. The process still ends by the signal itself,
// because systemd takes that for a clean stop, but exit code 143 for a failure.

const signals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM']
const cleanUps = new Set<() => Promise<void>>()

/** PID 1 cannot be ended by a signal, and always has the listener of `exitOnSignals()`. */
const isInit = process.pid === 1

export function cleanUpOnSignal(cleanUp: () => Promise<void>): () => void {
  // This listener comes first, because that of a command may remove itself when it runs.
  if (cleanUps.size === 0) for (const signal of signals) process.prependListener(signal, onSignal)
  cleanUps.add(cleanUp)
  return () => {
    cleanUps.delete(cleanUp)
    // Only the default action can interrupt long synchronous work that may follow.
    if (cleanUps.size === 0) for (const signal of signals) process.off(signal, onSignal)
  }
}

function onSignal(signal: NodeJS.Signals): void {
  // A command that catches the signal ends by itself, and cleans up on its way.
  if (process.listenerCount(signal) > (isInit ? 2 : 1)) return
  void Promise.allSettled([...cleanUps].map((cleanUp) => cleanUp())).then(() => {
    process.off(signal, onSignal)
    // A listener remains for PID 1, and for a command that has started a child in the meantime.
    if (!process.emit(signal, signal)) process.kill(process.pid, signal)
  })
}
