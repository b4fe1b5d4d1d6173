// on-both-servers.ts: the same tests of the client on the bundled server and on a real etcd.
import { afterAll, beforeAll, describe } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { eventually } from '../../support/cluster.js'
import { startEmbedded } from '../../support/embedded.js'
import { describeWithEtcd, startRealEtcd, usualTimes } from '../../support/real-etcd.js'

export interface Server extends AsyncDisposable {
  readonly endpoint: string
  readonly port: number
}

/** Starts a server with nothing in it, or on the data of one that was restored. */
export type Start = (dataDir?: string) => Promise<Server>

/** What the tests of a file share, from the first one on. */
export interface Served {
  readonly server: Server
  /** A client that outlasts a busy machine. */
  readonly etcd: Etcd
  /** Another server of the same kind. */
  readonly start: Start
}

export const startOwn: Start = (dataDir) =>
  startEmbedded(dataDir === undefined ? { storage: 'memory' } : { dataDir })

export const startReal: Start = (dataDir) =>
  startRealEtcd({
    flags: [...usualTimes, ...(dataDir === undefined ? [] : [`--data-dir=${dataDir}`])],
  })

/** Resolves when so many wait for a lock or an election, or hold it. */
export async function untilQueued(etcd: Etcd, name: string, count: number): Promise<void> {
  await eventually(`${count} in the queue`, async () => {
    return (await etcd.count(`${name}/`)) >= count || undefined
  })
}

export function onBothServers(tests: (served: Served) => void): void {
  describe('on the bundled server', () => tests(serving(startOwn)))
  describeWithEtcd('on a real etcd', () => tests(serving(startReal)))
}

function serving(start: Start): Served {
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
