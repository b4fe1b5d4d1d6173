// This module runs the clusters of cluster.ts with the bundled server inside the test process. That
// is several times cheaper than a process for each member. A stall of the machine also stops all
// these members alike, and counts as one Raft tick, so it causes no election among them.
import { parseServerSettings } from '../../../src/cli/commands/server/flags.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { createLineLog } from '../../../src/platform/log.js'
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { resolveServerConfig, type ServerConfig } from '../../../src/server/config.js'
import { type Server, startServer } from '../../../src/server/server.js'
import { repetitions } from '../runner/repetitions.js'
import {
  type ClusterMember,
  type ClusterOptions,
  createProcessCluster,
  type MemberOptions,
  memberFlags,
  type ProcessCluster,
  startProcessCluster,
} from './cluster.js'

const embedded = (options: ClusterOptions): ClusterOptions => ({
  ...options,
  createBundledMember: (memberOptions) => new EmbeddedMember(memberOptions),
})

/** Creates the members of a new cluster without starting them. Those of etcd are processes. */
export const createEmbeddedCluster = (options: ClusterOptions): Promise<ProcessCluster> =>
  createProcessCluster(embedded(options))

/** Creates a new cluster and starts all of its members. Those of etcd are processes. */
export const startEmbeddedCluster = (options: ClusterOptions): Promise<ProcessCluster> =>
  startProcessCluster(embedded(options))

/** Starts a cluster whose bundled members are embedded in CI, and otherwise processes. */
export const startCluster = repetitions({ always: startEmbeddedCluster, all: startProcessCluster })

/** Each flag has the form `--name=value` or `--name`. A later one overrides an earlier one. */
function parseConfig(flags: readonly string[]): ServerConfig {
  const values = new Map<string, string>()
  for (const flag of flags) {
    const [, name = '', value = 'true'] = /^--([^=]+)(?:=(.*))?$/.exec(flag) ?? []
    values.set(name, value)
  }
  const { overrides } = parseServerSettings((name) => values.get(name), { logLevel: 'info' })
  return resolveServerConfig(overrides)
}

class EmbeddedMember implements ClusterMember {
  readonly name: string
  readonly program = 'tsctl'
  readonly endpoint: string
  readonly clientUrl: string
  readonly peerUrl: string
  readonly dataDir: string
  readonly log: string[] = []
  readonly #flags: readonly string[]
  /** The flags of the last start, which the next start reuses by default. */
  #lastFlags: readonly string[] = []
  /** Aborting it with the name of a signal stops the server, or its start. */
  #stopping = new AbortController()
  #exitCode: Promise<number | null> = Promise.resolve(null)
  #isRunning = false

  constructor({ name, location, dataDir, flags }: MemberOptions) {
    this.name = name
    this.endpoint = location.endpoint
    this.clientUrl = location.clientUrl
    this.peerUrl = location.peerUrl
    this.dataDir = dataDir
    this.#flags = flags
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  async start(flags: readonly string[] = this.#lastFlags): Promise<void> {
    this.#lastFlags = flags
    // A kill does not lose what the operating system has cached, so syncing would change nothing.
    const config = parseConfig([
      ...memberFlags(this),
      '--unsafe-no-fsync',
      ...this.#flags,
      ...flags,
    ])
    const log = createLineLog('info', (line) => this.log.push(line), systemClock.wall)
    const platform = { files: systemFiles, clock: systemClock, random: systemRandom, log }
    this.#stopping = new AbortController()
    const { signal } = this.#stopping
    this.#isRunning = true
    const starting = startServer(config, platform, { signal })
    this.#exitCode = starting
      .then((server) => serve(server, signal))
      .catch((error: Error) => {
        log.fatal('server error', { error: error.message })
        return 1
      })
      .finally(() => {
        this.#isRunning = false
      })
    await starting.catch(async (error) => {
      await this.#exitCode
      throw error
    })
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.#stopping.abort(signal)
    return this.#exitCode
  }

  suspend(): void {
    throw new Error('only a process can be suspended')
  }

  resume(): void {}

  ended(): Promise<number | null> {
    return this.#exitCode
  }
}

/**
 * Serves until `signal` is aborted, and returns the exit code that a process would have.
 * @throws the error with which the member failed
 */
async function serve(server: Server, signal: AbortSignal): Promise<number | null> {
  const stopped = new Promise<undefined>((resolve) => {
    if (signal.aborted) resolve(undefined)
    else signal.addEventListener('abort', () => resolve(undefined))
  })
  const failure = await Promise.race([server.failed, stopped])
  const isKilled = signal.reason === 'SIGKILL'
  await (isKilled ? server.kill() : server.close())
  if (failure !== undefined) throw failure
  return isKilled ? null : 0
}
