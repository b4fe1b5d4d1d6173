// `ObservedMember` sends requests to etcd one at a time, and reads back what each has changed.
import { rmSync } from 'node:fs'
import path from 'node:path'
import type { Connection } from '../../../../src/connection/connection.js'
import { saveSnapshot } from '../../../../src/data/snapshot/public-api.js'
import { databaseName } from '../directory.js'
import {
  allKeys,
  type EtcdOptions,
  type EtcdProcess,
  restoreMember,
  startEtcd,
} from '../etcd-process.js'
import {
  type KeyState,
  latestValues,
  type SettingName,
  type State,
  type Step,
  stateAfter,
  toKeyState,
} from '../model.js'
import { DatabaseCopies } from './database-copies.js'

export type SettingChanges = [SettingName, string | undefined][]

export interface Request {
  send(connection: Connection): Promise<unknown>
  /** Reads the settings that the request has changed. It is called only after a success. */
  observe?(connection: Connection): SettingChanges | Promise<SettingChanges>
  /** The sender while authentication is enabled: root by default, and anonymous if empty. */
  readonly userName?: string
  readonly ignoresValue?: boolean
  readonly setsAuthentication?: boolean
}

/** The errors that the workload provokes. Any other leaves the effect of a request unknown. */
const expectedErrors =
  /not found|already exists|not granted|permission denied|user name is empty|duplicate key|has been compacted/

export class ObservedMember implements AsyncDisposable {
  readonly #options: EtcdOptions
  readonly #connections = new Map<string, Connection>()
  #process: EtcdProcess | undefined
  #isAuthEnabled = false
  #steps: Step[] = []
  #state = stateAfter([])
  #copies: DatabaseCopies

  constructor(options: EtcdOptions) {
    this.#options = options
    this.#copies = new DatabaseCopies(path.join(options.dataDir, databaseName))
  }

  get steps(): readonly Step[] {
    return this.#steps
  }

  get state(): State {
    return this.#state
  }

  get copies(): DatabaseCopies {
    return this.#copies
  }

  async execute(request: Request): Promise<void> {
    const hasSucceeded = await request.send(await this.#connect(request.userName)).then(
      () => true,
      (error: Error) => (expectedErrors.test(error.message) ? false : Promise.reject(error)),
    )
    const settings = new Map<SettingName, string | undefined>()
    if (hasSucceeded && request.setsAuthentication !== undefined) {
      this.#isAuthEnabled = request.setsAuthentication
      settings.set('authentication', this.#isAuthEnabled ? 'enabled' : undefined)
      await this.#disconnect()
    }
    const root = await this.#connect()
    const { raftIndex, header } = await root.maintenance.status()
    // After authentication was enabled, the login of root has added an entry.
    const index = Number(raftIndex) - (request.setsAuthentication ? 1 : 0)
    const revision = Number(header?.revision)
    const keys = revision > this.#state.revision ? await this.#readChangedKeys(root) : new Map()
    const observed = hasSucceeded ? await request.observe?.(root) : undefined
    for (const [name, value] of observed ?? []) settings.set(name, value)
    this.#steps.push({ index, revision, keys, settings, ignoresValue: !!request.ignoresValue })
    this.#state = {
      revision,
      keys: latestValues([...this.#state.keys, ...keys]),
      settings: latestValues([...this.#state.settings, ...settings]),
    }
    this.#copies.update()
  }

  /** Replaces the member with a new cluster, whose log begins at index 1 but lacks the keys. */
  async restoreFromSnapshot(bumpRevision: number): Promise<void> {
    const { dataDir } = this.#options
    await saveSnapshot((await this.#connect()).snapshot(), `${dataDir}.db`)
    await this.kill()
    rmSync(dataDir, { recursive: true })
    await restoreMember(`${dataDir}.db`, { dataDir, bumpRevision })
    this.#copies = new DatabaseCopies(path.join(dataDir, databaseName))
    await this.execute({ send: async () => undefined })
    this.#steps = this.#steps.map((step) => ({ ...step, index: 0 }))
  }

  /** The next request starts the member again. */
  async kill(): Promise<void> {
    await this.#disconnect()
    await this.#process?.[Symbol.asyncDispose]()
    this.#process = undefined
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }

  async #readChangedKeys({ kv }: Connection): Promise<Step['keys']> {
    const range = { ...allKeys, serializable: true }
    const [remaining, written] = await Promise.all([
      kv.range({ ...range, keys_only: true }),
      kv.range({ ...range, min_mod_revision: String(this.#state.revision + 1) }),
    ])
    const changes = new Map<string, KeyState | undefined>()
    for (const key of this.#state.keys.keys()) changes.set(key, undefined)
    for (const { key } of remaining.kvs) changes.delete(key.toString())
    for (const record of written.kvs) changes.set(record.key.toString(), toKeyState(record))
    return changes
  }

  async #connect(userName = 'root'): Promise<Connection> {
    this.#process ??= await startEtcd(this.#options)
    const name = this.#isAuthEnabled ? userName : ''
    const connection = this.#connections.get(name) ?? (await this.#process.connect(name))
    this.#connections.set(name, connection)
    return connection
  }

  async #disconnect(): Promise<void> {
    for (const connection of this.#connections.values()) await connection.close()
    this.#connections.clear()
  }
}
