// This module is the `tsctl/vitest` entry point. Use it in a test file like this:
//
//     import { useServer } from 'tsctl/vitest'
//     const server = useServer()
//     test('...', async () => { const client = await server.client() ... })
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished } from 'vitest'
import { type HookOptions, registerServerHooks } from './hooks.js'
import { startServer as start } from './library.js'
import type { TestObserver } from './reset-hooks.js'
import type { RunningServer, StartOptions } from './running-server.js'
import { registerSharedServerHooks, type SharedServer } from './shared.js'

export type { HookOptions } from './hooks.js'
export type { RunningServer, StartOptions } from './library.js'
export type { SharedServer } from './shared.js'

/** Provides a server for the tests of the current file, or of the enclosing describe() block. */
export const useServer = (options: HookOptions = {}): RunningServer =>
  registerServerHooks({ beforeAll, beforeEach, afterEach, afterAll, observeTests }, options)

/**
 * Connects to the server that all test files share. This file's keys are deleted before each of its
 * tests.
 */
export const useSharedServer = (): SharedServer =>
  registerSharedServerHooks({ beforeEach, afterEach, afterAll })

/**
 * Starts a server for one test, which must stop it. Vitest terminates its workers without an exit
 * event, so a server that was not stopped is reported when its test finishes.
 */
export async function startServer(options: StartOptions = {}): Promise<RunningServer> {
  const { currentTestName } = expect.getState()
  let server: RunningServer | undefined
  if (currentTestName !== undefined) {
    onTestFinished(() => {
      if (!server?.isRunning) return
      const warning = `the tsctl server on port ${server.port} was not stopped`
      process.emitWarning(`${warning}; started by the test "${currentTestName}"`)
    })
  }
  server = await start(options)
  return server
}

/** Uses `onTestFinished`, because vitest omits an `afterEach` hook if another one has thrown. */
function observeTests({ onBegin, onEnd }: TestObserver): void {
  const begunTasks: { mode: string }[] = []
  beforeEach(({ task, onTestFinished }) => {
    // vitest 2 calls no hook at all after a test has skipped itself.
    for (const begun of begunTasks) if (begun.mode === 'skip') onEnd(begun)
    begunTasks.push(task)
    onTestFinished(() => onEnd(task))
    return onBegin(task)
  })
}
