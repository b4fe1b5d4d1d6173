// This module empties a test server before each test. First it ends the registrations and the waits
// for locks that the previous test started, because they would write their keys again. Those that
// were started outside a test, for example in `beforeAll`, continue.
import type { KeyRestorers } from '../client/key-restorers.js'

/** The hooks that a test runner calls around each test. */
export interface EachTestHooks {
  beforeEach(callback: () => Promise<void>): unknown
  /** Without this hook, a test counts as running until the next one begins. */
  afterEach?: ((callback: () => Promise<void>) => unknown) | undefined
}

/** Receives the beginning and the end of each test. Any object can identify a test. */
export interface TestObserver {
  /** The test must wait for the result. */
  onBegin(test: object): Promise<void>
  /** A runner must report every end, even of a test that skips itself, and may do so twice. */
  onEnd(test: object): void
}

export interface ResetDeps {
  /** Returns the running operations of the clients that the server has provided. */
  findRestorers(): KeyRestorers
  /** Removes the faults that could keep those operations from ending. */
  clearFaults?(): void
  reset(): Promise<unknown>
}

/** Resets the server before each test, even while other tests are running. */
export function registerResetHooks(hooks: EachTestHooks, deps: ResetDeps): void {
  const { beginTest, endTest } = createResetSteps(deps)
  hooks.afterEach?.(async () => endTest())
  hooks.beforeEach(beginTest)
}

/**
 * Returns an observer that resets the server only before a test that begins while no other is
 * running. Tests that overlap, such as a test and its subtests, count as one.
 */
export function resetWhenIdle(deps: ResetDeps): TestObserver {
  const { beginTest, endTest } = createResetSteps(deps)
  const runningTests = new Set<object>()
  let lastReset = Promise.resolve()
  return {
    onBegin(test) {
      if (runningTests.size === 0) lastReset = beginTest()
      runningTests.add(test)
      // A concurrent test must not write until the reset that another test began has finished.
      return lastReset
    },
    onEnd(test) {
      if (runningTests.delete(test) && runningTests.size === 0) endTest()
    },
  }
}

function createResetSteps(deps: ResetDeps) {
  /** The operations from before the running test, or undefined between tests. */
  let older: KeyRestorers | undefined
  const leftOver: KeyRestorers = new Set()
  const endTest = (): void => {
    if (older === undefined) return
    for (const end of deps.findRestorers()) if (!older.has(end)) leftOver.add(end)
    older = undefined
  }
  const beginTest = async (): Promise<void> => {
    endTest()
    if (leftOver.size > 0) deps.clearFaults?.()
    const reason = 'the test ended while this call was still waiting'
    await Promise.allSettled([...leftOver].map((end) => end(reason)))
    leftOver.clear()
    await deps.reset()
    older = new Set(deps.findRestorers())
  }
  return { beginTest, endTest }
}
