// etcd.ts: the client for programs.
//
//     await using etcd = new Etcd('http://127.0.0.1:2379')
//     await etcd.put('app/name', 'shop')
//     const name = await etcd.get('app/name')
//
// Nothing is dialled before the first call. Every call has a time limit and is sent again only
// where nothing can happen twice. prefix() gives the same client below a prefix, on the same
// connection.

import { observeLeaders } from '../../connection/concurrency/election.js'
import type { Connection, TlsSettings } from '../../connection/connection.js'
import { parseEndpoints } from '../../connection/endpoints.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { type Cache, type CacheSettings, openCache } from './cache.js'
import type { CallReport } from './call-report.js'
import { type Changes, type WatchSettings, watchChanges } from './changes.js'
import { type Duration, durationMs } from './duration.js'
import { type Data, Entry, toBuffer, toStoredKey } from './entry.js'
import { parseAndValidateJson, parseJson, type StandardSchema } from './json-values.js'
import { type Lease, openLease } from './lease.js'
import { type CallSettings, ClientLink } from './link.js'
import {
  callLabel,
  type GetSettings,
  type Keys,
  type ListSettings,
  listEntries,
  toKeyRange,
} from './list.js'
import {
  acquireLock,
  campaign,
  type Leadership,
  type Lock,
  type LockSettings,
  type TryLockSettings,
  tryLock,
} from './lock.js'
import { type RegisterSettings, type Registration, registerKey } from './registration.js'
import { type Transacting, transact } from './transact.js'
import { Transaction } from './transaction.js'
import {
  type DeleteSettings,
  deleteKeys,
  type PutSettings,
  putKey,
  type RetrySettings,
  updateKey,
} from './write.js'

/** Where a client connects to, and as whom. */
export interface EtcdOptions {
  /** Of one cluster. Default: `http://127.0.0.1:2379`. */
  endpoints?: string | readonly string[]
  /** When authentication is on. */
  user?: string
  password?: string
  /**
   * Files, or their PEM text. With endpoints that begin with https the machine's authorities count.
   */
  tls?: { ca?: string; cert?: string; key?: string; serverName?: string }
  /** Of each call, unless it has its own. Default: 5 s. */
  timeout?: Duration
  /** Called after every attempt of every call, for traces, metrics and logs. */
  onCall?: (call: CallReport) => void
}

/** How to read JSON. */
export interface GetJsonSettings<T> extends GetSettings {
  /** Checks the value, and gives it its type. */
  schema?: StandardSchema<T>
}

const defaultEndpoint = 'http://127.0.0.1:2379'
const defaultTimeoutMs = 5000

/** A client of one etcd cluster. One for the whole program is enough. */
export class Etcd {
  readonly #link: ClientLink
  readonly #prefix: Buffer

  /** With another client: the same connection, below a prefix. */
  constructor(target?: string | readonly string[] | EtcdOptions | Etcd, prefix: Data = '') {
    // Not instanceof: see below().
    if (typeof target === 'object' && #link in target) {
      this.#link = target.#link
      this.#prefix = Buffer.concat([target.#prefix, toBuffer(prefix)])
      return
    }
    if (typeof target === 'object' && 'services' in target) {
      const problem = 'this client comes from the other build of tsctl (ES module or CommonJS)'
      throw new TypeError(`${problem}: make one below a prefix with its own prefix()`)
    }
    const options =
      typeof target === 'string' || isList(target) ? { endpoints: target } : (target ?? {})
    // biome-ignore lint/complexity/noArguments: a setting that is missing is no default.
    const isMissing = target === undefined ? arguments.length > 0 : 'endpoints' in options
    if (isMissing && options.endpoints === undefined) warnAboutDefaultEndpoint()
    this.#link = newLink(options)
    this.#prefix = toBuffer(prefix)
  }

