// This helper runs programs that use the client against a cluster with authentication. Each round
// injects one fault while keys change. It then requires that every program recovers by itself: its
// cache and its watch equal the cluster, its key is registered, it observes the actual leader, and
// it gets the lock. No promise may be rejected without a handler.
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { prefixRange } from '../../../src/connection/key-range.js'
import { restoreSnapshot } from '../../../src/data/snapshot/public-api.js'
import { type Connection, Etcd } from '../../../src/sdk/client/client.js'
import {
  type ClusterMember,
  eventually,
  type ProcessCluster,
  type Program,
  startProcessCluster,
} from '../../support/cluster.js'
import { type CuttingProxy, startCuttingProxy } from '../../support/cutting-proxy.js'
import { ChaosProgram, dataPrefix, workerPrefix } from './chaos-program.js'

export const faultNames = ['kill', 'freeze', 'cut', 'restore', 'password', 'permission'] as const
export type FaultName = (typeof faultNames)[number]

export interface ClientChaosOptions {
  program: Program
  memberCount: number
  /** Both kinds of token expire after 3 s. */
  tokens: 'simple' | 'jwt'
  /** The fault of each round. */
  faults: readonly FaultName[]
  /** The longest duration of a fault. */
  maxFaultMs: number
  random: (limit: number) => number
  log?: (line: string) => void
}

/** The number of errors that the programs have received, by code. */
export type ErrorCounts = Record<string, number>

const root = { user: 'root', password: 'root' }
const app = { user: 'app', password: 'app' }
const appKeys = prefixRange(Buffer.from('app/'))
const appPermission = { name: app.user, perm: { permType: 2, ...appKeys } } as const

export async function runClientChaos(options: ClientChaosOptions): Promise<ErrorCounts> {
  const dir = await mkdtemp(path.join(tmpdir(), 'client-chaos-'))
  const rejections: unknown[] = []
  const recordRejection = (error: unknown): void => void rejections.push(error)
  process.on('unhandledRejection', recordRejection)
  await using cluster = await startCluster(options, dir)
  const proxies = await Promise.all(cluster.endpoints.map(startProxy))
  const endpoints = proxies.map(({ port }) => `127.0.0.1:${port}`)
  const programs = ['a', 'b', 'c'].map((name) => new ChaosProgram(name, { ...app, endpoints }))
  await using admin = new Etcd({ ...root, endpoints: cluster.endpoints, timeout: '60s' })
  const faults = new Faults({ ...options, cluster, proxies, admin, dir })
  try {
    await enableAuth(await admin.services())
    await Promise.all(programs.map((program) => program.start()))
    for (const [round, fault] of options.faults.entries()) {
      options.log?.(`round ${round + 1}: ${fault}`)
      await faults[fault]()
      await waitForRecovery(admin, programs)
      const errors = [...rejections, ...programs.flatMap((program) => program.unexpectedErrors)]
      if (errors.length > 0) throw new AggregateError(errors, `unexpected errors after ${fault}`)
    }
    return sumErrorCounts(programs)
  } finally {
    await Promise.all(programs.map((program) => program.close()))
    await Promise.all(proxies.map((proxy) => proxy[Symbol.asyncDispose]()))
    await rm(dir, { recursive: true })
    process.off('unhandledRejection', recordRejection)
  }
}

async function startCluster(options: ClientChaosOptions, dir: string): Promise<ProcessCluster> {
  const { program, memberCount, tokens } = options
  const keyFile = path.join(dir, 'jwt.key')
  await writeFile(keyFile, randomBytes(32).toString('hex'))
  const flags = [
    '--heartbeat-interval=30',
    '--election-timeout=300',
    '--bcrypt-cost=4',
    '--unsafe-no-fsync',
    tokens === 'simple'
      ? '--auth-token-ttl=3'
      : `--auth-token=jwt,sign-method=HS256,priv-key=${keyFile},ttl=3s`,
  ]
  return startProcessCluster({ programs: Array(memberCount).fill(program), flags })
}

const startProxy = (endpoint: string): Promise<CuttingProxy> =>
  startCuttingProxy({ target: { host: '127.0.0.1', port: Number(endpoint.split(':')[1]) } })

async function enableAuth({ auth }: Connection): Promise<void> {
  for (const { user, password } of [root, app]) {
    await auth.userAdd({ name: user, password })
    await auth.roleAdd({ name: user })
    await auth.userGrantRole({ user, role: user })
  }
  await auth.roleGrantPermission(appPermission)
  await auth.authEnable({})
}

interface FaultDeps extends Pick<ClientChaosOptions, 'random' | 'maxFaultMs'> {
  cluster: ProcessCluster
  proxies: readonly CuttingProxy[]
  admin: Etcd
  dir: string
}

/** Each method injects a fault, changes keys, and ends the fault. */
class Faults implements Record<FaultName, () => Promise<void>> {
  readonly #deps: FaultDeps

  constructor(deps: FaultDeps) {
    this.#deps = deps
  }

