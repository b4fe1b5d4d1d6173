// This module runs clusters of real processes for tests. The members are the bundled server, a real
// etcd or a mix of both, each on its own loopback ports. A member can be stopped, killed, suspended
// and restarted on its data. Its log is kept for failure messages.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { promisify } from 'node:util'
import type { Connection } from '../../../src/connection/connection.js'
import { connected } from '../clients/connecting.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { freePorts } from '../network/free-ports.js'
import { programArgv } from '../programs/program.js'

export type Program = 'tsctl' | 'etcd'

export interface ClusterMember {
  readonly name: string
  readonly program: Program
  /** 127.0.0.1:PORT, unless the test chose another location. */
  readonly endpoint: string
  readonly clientUrl: string
  readonly peerUrl: string
  readonly dataDir: string
  readonly log: readonly string[]
  /** Resolves when the member serves clients. Rejects with the log if the process exits first. */
  start(flags?: readonly string[]): Promise<void>
  /**
   * Sends the signal and resolves with the exit code, or null if the signal terminated the process.
   */
  stop(signal?: NodeJS.Signals): Promise<number | null>
  /** `suspend` sends SIGSTOP and `resume` sends SIGCONT. */
  suspend(): void
  resume(): void
  readonly isRunning: boolean
  /** Waits for the process to exit by itself and resolves with its exit code. */
  ended(): Promise<number | null>
}

/** The addresses of a member and the environment that it runs in. */
export interface MemberLocation {
  /** The address that clients connect to. */
  endpoint: string
  /** The client URL that is passed to the member. */
  clientUrl: string
  peerUrl: string
  /**
   * A wrapper command, such as `ip netns exec`, that runs the member. Without it the member runs
   * directly.
   */
  within?: readonly string[]
}

export interface ClusterOptions {
  programs: readonly Program[]
  /** Flags for every member. etcd and the bundled server use the same flag names. */
  flags?: readonly string[]
  /** Flags only for members that run the bundled server. */
  bundledFlags?: readonly string[]
  /** Flags only for members that run etcd. */
  etcdFlags?: readonly string[]
  scheme?: 'http' | 'https'
  /** Returns a member's data directory. The default is inside the cluster's temporary directory. */
  dataDirOf?: (name: string) => string | undefined
  /**
   * Returns the location of the member with this zero-based index. The default is free loopback
   * ports.
   */
  locationOf?: (at: number) => MemberLocation
  /** Creates a member that runs the bundled server. The default runs it as a process. */
  createBundledMember?: (options: MemberOptions) => ClusterMember
}

export interface ProcessCluster extends AsyncDisposable {
  readonly members: ClusterMember[]
  readonly endpoints: string[]
  /**
   * Creates a member with a new name without starting it. Add it to the cluster before starting it.
   */
  newMember(program: Program): Promise<ClusterMember>
  /** Returns the `name=peerUrl` list of all members except those in `without`. */
  initialCluster(without?: readonly ClusterMember[]): string
  /** Runs etcdctl against one member, or all. */
  etcdctl(args: readonly string[], to?: ClusterMember): Promise<string>
}

/**
 * This timeout outlasts the stalls of a busy machine. A much longer one would delay a start: etcd
 * can lose the proposal that publishes it, and repeats it after 5 s and two election timeouts.
 */
export const longElectionTimeoutFlag = '--election-timeout=5000'

/** Creates a new cluster and starts all of its members. */
export async function startProcessCluster(options: ClusterOptions): Promise<ProcessCluster> {
  const cluster = await createProcessCluster(options)
  try {
    const flags = [`--initial-cluster=${cluster.initialCluster()}`]
    await Promise.all(cluster.members.map((member) => member.start(flags)))
    // A test that chooses the locations may have put them out of this process's reach.
    if (options.locationOf === undefined) await waitForClientUrls(cluster.members)
  } catch (error) {
    await cluster[Symbol.asyncDispose]()
    throw error
  }
  return cluster
}

/**
 * Waits until every member lists the client URLs of all members. A member serves clients as soon
 * as it has applied its own URLs, which can be before another member has applied them.
 */
async function waitForClientUrls(members: readonly ClusterMember[]): Promise<void> {
  for (const member of members) {
    await eventually(`${member.name} lists all client URLs`, async () => {
      const list = await withMember(member, ({ cluster }) => cluster.memberList({}, callOptions))
      return list.members.every(({ clientURLs }) => clientURLs.length > 0) || undefined
    })
  }
}

