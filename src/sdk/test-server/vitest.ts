// vitest.ts: tsctl/vitest. In a test file:
//
//     import { useServer } from 'tsctl/vitest'
//     const server = useServer()
//     test('...', async () => { const client = await server.client() ... })
import { afterAll, beforeAll, beforeEach, expect, onTestFinished } from 'vitest'
import { type HookOptions, registerServerHooks } from './hooks.js'
import { startServer as start } from './library.js'
import type { RunningServer, StartOptions } from './running-server.js'
import { registerSharedServerHooks, type SharedServer } from './shared.js'

export type { HookOptions } from './hooks.js'
export type { RunningServer, StartOptions } from './library.js'
export type { SharedServer } from './shared.js'

/** A server for the tests of this file, or of the describe() that this is called in. */
export const useServer = (options: HookOptions = {}): RunningServer =>
  registerServerHooks({ beforeAll, beforeEach, afterAll }, options)

/** The server that test files share, emptied of the keys of this file before each of its tests. */
export const useSharedServer = (): SharedServer =>
  registerSharedServerHooks({ beforeEach, afterAll })

/**
 * A server for one test, which has to stop it. vitest ends its workers without a last word, so a
 * server that was forgotten is named when its test is over.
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
