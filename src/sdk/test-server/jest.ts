// This module is the `tsctl/jest` entry point. Use it in a test file like this:
//
//     const { useServer } = require('tsctl/jest')
//     const server = useServer()
//     test('...', async () => { const client = await server.client() ... })
//
// Jest provides its hooks as globals. With Jest's fake timers, two functions must stay real because
// Node's streams and etcd3's transport need them:
//
//     jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] })
import { type HookOptions, registerServerHooks, type TestRunnerHooks } from './hooks.js'
import type { TestObserver } from './reset-hooks.js'
import type { RunningServer } from './running-server.js'
import { registerSharedServerHooks, type SharedServer } from './shared.js'

export type { HookOptions } from './hooks.js'
export { type RunningServer, startServer } from './library.js'
export type { SharedServer } from './shared.js'

/** Provides a server for the tests of the current file, or of the enclosing describe() block. */
export function useServer(options: HookOptions = {}): RunningServer {
  const hooks: TestRunnerHooks = {
    beforeAll: globalHook('beforeAll'),
    beforeEach: globalHook('beforeEach'),
    afterEach: findGlobalHook('afterEach'),
    afterAll: globalHook('afterAll'),
    observeTests,
  }
  return registerServerHooks(hooks, options)
}

/**
 * Connects to the server that all test files share. This file's keys are deleted before each of its
 * tests.
 */
export const useSharedServer = (): SharedServer =>
  registerSharedServerHooks({
    beforeEach: globalHook('beforeEach'),
    afterEach: findGlobalHook('afterEach'),
    afterAll: globalHook('afterAll'),
  })

/** Jest does not tell a hook which test it runs for, so each end is matched with any beginning. */
function observeTests({ onBegin, onEnd }: TestObserver): void {
  const runningTests: object[] = []
  globalHook('beforeEach')(() => {
    const test = {}
    runningTests.push(test)
    return onBegin(test)
  })
  globalHook('afterEach')(async () => {
    const test = runningTests.pop()
    if (test !== undefined) onEnd(test)
  })
}

type Hook = TestRunnerHooks['beforeAll']
type HookName = Exclude<keyof TestRunnerHooks, 'observeTests'>

function findGlobalHook(name: HookName): Hook | undefined {
  const jestHook: unknown = Reflect.get(globalThis, name)
  return typeof jestHook === 'function' ? (callback) => jestHook(callback) : undefined
}

function globalHook(name: HookName): Hook {
  const hook = findGlobalHook(name)
  if (hook !== undefined) return hook
  throw new Error(`${name}() is not defined: tsctl/jest must be used in a Jest test`)
}