  /** The value of a key as text; undefined: there is no such key. */
  async get(key: Data, settings: GetSettings = {}): Promise<string | undefined> {
    return (await this.#read(key, settings))?.value.toString()
  }

  /** The value as it is stored, for what is not text. */
  async getBytes(key: Data, settings: GetSettings = {}): Promise<Buffer | undefined> {
    return (await this.#read(key, settings))?.value
  }

  /**
   * The value, parsed. A schema checks it: any Standard Schema, as of zod or valibot.
   * @throws SyntaxError when it is not JSON, ValueError when it is not what the schema wants
   */
  async getJson<T = unknown>(key: Data, settings: GetJsonSettings<T> = {}): Promise<T | undefined> {
    const stored = await this.#read(key, settings)
    const text = stored?.value.toString()
    if (text === undefined) return undefined
    const { schema } = settings
    if (schema === undefined) return parseJson(key, text)
    return parseAndValidateJson(toBuffer(key).toString(), text, schema)
  }

  /** A key with its value and revisions. */
  async entry(key: Data, settings: GetSettings = {}): Promise<Entry | undefined> {
    const stored = await this.#read(key, settings)
    return stored && new Entry(toStoredKey(stored), this.#prefix.length)
  }

  /** Keys and values with this prefix or in this range, for what fits into memory easily. */
  async getAll(keys: Keys = '', settings: ListSettings = {}): Promise<Map<string, string>> {
    const values = new Map<string, string>()
    for await (const { key, value } of listEntries(this.#scope, keys, {
      ...settings,
      hasTotalTimeout: true,
    })) {
      values.set(key, value)
    }
    return values
  }

  /**
   * Every key with this prefix or in this range, in order, as they were at one revision. Memory
   * stays flat; \`limit\` and \`after\` give pages.
   */
  list(keys: Keys = '', settings: ListSettings = {}): AsyncGenerator<Entry, void, undefined> {
    return listEntries(this.#scope, keys, { ...settings, hasTotalTimeout: false })
  }

  /** How many keys have this prefix, or are in this range. */
  async count(keys: Keys = '', settings: GetSettings = {}): Promise<number> {
    const range = { ...toKeyRange(this.#prefix, keys), ...readRequestFields(settings) }
    const { count, header } = await this.#link.call(
      callLabel('count', keys),
      settings,
      ({ kv }, options) => kv.range({ ...range, count_only: true }, options),
    )
    this.#link.recordHeader(header, settings)
    return Number(count)
  }

  /** False: a condition did not hold, and nothing was written. */
  async put(key: Data, value: Data, settings: PutSettings = {}): Promise<boolean> {
    return putKey(this.#writeContext('put', key), { key: this.#fullKey(key), value }, settings)
  }

  /** The value as JSON; getJson() reads it. */
  putJson(key: Data, value: unknown, settings: PutSettings = {}): Promise<boolean> {
    return this.put(key, JSON.stringify(value), settings)
  }

  /**
   * Writes what `change` makes of the value that is there, and returns it. When somebody else was
   * faster, it is called again with the new value; `undefined`: leave the key as it is.
   */
  async update(
    key: Data,
    change: (value: string | undefined) => string | undefined | Promise<string | undefined>,
    settings: RetrySettings = {},
  ): Promise<string | undefined> {
    return updateKey(
      this.#writeContext('update', key),
      { key: this.#fullKey(key), change },
      settings,
    )
  }

  /** Whether the key was there. */
  async delete(key: Data, settings: DeleteSettings = {}): Promise<boolean> {
    return (
      (await deleteKeys(this.#writeContext('delete', key), { key: this.#fullKey(key) }, settings)) >
      0
    )
  }

  /** How many keys were deleted. */
  async deletePrefix(keys: Keys, settings: DeleteSettings = {}): Promise<number> {
    return deleteKeys(this.#writeContext('delete', keys), toKeyRange(this.#prefix, keys), settings)
  }

  /**
   * Changes of all keys with this prefix, as they happen: none lost, none twice. Throws an
   * EtcdError with the code `compacted` when history that is needed is gone.
   */
  watch(keys: Keys = '', settings: WatchSettings = {}): Changes {
    const range = toKeyRange(this.#prefix, keys)
    const label = callLabel('watch', keys)()
    return watchChanges(this.#link, { label, range, prefixLength: this.#prefix.length }, settings)
  }

  /** Changes of one key. */
  watchKey(key: Data, settings: WatchSettings = {}): Changes {
    const range = { key: this.#fullKey(key), range_end: Buffer.alloc(0) }
    const label = callLabel('watch', key)()
    return watchChanges(this.#link, { label, range, prefixLength: this.#prefix.length }, settings)
  }

  /**
   * A live copy of all keys with this prefix, complete when it is here and read like a Map. It
   * follows changes through any outage, and is never empty meanwhile.
   */
  cache<T = string>(keys: Keys = '', settings: CacheSettings<T> = {}): Promise<Cache<T>> {
    const range = toKeyRange(this.#prefix, keys)
    const label = callLabel('cache', keys)()
    return openCache(this.#link, { label, range, prefixLength: this.#prefix.length }, settings)
  }

  /**
   * A key that is there for as long as this program lives: written again when an outage was longer
   * than its \`ttl\`.
   */
  async register(key: Data, value: Data, settings: RegisterSettings = {}): Promise<Registration> {
    const name = toBuffer(key).toString()
    return registerKey(this.#link, { key: this.#fullKey(key), name, value }, settings)
  }

  /** The same client, whose keys all begin with this prefix. */
  prefix(prefix: Data): Etcd {
    return createPrefixed(this, prefix)
  }

  /** Several reads and writes that happen together or not at all. */
  txn(): Transaction {
    return new Transaction(this.#link, this.#prefix)
  }

  /**
   * Reads and writes several keys as a program does, and commits all at once. When another program
   * was faster, \`work\` is called again: it should do nothing else. Returns what \`work\`
   * returned.
   */
  async transact<T>(
    work: (t: Transacting) => Promise<T> | T,
    settings: RetrySettings = {},
  ): Promise<T> {
    return transact(this.#link, this.#prefix, work, settings)
  }

  /** A lease that is kept alive until it is revoked or this program ends. */
  lease(ttl: Duration, settings: CallSettings = {}): Promise<Lease> {
    return openLease(this.#link, ttl, settings)
  }

  /** Waits until it holds the lock. */
  lock(name: Data, settings: LockSettings = {}): Promise<Lock> {
    return acquireLock(this.#link, this.#fullKey(name), settings)
  }

  /** The lock, or at once `undefined` when somebody else holds it. */
  tryLock(name: Data, settings: TryLockSettings = {}): Promise<Lock | undefined> {
    return tryLock(this.#link, this.#fullKey(name), settings)
  }

  /** Waits until it leads the election; `value` is what others see. */
  elect(name: Data, value: Data = '', settings: LockSettings = {}): Promise<Leadership> {
    return campaign(this.#link, { name: this.#fullKey(name), value }, settings)
  }

  /** The value of the current leader, then that of each next one. */
  async *observe(
    name: Data,
    { signal }: { signal?: AbortSignal } = {},
  ): AsyncGenerator<string, void, undefined> {
    const label = callLabel('observe', name)
    // Later it survives any outage; but an etcd that was never there is a mistake.
    await this.#link.call(label, { signal }, ({ kv }, options) =>
      kv.range({ key: this.#fullKey(name), count_only: true }, options),
    )
    const connection = await this.#link.connection()
    const stopSignal = signal
      ? AbortSignal.any([signal, this.#link.closeSignal])
      : this.#link.closeSignal
    try {
      for await (const { kvs } of observeLeaders(connection, this.#fullKey(name), stopSignal)) {
        yield kvs[0]?.value.toString() ?? ''
      }
    } catch (error) {
      if (!stopSignal.aborted) throw this.#link.convertError(error, { label })
    }
  }

  /** The services of etcd as typed messages: members, users, roles, maintenance, snapshots. */
  services(): Promise<Connection> {
    return this.#link.connection()
  }

  /** Ends everything that is under way, also for clients made by prefix(). */
  close(): Promise<void> {
    return this.#link.close()
  }

  /** The same, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #read(key: Data, settings: GetSettings): Promise<KeyValue | undefined> {
    const request = { key: this.#fullKey(key), ...readRequestFields(settings) }
    const { kvs, header } = await this.#link.call(
      callLabel('get', key),
      settings,
      ({ kv }, options) => kv.range(request, options),
    )
    this.#link.recordHeader(header, settings)
    return kvs[0]
  }

  #writeContext(operation: string, keys: Keys) {
    return {
      link: this.#link,
      label: callLabel(operation, keys),
      prefixLength: this.#prefix.length,
    }
  }

  get #scope() {
    return { link: this.#link, prefix: this.#prefix }
  }

  #fullKey(key: Data): Buffer {
    return this.#link.fullKey(this.#prefix, key)
  }
}

/** Outside of the class, which the build would rename if it named itself. */
const createPrefixed = (client: Etcd, prefix: Data): Etcd => new Etcd(client, prefix)

/** Array.isArray does not narrow lists that are read only. */
const isList = (value: unknown): value is readonly string[] => Array.isArray(value)

let hasWarned = false

/** As `new Etcd(process.env.ETCD_URL)` without such a variable. */
function warnAboutDefaultEndpoint(): void {
  if (hasWarned) return
  hasWarned = true
  const problem = 'Etcd was given `undefined` in place of endpoints'
  process.emitWarning(`${problem}: it uses ${defaultEndpoint}`, { code: 'TSCTL_NO_ENDPOINTS' })
}

const readRequestFields = ({ revision, serializable }: GetSettings) => ({
  ...(revision && { revision: String(revision) }),
  ...(serializable && { serializable }),
})

function newLink(options: EtcdOptions): ClientLink {
  const { endpoints = defaultEndpoint, user, password, tls = {}, timeout, onCall } = options
  const list = typeof endpoints === 'string' ? endpoints.split(',') : [...endpoints]
  const { ca, ...rest } = tls
  const settings: TlsSettings = {
    ...rest,
    cacert: ca,
    insecureSkipVerify: false,
    insecureTransport: true,
  }
  checkEndpoints(list, settings)
  return new ClientLink(
    {
      endpoints: list,
      tls: settings,
      user: user === undefined ? undefined : { name: user, password: password ?? '' },
      onCall,
    },
    timeout === undefined ? defaultTimeoutMs : durationMs(timeout),
  )
}

/** A mistake in the program is told at once, not when a call runs out of time. */
function checkEndpoints(endpoints: readonly string[], tls: TlsSettings): void {
  if (endpoints.length === 0) throw new TypeError('a client needs at least one endpoint')
  const [problem] = parseEndpoints(endpoints, tls).problems
  if (problem !== undefined) throw new TypeError(`${problem}; write it as ${defaultEndpoint}`)
}
