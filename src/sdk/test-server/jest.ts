// jest.ts: tsctl/jest. In a test file:
//
//     const { useServer } = require('tsctl/jest')
//     const server = useServer()
//     test('...', async () => { const client = await server.client() ... })
//
// jest gives its hooks as globals. With its fake timers two must stay real, for Node's own streams
// and etcd3's transport need them:
//
//     jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] })
import { type HookOptions, registerServerHooks, type TestRunnerHooks } from './hooks.js'
import type { RunningServer } from './running-server.js'
import { registerSharedServerHooks, type SharedServer } from './shared.js'

export type { HookOptions } from './hooks.js'
export { type RunningServer, startServer } from './library.js'
export type { SharedServer } from './shared.js'

/** A server for the tests of this file, or of the describe() that this is called in. */
export function useServer(options: HookOptions = {}): RunningServer {
  const hooks: TestRunnerHooks = {
    beforeAll: globalHook('beforeAll'),
    beforeEach: globalHook('beforeEach'),
    afterAll: globalHook('afterAll'),
  }
  return registerServerHooks(hooks, options)
}

/** The server that test files share, emptied of the keys of this file before each of its tests. */
export const useSharedServer = (): SharedServer =>
  registerSharedServerHooks({
    beforeEach: globalHook('beforeEach'),
    afterAll: globalHook('afterAll'),
  })

function globalHook(name: keyof TestRunnerHooks): TestRunnerHooks[keyof TestRunnerHooks] {
  const jestHook: unknown = Reflect.get(globalThis, name)
  if (typeof jestHook !== 'function')
    throw new Error(`${name}() is not there: is this a test of jest?`)
  return (callback) => jestHook(callback)
}
