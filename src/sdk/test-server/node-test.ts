// node-test.ts: tsctl/node-test, for the test runner of Node. In a test file:
//
//     import { test } from 'node:test'
//     import { useServer } from 'tsctl/node-test'
//     const server = useServer()
//     test('...', async () => { const client = await server.client() ... })
import { after, before, beforeEach } from 'node:test'
import { type HookOptions, registerServerHooks } from './hooks.js'
import type { RunningServer } from './running-server.js'
import { registerSharedServerHooks, type SharedServer } from './shared.js'

export type { HookOptions } from './hooks.js'
export { type RunningServer, startServer } from './library.js'
export type { SharedServer } from './shared.js'

/** A server for the tests of this file, or of the describe() that this is called in. */
export const useServer = (options: HookOptions = {}): RunningServer =>
  registerServerHooks({ beforeAll: before, beforeEach, afterAll: after }, options)

/** The server that test files share, emptied of the keys of this file before each of its tests. */
export const useSharedServer = (): SharedServer =>
  registerSharedServerHooks({ beforeEach, afterAll: after })
