// This module distinguishes a signal that was sent to our whole process group, as a terminal sends
// Ctrl-C, from one that `kill` sent to this process alone. Node does not report the sender of a
// signal, so an idle shell waits in our process group. It responds to each query until it receives
// a signal too, and then exits.
import type { ChildProcess } from 'node:child_process'
import { spawn } from './spawn.js'

/** The signals that a terminal sends to its foreground process group. */
export const terminalSignals: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT']

export interface GroupSignalDetector {
  /**
   * Returns whether the process group has received one of `terminalSignals` since the previous
   * call, which must have resolved. It returns undefined if the shell could not start, or was ended
   * by another signal.
   */
  wasSignaled(): Promise<boolean | undefined>
  /** Forgets the signals that have arrived since the last call of `wasSignaled`. */
  reset(): void
  stop(): void
}

export function startGroupSignalDetector(spawnShell = spawn): GroupSignalDetector {
  const startShell = () =>
    new IdleShell(
      spawnShell('/bin/sh', ['-c', script], { env: {}, stdio: ['pipe', 'pipe', 'ignore'] }),
    )
  let shell: IdleShell | undefined = startShell()
  const reset = (): void => {
    if (shell?.hasExited) shell = startShell()
  }
  return {
    async wasSignaled() {
      if (shell === undefined) return false
      const result = await shell.query()
      reset()
      return result
    },
    reset,
    stop() {
      shell?.stop()
      shell = undefined
    },
  }
}

/**
 * A shell runs a pending trap before its next command, so a response shows that no signal arrived
 * before the query. The trap also prevents a core dump.
 */
const script = 'trap "exit 1" HUP INT QUIT; while read line; do echo; done; exit 0'

/** A running `script`. */
class IdleShell {
  readonly #process: ChildProcess
  #exit: { readonly wasSignaled: boolean | undefined } | undefined
  #resolveQuery: ((wasSignaled: boolean | undefined) => void) | undefined

  constructor(shell: ChildProcess) {
    this.#process = shell
    // Ignore EPIPE: if the shell did not read a query, its exit status is the result.
    shell.stdin?.on('error', () => undefined)
    shell.stdout?.on('data', () => this.#resolveQuery?.(false))
    shell.on('error', () => this.#onExit(undefined))
    shell.on('exit', (code, signal) => {
      // A signal ends the shell if it arrives before the trap is set.
      this.#onExit(signal === null ? code !== 0 : terminalSignals.includes(signal) || undefined)
    })
  }

  get hasExited(): boolean {
    return this.#exit !== undefined
  }

  /** Returns whether the shell has received one of `terminalSignals`. */
  query(): Promise<boolean | undefined> {
    return new Promise((resolve) => {
      if (this.#exit !== undefined) return resolve(this.#exit.wasSignaled)
      this.#resolveQuery = resolve
      this.#process.stdin?.write('\n')
    })
  }

  stop(): void {
    this.#process.stdin?.destroy()
  }

  #onExit(wasSignaled: boolean | undefined): void {
    this.#exit = { wasSignaled }
    this.#resolveQuery?.(wasSignaled)
  }
}