/** Creates the members of a new cluster without starting them. */
export async function createProcessCluster(options: ClusterOptions): Promise<ProcessCluster> {
  const {
    programs,
    flags = [],
    bundledFlags = [],
    etcdFlags = [],
    scheme = 'http',
    dataDirOf,
    locationOf,
    createBundledMember,
  } = options
  const { dir, removeDir } = temporaryDir('cluster-')
  const members: ClusterMember[] = []
  const newMember = async (program: Program): Promise<ClusterMember> => {
    const location = locationOf?.(members.length) ?? (await loopbackLocation(scheme))
    const name = `m${members.length + 1}`
    const ownFlags = [...flags, ...(program === 'tsctl' ? bundledFlags : etcdFlags)]
    const dataDir = dataDirOf?.(name) ?? path.join(dir, name)
    const memberOptions = { name, program, location, dataDir, flags: ownFlags }
    const member =
      program === 'tsctl' && createBundledMember !== undefined
        ? createBundledMember(memberOptions)
        : new MemberProcess(memberOptions)
    members.push(member)
    return member
  }
  for (const program of programs) await newMember(program)
  return {
    members,
    get endpoints() {
      return members.map(({ endpoint }) => endpoint)
    },
    newMember,
    initialCluster: (without = []) =>
      members
        .filter((member) => !without.includes(member))
        .map(({ name, peerUrl }) => `${name}=${peerUrl}`)
        .join(','),
    async etcdctl(args, to) {
      const endpoints = to?.endpoint ?? members.map(({ endpoint }) => endpoint).join(',')
      const env = {
        PATH: process.env.PATH,
        ETCDCTL_ENDPOINTS: endpoints,
        ETCDCTL_COMMAND_TIMEOUT: '30s',
      }
      return (await promisify(execFile)('etcdctl', [...args], { env, timeout: waitTimeoutMs }))
        .stdout
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(members.map((member) => member.stop('SIGKILL')))
      await removeDir()
    },
  }
}

async function loopbackLocation(scheme: string): Promise<MemberLocation> {
  const [port = 0, peerPort = 0] = await freePorts(2)
  const endpoint = `127.0.0.1:${port}`
  const peerUrl = `${scheme}://127.0.0.1:${peerPort}`
  return { endpoint, clientUrl: `http://${endpoint}`, peerUrl }
}

export interface MemberOptions {
  name: string
  program: Program
  location: MemberLocation
  dataDir: string
  flags: readonly string[]
}

/** Returns the flags that give a member its name, directory and addresses. */
export const memberFlags = ({ name, dataDir, clientUrl, peerUrl }: ClusterMember): string[] => [
  `--name=${name}`,
  `--data-dir=${dataDir}`,
  `--listen-client-urls=${clientUrl}`,
  `--advertise-client-urls=${clientUrl}`,
  `--listen-peer-urls=${peerUrl}`,
  `--initial-advertise-peer-urls=${peerUrl}`,
  '--bcrypt-cost=4',
]

class MemberProcess implements ClusterMember {
  readonly name: string
  readonly program: Program
  readonly endpoint: string
  readonly clientUrl: string
  readonly peerUrl: string
  readonly dataDir: string
  readonly log: string[] = []
  readonly #flags: readonly string[]
  readonly #within: readonly string[]
  /** The flags of the last start, which the next start reuses by default. */
  #lastFlags: readonly string[] = []
  #child: ChildProcess | undefined
  /**
   * Resolves when the process has exited and its whole log has been read, which happens after the
   * exit.
   */
  #closed: Promise<unknown> = Promise.resolve()

  constructor({ name, program, location, dataDir, flags }: MemberOptions) {
    this.name = name
    this.program = program
    this.endpoint = location.endpoint
    this.clientUrl = location.clientUrl
    this.peerUrl = location.peerUrl
    this.#within = location.within ?? []
    this.dataDir = dataDir
    this.#flags = flags
  }

  get isRunning(): boolean {
    return this.#child !== undefined && !hasExited(this.#child)
  }

