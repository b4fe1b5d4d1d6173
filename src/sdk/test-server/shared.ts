// shared.ts: what a test file has of a server that many files share, which run side by side in
// processes of their own. shareServer() starts it, or `tsctl run -- ` in front of the command;
// its address travels in the environment. Each file has a prefix of its own, which is emptied
// before each test.
//
// A prefix and not a store: a store for each file is what useServer() gives, by a server in the
// file itself. This one is there for what only one server can do: any client and any program that
// the tests start can use it, and nothing is started in each file.

import { systemEnvironment } from '../../platform/environment.js'
import { systemRandom } from '../../platform/random.js'
import type { Etcd } from '../client/client.js'
import type { TestRunnerHooks } from './hooks.js'

/** What a test file has of the server that it shares with others. */
export interface SharedServer {
  /** http://127.0.0.1:PORT */
  readonly endpoint: string
  /** Where the keys of this file are. */
  readonly prefix: string
  /** The client of this file; its keys are below the prefix. */
  etcd(): Promise<Etcd>
}

/** What it returns can be used inside tests and hooks. */
export function registerSharedServerHooks({
  beforeEach,
  afterAll,
}: Omit<TestRunnerHooks, 'beforeAll'>): SharedServer {
  const prefix = `tests-${systemRandom.bytes(8).toString('hex')}/`
  let clientPromise: Promise<Etcd> | undefined
  const etcd = (): Promise<Etcd> => {
    clientPromise ??= openClient(prefix)
    return clientPromise
  }
  beforeEach(async () => {
    await (await etcd()).deletePrefix('')
  })
  afterAll(async () => {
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
