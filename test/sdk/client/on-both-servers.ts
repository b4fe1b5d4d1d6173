// This helper runs the same client tests on the bundled server and on a real etcd.
import { afterAll, beforeAll, describe } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import {
  defaultTimingFlags,
  describeWithEtcd,
  startRealEtcd,
} from '../../support/servers/real-etcd.js'

export interface Server extends AsyncDisposable {
  readonly endpoint: string
  readonly port: number
}

/** Starts an empty server, or one on the restored data in `dataDir`. */
export type StartServer = (dataDir?: string) => Promise<Server>

/**
 * The server and client that the tests of a file share. They are available once the first test
 * starts.
 */
export interface ServerFixture {
  readonly server: Server
  /** A client whose timeout is long enough for a busy machine. */
  readonly etcd: Etcd
  /** Starts another server of the same kind. */
  readonly start: StartServer
}

export const startBundled: StartServer = (dataDir) =>
  startEmbedded(dataDir === undefined ? { storage: 'memory' } : { dataDir })

export const startReal: StartServer = (dataDir) =>
  startRealEtcd({
    flags: [...defaultTimingFlags, ...(dataDir === undefined ? [] : [`--data-dir=${dataDir}`])],
  })

/** Resolves once at least `count` clients hold or wait for the lock or election `name`. */
export async function untilQueued(etcd: Etcd, name: string, count: number): Promise<void> {
  await eventually(`${count} in the queue`, async () => {
    return (await etcd.count(`${name}/`)) >= count || undefined
  })
}

function onBundledServer(tests: (fixture: ServerFixture) => void): void {
  describe('on the bundled server', () => tests(useServerFixture(startBundled)))
}

/** Defines `tests` twice: once for the bundled server and once for a real etcd. */
export function onBothServers(tests: (fixture: ServerFixture) => void): void {
  onBundledServer(tests)
  describeWithEtcd('on a real etcd', () => tests(useServerFixture(startReal)))
}

/**
 * Like `onBothServers()`, but only the scheduled tier repeats `tests` on a real etcd. It is for
 * costly tests of the client's own logic.
 */
export function onBundledServerFirst(tests: (fixture: ServerFixture) => void): void {
  repetitions({ always: onBundledServer, all: onBothServers })(tests)
}

function useServerFixture(start: StartServer): ServerFixture {
  let running: { server: Server; etcd: Etcd } | undefined
  const get = () => {
    if (running === undefined) throw new Error('the server starts before the first test')
    return running
  }
  beforeAll(async () => {
    const server = await start()
    running = { server, etcd: new Etcd({ endpoints: server.endpoint, timeout: '60s' }) }
  })
  afterAll(async () => {
    await running?.etcd.close()
    await running?.server[Symbol.asyncDispose]()
  })
  return {
    start,
    get server() {
      return get().server
    },
    get etcd() {
      return get().etcd
    },
  }
}
