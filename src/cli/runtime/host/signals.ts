// This module handles the signals of the process.
import { constants } from 'node:os'

/** The signal that has interrupted the command, if any. */
export let interruptSignal: NodeJS.Signals | undefined

const ignore = (): void => undefined

/**
 * A signal that repeats within this time is treated as a duplicate, because the `timeout` utility
 * sends its signal twice.
 */
const duplicateSignalMs = 200

function listenForSignals(
  signals: readonly NodeJS.Signals[],
  listener: (signal: NodeJS.Signals) => void,
): () => void {
  for (const signal of signals) process.on(signal, listener).off(signal, raiseAgain)
  return () => {
    for (const signal of signals) process.off(signal, listener)
  }
}

/** Runs as the last listener of `signal` and is removed first, so the default action follows. */
const raiseAgain = (signal: NodeJS.Signals): void => void process.kill(process.pid, signal)

/**
 * Call this before a listener of `signals` is removed. With the last listener, Node discards a
 * signal that has arrived but is not dispatched yet, such as one sent just as a child exits.
 */
function keepPendingSignals(signals: readonly NodeJS.Signals[]): void {
  if (process.platform === 'win32') return
  for (const signal of signals) {
    if (process.listenerCount(signal) === 1) process.once(signal, raiseAgain)
  }
}

const interruptSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM']

export function onInterrupt(
  callback: (signal: NodeJS.Signals) => void,
  signals = interruptSignals,
): () => void {
  let last = { signal: '', atMs: Number.NEGATIVE_INFINITY }
  const isRecent = (): boolean => performance.now() - last.atMs < duplicateSignalMs
  const stop = listenForSignals(signals, (signal) => {
    if (interruptSignals.includes(signal)) {
      if (signal === last.signal && isRecent()) return
      last = { signal, atMs: performance.now() }
      interruptSignal = signal
    }
    callback(signal)
  })
  return () => {
    if (isRecent())
      setTimeout(listenForSignals(interruptSignals, ignore), duplicateSignalMs).unref()
    // Only for the signals that are forwarded to a child. Other commands may continue with long
    // synchronous work, which only the default action can interrupt.
    if (signals !== interruptSignals) keepPendingSignals(signals)
    stop()
  }
}

/**
 * Installs handlers that exit on a signal, because PID 1 in a container receives only the signals
 * that it handles.
 */
export function exitOnSignals(): void {
  for (const signal of ['SIGHUP', ...interruptSignals] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
}
