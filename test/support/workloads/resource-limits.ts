// This module exhausts one resource of a server process with one kind of state, restarts the server
// while the resource is exhausted, reads everything back, and follows the remedy of the manual.
// Every acknowledged write must be there at each step, and the messages must name the cause.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { appendFile, mkdir, rm, writeFile } from 'node:fs/promises'
import net from 'node:net'
import path from 'node:path'
import { isDiskFullError } from '../../../src/platform/system-error.js'
import { RpcError } from '../../../src/protocol/grpc/status.js'
import { type Fields, type Method, type ResponseOf, TokenClient } from '../clients/token-client.js'
import { mountSmallDisk } from '../disks/small-disk.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { eventually } from '../servers/cluster.js'
import {
  type ProcessLimits,
  runTsctl,
  type ServerProcess,
  startServerProcess,
} from '../servers/server-process.js'

export const resources = ['heap', 'disk', 'descriptors'] as const
export const stateKinds = ['keys', 'leases', 'users'] as const

export interface LimitCase {
  resource: (typeof resources)[number]
  state: (typeof stateKinds)[number]
  hasAuth: boolean
  /** The heap of a `heap` case. */
  heapMb?: number
}

type Call = <M extends Method>(method: M, fields: Fields<M>) => Promise<ResponseOf<M>>

/** One kind of state. Each item has a positive number. */
interface StateKind {
  add(call: Call, item: number): Promise<unknown>
  list(call: Call): Promise<number[]>
  remove(call: Call, item: number): Promise<unknown>
}

const keyOf = (item: number) => Buffer.from(`/item/${item}`)
const itemOf = (name: Buffer | string) => Number(String(name).slice('/item/'.length))

/** Reads in pages, because one response with all keys need not fit in a full heap. */
async function listKeys(call: Call): Promise<{ key: Buffer; lease: string }[]> {
  const found = []
  for (let key = Buffer.from('/item/'); ; ) {
    const { kvs } = await call('Range', { key, range_end: Buffer.from('/item0'), limit: '5000' })
    const last = kvs.at(-1)
    if (last === undefined) return found
    found.push(...kvs)
    key = Buffer.concat([last.key, Buffer.alloc(1)])
  }
}

const states: Record<LimitCase['state'], StateKind> = {
  keys: {
    add: (call, item) => call('Put', { key: keyOf(item) }),
    list: async (call) => (await listKeys(call)).map(({ key }) => itemOf(key)),
    remove: (call, item) => call('DeleteRange', { key: keyOf(item) }),
  },
  // Each lease has one key, as in a session store.
  leases: {
    async add(call, item) {
      await call('LeaseGrant', { ID: String(item), TTL: '9000' })
      await call('Put', { key: keyOf(item), lease: String(item) })
    },
    async list(call) {
      const ids = new Set((await call('LeaseLeases', {})).leases.map(({ ID }) => ID))
      const keys = (await listKeys(call)).filter(({ lease }) => ids.has(lease))
      const { TTL } = await call('LeaseTimeToLive', { ID: keys[0]?.lease ?? '0' })
      assert(Number(TTL) > 0, 'a lease has no remaining TTL')
      return keys.map(({ key }) => itemOf(key))
    },
    remove: (call, item) => call('LeaseRevoke', { ID: String(item) }),
  },
  users: {
    add: (call, item) =>
      call('UserAdd', { name: String(keyOf(item)), options: { no_password: true } }),
    list: async (call) => (await call('UserList', {})).users.map(itemOf),
    remove: (call, item) => call('UserDelete', { name: String(keyOf(item)) }),
  },
}

const concurrentWrites = 64

/** A server that can be restarted, with a client and the items that the server has acknowledged. */
class Subject implements AsyncDisposable {
  readonly acknowledged = new Set<number>()
  readonly #case: LimitCase
  readonly #dir: string
  readonly #limits: ProcessLimits
  #running: { server: ServerProcess; client: TokenClient } | undefined
  #token: string | undefined
  #nextItem = 1

  constructor(limitCase: LimitCase, dir: string, limits: ProcessLimits) {
    this.#case = limitCase
    this.#dir = dir
    this.#limits = limits
  }