  async kill(): Promise<void> {
    const leader = await this.#findLeader()
    await leader.stop('SIGKILL')
    await this.#wait()
    await leader.start()
    await this.#changeKeys()
  }

  async freeze(): Promise<void> {
    const leader = await this.#findLeader()
    leader.suspend()
    await this.#wait()
    leader.resume()
    await this.#changeKeys()
  }

  cut(): Promise<void> {
    return this.#whileDisconnected(async () => {
      await this.#changeKeys()
      await this.#wait()
    })
  }

  /**
   * Restores an older state with the same cluster ID. In half of the rounds the cluster passes its
   * former revision before the programs reconnect.
   */
  async restore(): Promise<void> {
    const { cluster, admin, dir, random } = this.#deps
    const file = path.join(dir, 'snapshot.db')
    const chunks: Buffer[] = []
    for await (const { blob } of (await admin.services()).snapshot()) chunks.push(blob)
    await writeFile(file, Buffer.concat(chunks))
    await this.#changeKeys(10)
    await this.#wait()
    const lostRevision = await this.#fetchRevision()
    await this.#whileDisconnected(async () => {
      await Promise.all(cluster.members.map((member) => member.stop('SIGKILL')))
      for (const { name, dataDir, peerUrl } of cluster.members) {
        await rm(dataDir, { recursive: true })
        const peers = {
          initialCluster: cluster.initialCluster(),
          initialAdvertisePeerUrls: peerUrl,
        }
        await restoreSnapshot(file, { name, dataDir, ...peers })
      }
      await Promise.all(cluster.members.map((member) => member.start()))
      if (random(2) === 0) return
      while ((await this.#fetchRevision()) <= lostRevision) await this.#changeKeys()
    })
    await this.#changeKeys(1)
  }

  async password(): Promise<void> {
    const { auth } = await this.#deps.admin.services()
    await auth.userChangePassword({ name: app.user, password: 'another' })
    await this.cut()
    await this.#wait()
    await auth.userChangePassword({ name: app.user, password: app.password })
  }

  async permission(): Promise<void> {
    const { auth } = await this.#deps.admin.services()
    await auth.roleRevokePermission({ role: app.user, ...appKeys })
    await this.cut()
    await this.#wait()
    await auth.roleGrantPermission(appPermission)
  }

  #findLeader(): Promise<ClusterMember> {
    const { admin, cluster } = this.#deps
    return eventually('a leader', async () => {
      const services = await admin.services()
      const { leader } = await services.maintenance.status()
      const { members } = await services.cluster.memberList({})
      const name = members.find(({ ID }) => ID === leader)?.name
      return cluster.members.find((member) => member.name === name)
    })
  }

  async #whileDisconnected(work: () => Promise<void>): Promise<void> {
    for (const proxy of this.#deps.proxies) proxy.refuse()
    await work()
    for (const proxy of this.#deps.proxies) proxy.resume()
  }

  #wait(): Promise<void> {
    return delay(this.#deps.random(this.#deps.maxFaultMs))
  }

  async #changeKeys(count = 5): Promise<void> {
    const { admin, random } = this.#deps
    for (let done = 0; done < count; done++) {
      const key = dataPrefix + random(20)
      const value = random(4) === 0 ? undefined : String(random(1e9))
      await admin.transact((t) => (value === undefined ? t.delete(key) : t.put(key, value)), {
        retry: true,
      })
    }
  }

  async #fetchRevision(): Promise<number> {
    let revision = 0
    await this.#deps.admin.count(dataPrefix, { onAnswer: (answer) => ({ revision } = answer) })
    return revision
  }
}

async function waitForRecovery(admin: Etcd, programs: readonly ChaosProgram[]): Promise<void> {
  const lockCounts = programs.map(({ lockCount }) => lockCount)
  const data = await admin.getAll(dataPrefix)
  await eventually('the recovery of all programs', async () => {
    const workers = await admin.getAll(workerPrefix)
    const [leader] = (await admin.getAll('app/leader/', { sortBy: 'createRevision' })).values()
    for (const [index, program] of programs.entries()) {
      const checks = {
        cache: program.cache?.isConnected && isDeepStrictEqual(new Map(program.cache), data),
        watch: isDeepStrictEqual(program.watched, data),
        registration: program.registration?.isThere && workers.has(workerPrefix + program.name),
        observer: leader !== undefined && program.observedLeader === leader,
        lock: program.lockCount > (lockCounts[index] ?? 0),
      }
      const failed = Object.entries(checks).find(([, holds]) => !holds)
      if (failed) throw new Error(`the ${failed[0]} of program ${program.name} has not recovered`)
    }
    return true
  })
}

function sumErrorCounts(programs: readonly ChaosProgram[]): ErrorCounts {
  const sums: ErrorCounts = {}
  for (const [code, count] of programs.flatMap(({ errorCounts }) => [...errorCounts])) {
    sums[code] = (sums[code] ?? 0) + count
  }
  return sums
}
