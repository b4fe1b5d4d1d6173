// This module is the `tsctl/node-test` entry point, for Node's built-in test runner. Use it in a
// test file like this:
//
//     import { test } from 'node:test'
//     import { useServer } from 'tsctl/node-test'
//     const server = useServer()
//     test('...', async () => { const client = await server.client() ... })
import { after, afterEach, before, beforeEach } from 'node:test'
import { type HookOptions, registerServerHooks } from './hooks.js'
import type { TestObserver } from './reset-hooks.js'
import type { RunningServer } from './running-server.js'
import { registerSharedServerHooks, type SharedServer } from './shared.js'

export type { HookOptions } from './hooks.js'
export { type RunningServer, startServer } from './library.js'
export type { SharedServer } from './shared.js'

/** Provides a server for the tests of the current file, or of the enclosing describe() block. */
export const useServer = (options: HookOptions = {}): RunningServer =>
  registerServerHooks(
    { beforeAll: before, beforeEach, afterEach, afterAll: after, observeTests },
    options,
  )

/**
 * Connects to the server that all test files share. This file's keys are deleted before each of its
 * tests.
 */
export const useSharedServer = (): SharedServer =>
  registerSharedServerHooks({ beforeEach, afterEach, afterAll: after })

/**
 * Takes two events as the end of a test, because neither is reliable alone. Node omits `afterEach`
 * if another such hook has thrown, and Node 20 also after `t.skip()`. Node 20.5 does not abort the
 * signal of a test that ends normally.
 */
function observeTests({ onBegin, onEnd }: TestObserver): void {
  beforeEach((context) => {
    context.signal.addEventListener('abort', () => onEnd(context), { once: true })
    return onBegin(context)
  })
  afterEach((context) => onEnd(context))
}