  get server(): ServerProcess {
    return this.#running?.server ?? assert.fail('the server is not running')
  }

  readonly call: Call = (method, fields) =>
    this.#running?.client.call(method, fields, this.#token) ?? assert.fail('no client')

  async start(): Promise<void> {
    const flags = [`--data-dir=${this.#dir}/disk/data`, '--bcrypt-cost=4']
    const server = await startServerProcess(flags, this.#limits)
    const client = new TokenClient(server.port)
    this.#running = { server, client }
    if (!this.#case.hasAuth) return
    if (this.#token === undefined) {
      await this.call('UserAdd', { name: 'root', password: 'secret' })
      await this.call('UserGrantRole', { user: 'root', role: 'root' })
      await this.call('AuthEnable', {})
    }
    this.#token = await client.logIn('root', 'secret')
  }

  async kill(): Promise<void> {
    await this.#running?.server.stop('SIGKILL')
    await this.#running?.client[Symbol.asyncDispose]()
    this.#running = undefined
  }

  async restartCleanly(whileStopped?: () => Promise<void>): Promise<void> {
    assert.equal(await this.server.stop('SIGTERM'), 0, this.server.log.join('\n'))
    await this.kill()
    await whileStopped?.()
    await this.start()
  }

  async add(): Promise<void> {
    const item = this.#nextItem++
    await states[this.#case.state].add(this.call, item)
    this.acknowledged.add(item)
  }

  /** Adds items until the server refuses one, and returns the text of that error. */
  async addUntilRefused(writers = concurrentWrites): Promise<string> {
    const write = async () => {
      try {
        for (;;) await this.add()
      } catch (error) {
        if (error instanceof RpcError) return error.details
        throw error
      }
    }
    const [text = ''] = await Promise.all(Array.from({ length: writers }, write))
    return text
  }

  async removeHalf(): Promise<void> {
    const items = [...this.acknowledged].filter((item) => item % 2 === 0).values()
    const remove = async () => {
      for (const item of items) {
        this.acknowledged.delete(item)
        await states[this.#case.state].remove(this.call, item)
      }
    }
    await Promise.all(Array.from({ length: concurrentWrites }, remove))
  }

  async checkItems(): Promise<void> {
    const stored = new Set(await states[this.#case.state].list(this.call))
    const lost = [...this.acknowledged].filter((item) => !stored.has(item))
    assert.deepEqual(lost, [], 'acknowledged writes are lost')
  }

  async healthReason(): Promise<string> {
    const response = await fetch(`http://${this.server.endpoint}/health`)
    return ((await response.json()) as { reason: string }).reason
  }

  /** Checks that commands report the exhausted resource, and can still save a snapshot. */
  async checkCommands(cause: RegExp): Promise<void> {
    const user = this.#case.hasAuth ? ['--user=root:secret'] : []
    const flags = [`--endpoints=${this.server.endpoint}`, '--command-timeout=60s', ...user]
    const env = { XDG_CONFIG_HOME: this.#dir, XDG_STATE_HOME: this.#dir }
    const tsctl = (...args: string[]) =>
      runTsctl([...flags, '--dial-timeout=60s', ...args], { env })
    const [put, health, save] = await Promise.all([
      tsctl('put', 'more', 'v'),
      tsctl('endpoint', 'health'),
      tsctl('snapshot', 'save', path.join(this.#dir, 'snapshot.db')),
    ])
    assert.match(put.stderr, cause)
    assert.match(health.stderr, /is unhealthy: .*(no space left on the disk|NOSPACE|no room left)/)
    assert.equal(health.code, 1)
    assert.equal(save.code, 0, save.stderr)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }
}

async function exhaustHeap(subject: Subject): Promise<void> {
  const refusal = 'etcdserver: no room left in the memory of this member'
  await subject.addUntilRefused()
  assert.equal(await subject.addUntilRefused(1), refusal, subject.server.log.join('\n'))
  // The log arrives through a pipe, and on a busy machine after many warnings of slow requests.
  const isLogged = () => subject.server.log.some((line) => line.includes('memory is full'))
  await eventually('the warning about the memory', async () => isLogged() || undefined)
  await subject.kill()
  await subject.start()
  await subject.checkItems()
  assert.equal(await subject.addUntilRefused(1), refusal)
  assert.equal(await subject.healthReason(), 'MEMORY FULL')
  await subject.checkCommands(/the memory of .* is full/)
  await subject.removeHalf()
  const { header, alarms } = await subject.call('Alarm', { action: 0 })
  await subject.call('Compact', { revision: header?.revision ?? '0', physical: true })
  for (const alarm of alarms) await subject.call('Alarm', { ...alarm, action: 2 })
}

async function exhaustDisk(subject: Subject, dir: string): Promise<void> {
  const filler = path.join(dir, 'disk/filler')
  // Removing the filler must make room for a checkpoint of all that the WAL can hold.
  await writeFile(filler, Buffer.alloc(0.8 * diskBytes))
  const fill = () =>
    appendFile(filler, Buffer.alloc(diskBytes)).catch((error) => assert(isDiskFullError(error)))
  const isReported = async () => (await subject.healthReason()) === 'DISK FULL'
  // A checkpoint may report the full disk while the WAL still has space.
  const isFull = async () =>
    (await isReported()) && subject.server.log.some((line) => line.includes('left for the WAL'))
  // The last block of the WAL may still hold the records of an election, so the server is restarted
  // until it does not.
  for (let writers = concurrentWrites; !(await isFull()); writers = 1) {
    // The writes that find the disk full wait for space, until the server is killed.
    const writing = subject.addUntilRefused(writers)
    await eventually('the disk is full', async () => (await isFull()) || undefined)
    await subject.kill()
    await writing
    await fill()
    await subject.start()
    await subject.checkItems()
  }
  await subject.restartCleanly(fill)
  await subject.checkItems()
  const refusal = await subject.addUntilRefused(1)
  assert.equal(refusal, 'etcdserver: no space left on the disk of this member')
  await subject.checkCommands(/the disk of .* is full/)
  await rm(filler)
  await eventually('the disk has space', async () => !(await isReported()) || undefined)
}

/** Opens connections until the server refuses one, and returns a function that closes them. */
async function openTooManyConnections({ server }: Subject): Promise<() => void> {
  const sockets = Array.from({ length: openFiles }, () => net.connect(server.port, '127.0.0.1'))
  await Promise.any(sockets.map((socket) => once(socket.on('error', () => {}).resume(), 'close')))
  const isLogged = () => server.log.some((line) => line.includes('the open file limit'))
  await eventually('the cause is logged', async () => isLogged() || undefined)
  return () => {
    for (const socket of sockets) socket.destroy()
  }
}

async function exhaustDescriptors(subject: Subject): Promise<void> {
  await subject.add()
  for (const isRestarted of [false, true]) {
    const closeConnections = await openTooManyConnections(subject)
    await Promise.all(Array.from({ length: 500 }, () => subject.add()))
    await subject.checkItems()
    // A clean stop writes a checkpoint, which needs descriptors.
    if (!isRestarted) {
      await subject.restartCleanly()
      await subject.checkItems()
    }
    closeConnections()
  }
  await eventually('a new connection is accepted', () => subject.healthReason().then(() => true))
}

const diskBytes = 3 * 1024 * 1024
const openFiles = 256

/**
 * Runs one case and returns the number of items that remain. A `disk` case needs
 * `canMountSmallDisk`.
 * @throws AssertionError if a check fails
 */
export async function runLimitCase(limitCase: LimitCase): Promise<number> {
  const { resource, heapMb = 48 } = limitCase
  await using tempDir = temporaryDir('limits-')
  const { dir } = tempDir
  await mkdir(path.join(dir, 'disk'))
  using _disk = resource === 'disk' ? mountSmallDisk(path.join(dir, 'disk'), diskBytes) : null
  const limits = { heap: { heapMb }, disk: {}, descriptors: { openFiles } }[resource]
  const exhaust = { heap: exhaustHeap, disk: exhaustDisk, descriptors: exhaustDescriptors }
  await using subject = new Subject(limitCase, dir, limits)
  await subject.start()
  await exhaust[resource](subject, dir)
  await subject.add()
  assert.equal(await subject.healthReason(), '')
  await subject.kill()
  await subject.start()
  await subject.checkItems()
  return subject.acknowledged.size
}
