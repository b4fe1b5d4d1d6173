// This module is the worker thread that `startInThread` spawns. It runs one test server and
// responds to requests from the parent thread.
import { type MessagePort, workerData } from 'node:worker_threads'
import { errorMessage } from '../../platform/error-message.js'
import type { LogLevel } from '../../platform/log.js'
import type { Faults } from './faults.js'
import { startServer } from './library.js'
import type { RunningServer, StartOptions } from './running-server.js'
import type { WorkerRequest, WorkerResponse, WorkerStartResult } from './thread.js'

// The parent passes only its message port as `workerData`.
const port = workerData as MessagePort
let server: RunningServer | undefined

const methods: Readonly<Record<string, (...args: readonly unknown[]) => unknown>> = {
  start: (options, level) => start(options as StartOptions, level as LogLevel | undefined),
  reset: () => requireServer().reset(),
  stop: () => requireServer().stop(),
  now: () => requireServer().clock.now(),
  advance: (duration) => requireServer().clock.advance(duration as number | string),
  // `args` needs no validation, because the typed `Faults` methods of the parent thread supplied
  // it.
  fault(name, ...args) {
    const { faults } = requireServer()
    Reflect.apply(faults[name as keyof Faults], faults, args)
  },
}

port.on('message', (request: WorkerRequest) => {
  void handleRequest(request)
})

async function handleRequest({ id, method, args, wake }: WorkerRequest): Promise<void> {
  let response: WorkerResponse
  try {
    // The result of a synchronous call (one with `wake`) is not a promise. It is sent without an
    // `await`, because the caller is blocked meanwhile.
    const result = methods[method]?.(...args)
    response = { id, result: wake === undefined ? await result : result }
  } catch (error) {
    response = { id, error: errorMessage(error) }
  }
  port.postMessage(response)
  if (wake === undefined) return
  Atomics.store(wake, 0, 1)
  Atomics.notify(wake, 0)
}

async function start(
  options: StartOptions,
  level: LogLevel | undefined,
): Promise<WorkerStartResult> {
  const write = (line: string): void => port.postMessage({ line })
  server = await startServer({ ...options, ...(level && { log: { level, write } }) })
  const { endpoint, ca, rootPassword } = server
  return { endpoint, ca, auth: rootPassword === undefined ? undefined : { rootPassword } }
}

function requireServer(): RunningServer {
  if (server === undefined) throw new Error('the server of this thread has not started')
  return server
}
