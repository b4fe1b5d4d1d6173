// This module runs a test server in a worker thread, for tests that block the event loop or replace
// all timers with fakes.
//
// Each operation is a request message to the worker, followed by a response message. For
// synchronous methods (faults and `clock.now`) the calling thread blocks until the response
// arrives, so that a fault is in effect when the next line of the test runs.
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import { setEnvironmentVariables } from '../../platform/process/environment.js'
import { serverEnvironment } from './client.js'
import type { Faults } from './faults.js'
import {
  type RunningServer,
  ServerHandle,
  type ServerHandleDeps,
  type StartOptions,
} from './running-server.js'

/**
 * A request to the worker. If `wake` is set, the caller is blocked in `Atomics.wait` on that array,
 * and the worker must notify it after responding.
 */
export interface WorkerRequest {
  id: number
  method: string
  args: readonly unknown[]
  wake?: Int32Array
}

/** The worker's response to the request with the same `id`. */
export interface WorkerResponse {
  id: number
  result?: unknown
  error?: string
}

/** A log line, which the worker sends without a request. */
interface LogLine {
  line: string
}

/**
 * The timeout of a synchronous call. It is longer than any such call takes, but short enough to
 * fail a hanging test.
 */
const syncCallTimeoutMs = 10_000

/** The worker's result for the 'start' request. */
export interface WorkerStartResult {
  endpoint: string
  ca: string | undefined
  auth: StartOptions['auth']
}

/**
 * Starts a server in a worker thread. If that fails, throws an Error with the message of the
 * original error.
 */
export async function startInThread(options: StartOptions): Promise<RunningServer> {
  const { clock, log, ...workerOptions } = options
  if (clock !== undefined)
    throw new TypeError('the clock option cannot be used with a server in another thread')
  const thread = new ServerThread((line) => log?.write(line))
  try {
    const level = log?.level
    const startResult = (await thread.call(
      'start',
      { ...workerOptions, thread: false },
      level,
    )) as WorkerStartResult
    return new ServerHandle({ ...startResult, ...createRemoteControl(thread) })
  } catch (error) {
    await thread.terminate()
    throw error
  }
}

class ServerThread {
  readonly #worker: Worker
  readonly #port: MessagePort
  readonly #pending = new Map<number, (response: WorkerResponse) => void>()
  readonly #onLine: (line: string) => void
  #lastId = 0

  constructor(onLine: (line: string) => void) {
    const { port1, port2 } = new MessageChannel()
    const file = new URL('./worker.js', import.meta.url)
    this.#worker = new Worker(file, { workerData: port2, transferList: [port2] })
    this.#worker.on('error', (error) => this.#failPending(error))
    this.#port = port1
    this.#port.on('message', (message: WorkerResponse | LogLine) => this.#onMessage(message))
    this.#onLine = onLine
    this.#unrefIfIdle()
  }

  call(method: string, ...args: readonly unknown[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#ref()
      this.#post({ method, args }, ({ result, error }) => {
        this.#unrefIfIdle()
        if (error === undefined) resolve(result)
        else reject(new Error(error))
      })
    })
  }

  /** Sends a request and blocks this thread until the worker responds. */
  callSync(method: string, ...args: readonly unknown[]): unknown {
    const wake = new Int32Array(new SharedArrayBuffer(4))
    let syncResponse: WorkerResponse | undefined
    this.#post({ method, args, wake }, (response) => {
      syncResponse = response
    })
    if (Atomics.wait(wake, 0, 0, syncCallTimeoutMs) === 'timed-out') {
      throw new Error(`the server's thread did not respond to ${method}`)
    }
    for (let received = receiveMessageOnPort(this.#port); received; ) {
      this.#onMessage(received.message as WorkerResponse | LogLine)
      received = receiveMessageOnPort(this.#port)
    }
    if (syncResponse?.error !== undefined) throw new TypeError(syncResponse.error)
    return syncResponse?.result
  }

  async terminate(): Promise<void> {
    this.#port.close()
    await this.#worker.terminate()
  }

  #post(request: Omit<WorkerRequest, 'id'>, onResponse: (response: WorkerResponse) => void): void {
    const id = ++this.#lastId
    this.#pending.set(id, onResponse)
    this.#port.postMessage({ ...request, id })
  }

  #onMessage(message: WorkerResponse | LogLine): void {
    if ('line' in message) {
      this.#onLine(message.line)
      return
    }
    const onResponse = this.#pending.get(message.id)
    this.#pending.delete(message.id)
    onResponse?.(message)
  }

  #failPending(error: Error): void {
    for (const [id, onResponse] of [...this.#pending]) onResponse({ id, error: error.message })
    this.#pending.clear()
  }

  /** Keeps the process alive while a response is pending. An idle server does not keep it alive. */
  #ref(): void {
    this.#worker.ref()
    this.#port.ref()
  }

  #unrefIfIdle(): void {
    if (this.#pending.size > 0) return
    this.#worker.unref()
    this.#port.unref()
  }
}

function createRemoteControl(
  thread: ServerThread,
): Omit<ServerHandleDeps, 'auth' | 'ca' | 'endpoint'> {
  const remoteFault =
    (name: keyof Faults) =>
    (...args: readonly unknown[]) =>
      void thread.callSync('fault', name, ...args)
  return {
    faults: {
      dropConnections: remoteFault('dropConnections'),
      pause: remoteFault('pause'),
      resume: remoteFault('resume'),
      latency: remoteFault('latency'),
      fail: remoteFault('fail'),
      clear: remoteFault('clear'),
    },
    clock: {
      now: () => Number(thread.callSync('now')),
      advance: async (duration) => void (await thread.call('advance', duration)),
    },
    reset: async () => void (await thread.call('reset')),
    async stopServer() {
      await thread.call('stop')
      await thread.terminate()
    },
  }
}

/** The options for `shareServer`. */
export type ShareOptions = Omit<StartOptions, 'auth' | 'clock' | 'thread' | 'tls'>

/**
 * Starts one server for all test files in a worker thread, puts its address into the environment
 * variables, and returns a function that stops it. Call it from the test runner's global setup. If
 * the runner never calls the returned function, as with Jest, the server ends with the process.
 */
export async function shareServer(options: ShareOptions = {}): Promise<() => Promise<void>> {
  const server = await startInThread(options)
  setEnvironmentVariables(serverEnvironment(server.endpoint))
  return () => server.stop()
}