  async start(flags: readonly string[] = this.#lastFlags): Promise<void> {
    this.#lastFlags = flags
    const child = this.#spawn([...memberFlags(this), ...this.#flags, ...flags])
    this.#child = child
    this.#closed = once(child, 'close').catch(() => {})
    await new Promise<void>((resolve, reject) => {
      const listen = (input: Readable | null, isServing: RegExp) => {
        if (input === null) return
        createInterface({ input }).on('line', (line) => {
          this.log.push(line)
          if (isServing.test(line)) resolve()
        })
      }
      listen(child.stdout, /^serving clients on /)
      listen(child.stderr, /"msg":"serving client (traffic|requests)/)
      child.on('error', reject)
      const limit = () => reject(new Error(`${this.name} does not serve:\n${this.tail}`))
      setTimeout(limit, waitTimeoutMs).unref()
      child.on('close', (code) =>
        reject(new Error(`${this.name} ended with ${code}:\n${this.tail}`)),
      )
    })
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const child = this.#child
    if (child === undefined) return null
    if (!hasExited(child)) child.kill(signal)
    await this.#closed
    return child.exitCode
  }

  suspend(): void {
    this.#child?.kill('SIGSTOP')
  }

  resume(): void {
    this.#child?.kill('SIGCONT')
  }

  async ended(): Promise<number | null> {
    await this.#closed
    return this.#child?.exitCode ?? null
  }

  get tail(): string {
    return this.log.slice(-40).join('\n')
  }

  #spawn(flags: readonly string[]): ChildProcess {
    if (this.program === 'etcd') {
      return this.#run(['etcd', '--logger=zap', ...flags], { PATH: process.env.PATH })
    }
    return this.#run([...programArgv(), 'server', ...flags], {})
  }

  #run(argv: readonly string[], env: NodeJS.ProcessEnv): ChildProcess {
    const [file = '', ...args] = [...this.#within, ...argv]
    return spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
  }
}

const hasExited = (child: ChildProcess): boolean =>
  child.exitCode !== null || child.signalCode !== null

/** The interval at which `eventually` polls. */
const pollIntervalMs = 50
/**
 * This limit only stops hangs. On a busy machine a start or an election can take many times longer
 * than usual.
 */
const waitTimeoutMs = 60_000

/**
 * Calls `poll` until it returns something other than undefined. A rejection counts as undefined.
 */
export async function eventually<T>(what: string, poll: () => Promise<T | undefined>): Promise<T> {
  const untilMs = performance.now() + waitTimeoutMs
  let lastError: unknown
  while (performance.now() < untilMs) {
    try {
      const result = await poll()
      if (result !== undefined) return result
    } catch (error) {
      lastError = error
    }
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs))
  }
  throw new Error(`timed out waiting for: ${what}`, { cause: lastError })
}

/** Calls `work` with a connection to this member only. */
export async function withMember<T>(
  { endpoint }: Pick<ClusterMember, 'endpoint'>,
  work: (connection: Connection) => Promise<T>,
): Promise<T> {
  await using connection = await connected(endpoint)
  return await work(connection)
}

const callOptions = { deadlineMs: 5_000 }

/** The fields needed to query a member, whether or not it is a separate process. */
export type ReachableMember = Pick<ClusterMember, 'endpoint' | 'isRunning'>

/** Waits until the running members agree on a leader among them, and returns it. */
export async function waitForLeader<M extends ReachableMember>(members: readonly M[]): Promise<M> {
  return eventually('a leader that all members agree on', async () => {
    const running = members.filter(({ isRunning }) => isRunning)
    const responses = await Promise.all(
      running.map((member) =>
        withMember(member, ({ maintenance }) => maintenance.status(callOptions)),
      ),
    )
    const leaders = new Set(responses.map(({ leader }) => leader))
    const [leader] = leaders
    if (leaders.size !== 1 || leader === '0') return undefined
    const at = responses.findIndex(({ header }) => header?.member_id === leader)
    return running[at]
  })
}

/** Waits until all members report the same revision and hash, and returns the hash. */
export async function waitForSameHash(
  members: readonly Pick<ReachableMember, 'endpoint'>[],
): Promise<number> {
  return eventually('equal hashes', async () => {
    const responses = await Promise.all(
      members.map((member) =>
        withMember(member, ({ maintenance }) => maintenance.hashKV({ revision: '0' }, callOptions)),
      ),
    )
    const summaries = responses.map(({ header, hash, compact_revision: compacted }) => {
      return `${header?.revision} ${hash} ${compacted}`
    })
    if (new Set(summaries).size === 1) return responses[0]?.hash
    throw new Error(summaries.join(' | '))
  })
}
