// This module distinguishes a signal that was sent to our whole process group, as a terminal sends
// Ctrl-C, from one that `kill` sent to this process alone. Node does not report the sender of a
// signal, so an idle shell waits in our process group. Its exit status shows whether it received
// the signal too.
import { spawn } from './spawn.js'

/** The signals that a terminal sends to its foreground process group. */
export const terminalSignals: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT']

export interface GroupSignalDetector {
  /**
   * Returns whether the process group has received one of `terminalSignals` since the previous
   * call. It returns undefined if the shell could not start, or was ended by another signal.
   */
  wasSignaled(): Promise<boolean | undefined>
  stop(): void
}

export function startGroupSignalDetector(): GroupSignalDetector {
  let finish: ReturnType<typeof startShell> | undefined = startShell()
  return {
    async wasSignaled() {
      if (finish === undefined) return false
      const result = finish()
      finish = startShell()
      return result
    },
    stop() {
      void finish?.()
      finish = undefined
    },
  }
}

/**
 * Starts a shell that exits with 0 at the end of its input, unless a signal arrives first. Returns
 * a function that ends the input and reports whether a signal arrived. The trap prevents a core
 * dump.
 */
function startShell(): GroupSignalDetector['wasSignaled'] {
  const script = 'trap "exit 1" HUP INT QUIT; read line; exit 0'
  const shell = spawn('/bin/sh', ['-c', script], { env: {}, stdio: ['pipe', 'ignore', 'ignore'] })
  const wasSignaled = new Promise<boolean | undefined>((resolve) => {
    shell.on('error', () => resolve(undefined))
    shell.on('exit', (code, signal) => {
      // A signal ends the shell if it arrives before the trap is set.
      resolve(signal === null ? code !== 0 : terminalSignals.includes(signal) || undefined)
    })
  })
  return () => {
    shell.stdin?.destroy()
    return wasSignaled
  }
}
