// This module ignores the signals that would not end etcdctl.
import { isTerminal } from '../streams/own-output.js'

const ignore = (): void => undefined

/** The signals stay ignored until the process exits. A listener still receives them. */
export function ignoreSignalsAsGoDoes(): void {
  if (process.listeners('SIGUSR1').includes(ignore)) return
  // nohup starts a process with SIGHUP ignored, but Node restores the default action. Ignore it
  // again if no stream is a terminal, as is the case under nohup.
  const hangup = [0, 1, 2].some(isTerminal) ? [] : (['SIGHUP'] as const)
  // Go programs ignore SIGUSR1 and SIGUSR2. Node would open its debugger, or exit.
  for (const signal of ['SIGUSR1', 'SIGUSR2', ...hangup] as const) process.on(signal, ignore)
}
