// This module connects a test file to a server that is shared by many files running in parallel
// processes. The server is started by `shareServer()` or by running the tests under `tsctl run`,
// and its address is passed in the environment. Each file gets its own key prefix, which is emptied
// before each test.
//
// Files are isolated only by prefix; `useServer()` gives each file a separate server instead. The
// advantages of a shared server are that any client or program that the tests start can use it, and
// that no file has to start a server.

import { systemEnvironment } from '../../platform/process/environment.js'
import { systemRandom } from '../../platform/random.js'
import type { Etcd } from '../client/client.js'
import { keyRestorersOf } from '../client/key-restorers.js'
import type { TestRunnerHooks } from './hooks.js'
import { registerResetHooks } from './reset-hooks.js'

/** A test file's handle to the server that it shares with other files. */
export interface SharedServer {
  /** The client URL, such as http://127.0.0.1:PORT. */
  readonly endpoint: string
  /** The key prefix that is reserved for this file. */
  readonly prefix: string
  /** Returns this file's client, which keeps all its keys under `prefix`. */
  etcd(): Promise<Etcd>
}

/**
 * Registers the hooks that delete this file's keys, and returns a handle for use inside tests and
 * hooks.
 */
export function registerSharedServerHooks(
  hooks: Omit<TestRunnerHooks, 'beforeAll' | 'observeTests'>,
): SharedServer {
  const prefix = `tests-${systemRandom.bytes(8).toString('hex')}/`
  let clientPromise: Promise<Etcd> | undefined
  const etcd = (): Promise<Etcd> => {
    clientPromise ??= openClient(prefix)
    return clientPromise
  }
  let openedClient: Etcd | undefined
  registerResetHooks(hooks, {
    findRestorers: () => (openedClient === undefined ? new Set() : keyRestorersOf(openedClient)),
    async reset() {
      openedClient = await etcd()
      await openedClient.deletePrefix('')
    },
  })
  hooks.afterAll(async () => {
    const client = await clientPromise?.catch(() => undefined)
    await client?.deletePrefix('').catch(() => undefined)
    await client?.close()
  })
  return {
    get endpoint() {
      return sharedEndpoint(systemEnvironment)
    },
    prefix,
    etcd,
  }
}

async function openClient(prefix: string): Promise<Etcd> {
  const { Etcd } = await import('../client/client.js')
  return new Etcd(sharedEndpoint(systemEnvironment), prefix)
}

function sharedEndpoint({ TSCTL_SERVER_URL: endpoint }: typeof systemEnvironment): string {
  if (endpoint !== undefined) return endpoint
  const hint = 'call shareServer() in the global setup, or put `tsctl run -- ` before the command'
  throw new Error(`there is no server to share: ${hint}`)
}
