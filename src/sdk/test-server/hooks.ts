// hooks.ts: one server for all tests of a file, started before the first, emptied before
// each, stopped after the last. How to say so to a test runner is for the entry of that runner.
import { loadClient } from './client.js'
import { startServer } from './library.js'
import type { RunningServer, StartOptions } from './running-server.js'

/** How the server of a test file is to be. */
export interface HookOptions extends StartOptions {
  /** Whether each test begins with an empty store. Default: yes. */
  resetBeforeEach?: boolean
}

export interface TestRunnerHooks {
  beforeAll(callback: () => Promise<void>): unknown
  beforeEach(callback: () => Promise<void>): unknown
  afterAll(callback: () => Promise<void>): unknown
}

/** What it returns can be used inside tests and hooks, when the server is there. */
export function registerServerHooks(hooks: TestRunnerHooks, options: HookOptions): RunningServer {
  const { resetBeforeEach = true, ...startOptions } = options
  let runningServer: RunningServer | undefined
  const server = (): RunningServer => {
    if (runningServer !== undefined) return runningServer
    throw new Error('the server runs only during tests: use it inside a test or a hook')
  }
  hooks.beforeAll(async () => {
    const [server] = await Promise.all([startServer(startOptions), loadClient()])
    runningServer = server
  })
  if (resetBeforeEach) hooks.beforeEach(async () => server().reset())
  hooks.afterAll(async () => {
    await runningServer?.stop()
    runningServer = undefined
  })
  return {
    get endpoint() {
      return server().endpoint
    },
    get hosts() {
      return server().hosts
    },
    get port() {
      return server().port
    },
    get isRunning() {
      return runningServer?.isRunning ?? false
    },
    get ca() {
      return server().ca
    },
    get clock() {
      return server().clock
    },
    get faults() {
      return server().faults
    },
    env: () => server().env(),
    etcd: (clientOptions) => server().etcd(clientOptions),
    client: (clientOptions) => server().client(clientOptions),
    reset: () => server().reset(),
    stop: () => server().stop(),
    [Symbol.asyncDispose]: () => server().stop(),
  }
}
