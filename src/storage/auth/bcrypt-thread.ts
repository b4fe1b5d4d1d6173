// `BcryptThread` runs the rounds of bcrypt on a worker thread, one hash at a time. The worker
// starts with its first hash and ends after a minute without one. An idle worker does not keep the
// process alive, so nothing has to close it.
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { errorMessage } from '../../platform/error-message.js'
import type { Log } from '../../platform/log.js'
import { GeneralError } from '../../platform/operating-error.js'
import { type Clock, systemClock, type Timer } from '../../platform/time/clock.js'
import { createBlowfish, type KeySchedule } from './blowfish.js'

/** Each worker takes about 15 MB, and four file descriptors of the server's reserve. */
const threadsMax = 3
/** Starting a worker costs half a hash, so it is kept for the next burst of logins. */
export const idleTimeoutMs = 60_000
/** The cause of a failure, such as a limit on threads, may last. The delay limits the warnings. */
export const retryDelayMs = 60_000

interface BcryptThreadDeps {
  clock: Clock
  log: Log
  startWorker(): Worker
}

/**
 * Returns a thread for each core except the event loop's. They use the system clock, because a
 * worker must end even if a test has stopped the server's clock.
 */
export function createBcryptThreads(log: Log): BcryptThread[] {
  const length = Math.min(availableParallelism() - 1, threadsMax)
  return Array.from({ length }, () => new BcryptThread({ clock: systemClock, log, startWorker }))
}

export function startWorker(): Worker {
  const source = `
    const blowfish = (${createBlowfish})()
    const { parentPort } = require('node:worker_threads')
    parentPort.on('message', ({ schedule, rounds }) => {
      blowfish.runRounds(schedule, rounds)
      parentPort.postMessage(schedule.state)
    })`
  // Without `execArgv` and `env`, the worker would load the modules that the process has preloaded.
  // Without `stdout` and `stderr`, Node would open those of the process, which changes the flags of
  // a pipe that other processes share.
  return new Worker(source, { eval: true, execArgv: [], env: {}, stdout: true, stderr: true })
}

export class BcryptThread {
  readonly #deps: BcryptThreadDeps
  #worker: Worker | undefined
  #idleTimer: Timer | undefined
  #isReserved = false
  #pending: { resolve(state: Int32Array): void; reject(error: unknown): void } | undefined

  constructor(deps: BcryptThreadDeps) {
    this.#deps = deps
  }

  /** Reserves the thread for one call of `runRounds`, unless it is busy or has just failed. */
  tryReserve(): boolean {
    if (this.#isReserved) return false
    this.#isReserved = true
    this.#idleTimer?.cancel()
    return true
  }

  /** Returns the state after `rounds`, or undefined if the worker could not start or has died. */
  async runRounds(schedule: KeySchedule, rounds: number): Promise<Int32Array | undefined> {
    const { clock, log } = this.#deps
    try {
      const worker = this.#worker ?? this.#start()
      worker.ref()
      const state = await new Promise<Int32Array>((resolve, reject) => {
        this.#pending = { resolve, reject }
        worker.postMessage({ schedule, rounds })
      })
      worker.unref()
      this.#idleTimer = clock.after(idleTimeoutMs, () => this.#stop())
      this.#isReserved = false
      return state
    } catch (error) {
      log.warn('a thread that hashes passwords failed; concurrent logins are slower for a minute', {
        error: errorMessage(error),
      })
      this.#stop()
      clock.after(retryDelayMs, () => {
        this.#isReserved = false
      })
      return undefined
    }
  }

  #start(): Worker {
    const worker = this.#deps.startWorker()
    const onEnd = (error: unknown): void => {
      if (this.#worker !== worker) return
      this.#worker = undefined
      this.#pending?.reject(error)
    }
    worker.on('message', (state: Int32Array) => this.#pending?.resolve(state))
    worker.on('error', onEnd)
    worker.on('exit', (code) => onEnd(new GeneralError(`the thread exited with code ${code}`)))
    this.#worker = worker
    return worker
  }

  #stop(): void {
    void this.#worker?.terminate()
    this.#worker = undefined
  }
}
