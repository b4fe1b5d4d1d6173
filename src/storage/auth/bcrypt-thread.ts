// `BcryptThread` computes bcrypt hashes on a worker thread, one hash at a time. The worker
// starts with its first hash and ends after a minute without one. An idle worker does not keep the
// process alive, so nothing has to close it.
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { errorMessage } from '../../platform/error-message.js'
import type { Log } from '../../platform/log.js'
import { GeneralError } from '../../platform/operating-error.js'
import { type Clock, systemClock, type Timer } from '../../platform/time/clock.js'
import { bcryptEngine, type HashRequest, workerSource } from './bcrypt-engine.js'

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
  // Without `execArgv` and `env`, the worker would load the modules that the process has preloaded.
  // Without `stdout` and `stderr`, Node would open those of the process, which changes the flags of
  // a pipe that other processes share.
  return new Worker(workerSource, { eval: true, execArgv: [], env: {}, stdout: true, stderr: true })
}

export class BcryptThread {
  readonly #deps: BcryptThreadDeps
  #worker: Worker | undefined
  #idleTimer: Timer | undefined
  #isReserved = false
  #pending: { resolve(response: unknown): void; reject(error: unknown): void } | undefined

  constructor(deps: BcryptThreadDeps) {
    this.#deps = deps
  }

  /** Reserves the thread for one call of `hash`, unless it is busy or has just failed. */
  tryReserve(): boolean {
    if (this.#isReserved) return false
    this.#isReserved = true
    this.#idleTimer?.cancel()
    return true
  }

  /** Returns the hash, or undefined if the worker could not start or has died. */
  async hash(request: HashRequest): Promise<string | undefined> {
    const { clock, log } = this.#deps
    try {
      const hash = await bcryptEngine.hashOnWorker(request, (message) => this.#call(message))
      this.#idleTimer = clock.after(idleTimeoutMs, () => this.#stop())
      this.#isReserved = false
      return hash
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

  async #call(message: object): Promise<unknown> {
    const worker = this.#worker ?? this.#start()
    worker.ref()
    const response = await new Promise((resolve, reject) => {
      this.#pending = { resolve, reject }
      worker.postMessage(message)
    })
    worker.unref()
    return response
  }

  #start(): Worker {
    const worker = this.#deps.startWorker()
    const onEnd = (error: unknown): void => {
      if (this.#worker !== worker) return
      this.#worker = undefined
      this.#pending?.reject(error)
    }
    worker.on('message', (response: unknown) => this.#pending?.resolve(response))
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
