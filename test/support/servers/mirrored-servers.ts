// This helper starts a source and a destination for one test, and runs `mirror` commands on them.
import { onTestFinished } from 'vitest'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import type { ServerConfig } from '../../../src/server/config.js'
import { liveRun } from '../cli/live-run.js'
import { type RunOptions, run } from '../cli/run.js'
import { connected } from '../clients/connecting.js'
import { frozenClock, longTimeoutClock } from '../clocks/timeout-clocks.js'
import { eventually } from './cluster.js'
import { startEmbedded } from './embedded.js'

async function startSide(config: Partial<ServerConfig> = {}) {
  const server = await startEmbedded({ storage: 'memory', config, clock: longTimeoutClock })
  const connection = await connected(server.endpoint)
  onTestFinished(async () => {
    await connection.close()
    await server[Symbol.asyncDispose]()
  })
  const { kv } = connection
  const read = async (prefix: string): Promise<Record<string, string>> => {
    const { kvs } = await kv.range(prefixRange(Buffer.from(prefix)))
    return Object.fromEntries(kvs.map(({ key, value }) => [`${key}`, `${value}`]))
  }
  return {
    server,
    connection,
    url: `http://${server.endpoint}`,
    read,
    put: (key: string, value = '1', lease = '0') =>
      kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease }),
    deletePrefix: (prefix: string) => kv.deleteRange(prefixRange(Buffer.from(prefix))),
    waitForKey: (key: string) => eventually(key, async () => (await read(key))[key]),
  }
}

export async function startMirroredServers(destinationConfig: Partial<ServerConfig> = {}) {
  const source = await startSide()
  const destination = await startSide(destinationConfig)
  const flags = ['--endpoints', source.url, '--to', destination.url]
  return {
    source,
    destination,
    /** Returns the exit code, followed by the output. */
    async mirror(line: string, options: RunOptions = {}): Promise<string> {
      const [subcommand = '', ...args] = line.split(' ')
      const argv = ['mirror', subcommand, ...flags, ...args]
      const clock = subcommand === 'follow' ? longTimeoutClock : frozenClock
      const { code, shown } = await run(argv, { connection: 'real', clock, ...options })
      return `${code} ${shown}`
    },
    /** Resolves once the agent is following or is a standby. */
    async follow(...args: string[]) {
      const agent = liveRun(
        ['mirror', 'follow', ...args, ...flags],
        {},
        { clock: longTimeoutClock },
      )
      const stop = (): Promise<number> => {
        agent.interrupt()
        return agent.code
      }
      onTestFinished(async () => void (await stop()))
      await agent.waitForOutput(/following the source|another agent owns/)
      return { ...agent, stop }
    },
  }
}
