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

interface ResetDeps {
  /** Returns the running operations of the clients that the server has provided. */
  findRestorers(): KeyRestorers
  /** Removes the faults that could keep those operations from ending. */
  clearFaults?(): void
  reset(): Promise<unknown>
}

export function registerResetHooks(hooks: EachTestHooks, deps: ResetDeps): void {
  /** The operations from before the running test, or undefined between tests. */
  let older: KeyRestorers | undefined
  const leftOver: KeyRestorers = new Set()
  const endTest = async (): Promise<void> => {
    if (older === undefined) return
    for (const end of deps.findRestorers()) if (!older.has(end)) leftOver.add(end)
    older = undefined
  }
  hooks.afterEach?.(endTest)
  hooks.beforeEach(async () => {
    await endTest()
    if (leftOver.size > 0) deps.clearFaults?.()
    const reason = 'the test ended while this call was still waiting'
    await Promise.allSettled([...leftOver].map((end) => end(reason)))
    leftOver.clear()
    await deps.reset()
    older = new Set(deps.findRestorers())
  })
}
