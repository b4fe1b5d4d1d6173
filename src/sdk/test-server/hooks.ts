// This module provides one server for all tests in a file: it is started before the first test,
// reset before each one and stopped after the last. The entry point for each test runner supplies
// that runner's hooks.
import { keyRestorersOf } from '../client/key-restorers.js'
import { preloadClient } from './client.js'
import { startServer } from './library.js'
import {
  type EachTestHooks,
  type ResetDeps,
  registerResetHooks,
  resetWhenIdle,
  type TestObserver,
} from './reset-hooks.js'
import type { RunningServer, StartOptions } from './running-server.js'

/** The options for `useServer`. */
export interface HookOptions extends StartOptions {
  /**
   * Whether each test starts with an empty store, or with the keys of `load`. With `'idle'`, the
   * server is reset only if no other test is running, so that subtests and concurrent tests do not
   * delete the keys of a running test. Default: true.
   */
  resetBeforeEach?: boolean | 'idle'
}

/** The lifecycle hooks of a test runner. */
export interface TestRunnerHooks extends EachTestHooks {
  beforeAll(callback: () => Promise<void>): unknown
  afterAll(callback: () => Promise<void>): unknown
  /** Registers hooks that report the beginning and the end of each test. */
  observeTests(observer: TestObserver): void
}

/**
 * Registers the hooks and returns a proxy for the server. The proxy can be used only inside tests
 * and hooks, while the server is running.
 */
export function registerServerHooks(hooks: TestRunnerHooks, options: HookOptions): RunningServer {
  const { resetBeforeEach = true, ...startOptions } = options
  let runningServer: RunningServer | undefined
  let starting: Promise<void> | undefined
  const server = (): RunningServer => {
    if (runningServer !== undefined) return runningServer
    if (starting !== undefined)
      throw new Error('the server is still starting: await server.etcd() first')
    throw new Error('the server runs only during tests: use it inside a test or a hook')
  }
  const start = async (): Promise<void> => {
    const [server] = await Promise.all([startServer(startOptions), preloadClient()])
    runningServer = server
  }
  hooks.beforeAll(() => {
    starting = start().finally(() => {
      starting = undefined
    })
    return starting
  })
  // node:test starts a file's top-level `before` hooks together, without waiting for ours.
  const whenStarted = <T>(use: (server: RunningServer) => Promise<T>): Promise<T> =>
    starting === undefined ? use(server()) : starting.then(() => use(server()))
  const resetDeps: ResetDeps = {
    // A runner can report the end of a cancelled test after the server has stopped.
    findRestorers: () => (runningServer === undefined ? new Set() : keyRestorersOf(runningServer)),
    clearFaults: () => server().faults.clear(),
    reset: () => server().reset(),
  }
  if (resetBeforeEach === 'idle') hooks.observeTests(resetWhenIdle(resetDeps))
  else if (resetBeforeEach) registerResetHooks(hooks, resetDeps)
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
    get rootPassword() {
      return server().rootPassword
    },
    get clock() {
      return server().clock
    },
    get faults() {
      return server().faults
    },
    env: () => server().env(),
    etcd: (clientOptions) => whenStarted((it) => it.etcd(clientOptions)),
    client: (clientOptions) => whenStarted((it) => it.client(clientOptions)),
    reset: () => whenStarted((it) => it.reset()),
    stop: () => server().stop(),
    [Symbol.asyncDispose]: () => server().stop(),
  }
}
