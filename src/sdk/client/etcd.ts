// etcd.ts: the client for programs.
//
//     await using etcd = new Etcd('http://127.0.0.1:2379')
//     await etcd.put('app/name', 'shop')
//     const name = await etcd.get('app/name')
//
// Nothing is dialled before the first call. Every call has a time limit and is sent again only
// where nothing can happen twice. prefix() gives the same client below a prefix, on the same
// connection.

import { leaders } from '../../connection/concurrency/election.js'
import type { Connection, TlsSettings } from '../../connection/connection.js'
import { parseEndpoints } from '../../connection/endpoints.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { type Cache, type CacheSettings, openCache } from './cache.js'
import type { CallReport } from './call-report.js'
import { type Changes, changes, type WatchSettings } from './changes.js'
import { type Duration, durationMs } from './duration.js'
import { bytesOf, type Data, Entry, storedKey } from './entry.js'
import { type Lease, openLease } from './lease.js'
import { type CallSettings, ClientLink } from './link.js'
import {
  type Leadership,
  type Lock,
  type LockSettings,
  lead,
  type TryLockSettings,
  takeLock,
  tryLock,
} from './lock.js'
import { checkedJson, parsedJson, type StandardSchema } from './parsed.js'
import {
  type GetSettings,
  type Keys,
  type ListSettings,
  listed,
  named,
  rangeOf,
} from './reading.js'
import { type RegisterSettings, type Registration, registerKey } from './registration.js'
import { type Transacting, transact } from './transact.js'
import { Transaction } from './transaction.js'
import {
  type DeleteSettings,
  deleted,
  type PutSettings,
  type RetrySettings,
  updated,
  written,
} from './writing.js'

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

const endpointDefault = 'http://127.0.0.1:2379'
const timeoutMsDefault = 5000

/** A client of one etcd cluster. One for the whole program is enough. */
export class Etcd {
  readonly #link: ClientLink
  readonly #prefix: Buffer

  /** With another client: the same connection, below a prefix. */
  constructor(of?: string | readonly string[] | EtcdOptions | Etcd, prefix: Data = '') {
    // Not instanceof: see below().
    if (typeof of === 'object' && #link in of) {
      this.#link = of.#link
      this.#prefix = Buffer.concat([of.#prefix, bytesOf(prefix)])
      return
    }
    if (typeof of === 'object' && 'services' in of) {
      const problem = 'this client comes from the other build of tsctl (ES module or CommonJS)'
      throw new TypeError(`${problem}: make one below a prefix with its own prefix()`)
    }
    const options = typeof of === 'string' || isList(of) ? { endpoints: of } : (of ?? {})
    // biome-ignore lint/complexity/noArguments: a setting that is missing is no default.
    const isMissing = of === undefined ? arguments.length > 0 : 'endpoints' in options
    if (isMissing && options.endpoints === undefined) warnOfDefault()
    this.#link = newLink(options)
    this.#prefix = bytesOf(prefix)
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
    if (schema === undefined) return parsedJson(key, text)
    return checkedJson(bytesOf(key).toString(), text, schema)
  }

  /** A key with its value and revisions. */
  async entry(key: Data, settings: GetSettings = {}): Promise<Entry | undefined> {
    const stored = await this.#read(key, settings)
    return stored && new Entry(storedKey(stored), this.#prefix.length)
  }

  /** Keys and values with this prefix or in this range, for what fits into memory easily. */
  async getAll(keys: Keys = '', settings: ListSettings = {}): Promise<Map<string, string>> {
    const all = new Map<string, string>()
    for await (const { key, value } of listed(this.#place, keys, { ...settings, isWhole: true })) {
      all.set(key, value)
    }
    return all
  }

  /**
   * Every key with this prefix or in this range, in order, as they were at one revision. Memory
   * stays flat; \`limit\` and \`after\` give pages.
   */
  list(keys: Keys = '', settings: ListSettings = {}): AsyncGenerator<Entry, void, undefined> {
    return listed(this.#place, keys, { ...settings, isWhole: false })
  }

  /** How many keys have this prefix, or are in this range. */
  async count(keys: Keys = '', settings: GetSettings = {}): Promise<number> {
    const range = { ...rangeOf(this.#prefix, keys), ...readAt(settings) }
    const { count, header } = await this.#link.call(
      named('count', keys),
      settings,
      ({ kv }, options) => kv.range({ ...range, count_only: true }, options),
    )
    this.#link.hear(header, settings)
    return Number(count)
  }

  /** False: a condition did not hold, and nothing was written. */
  async put(key: Data, value: Data, settings: PutSettings = {}): Promise<boolean> {
    return written(this.#writing('put', key), { key: this.#key(key), value }, settings)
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
    return updated(this.#writing('update', key), { key: this.#key(key), change }, settings)
  }

  /** Whether the key was there. */
  async delete(key: Data, settings: DeleteSettings = {}): Promise<boolean> {
    return (await deleted(this.#writing('delete', key), { key: this.#key(key) }, settings)) > 0
  }

  /** How many keys were deleted. */
  async deletePrefix(keys: Keys, settings: DeleteSettings = {}): Promise<number> {
    return deleted(this.#writing('delete', keys), rangeOf(this.#prefix, keys), settings)
  }

  /**
   * Changes of all keys with this prefix, as they happen: none lost, none twice. Throws an
   * EtcdError with the code `compacted` when history that is needed is gone.
   */
  watch(keys: Keys = '', settings: WatchSettings = {}): Changes {
    const range = rangeOf(this.#prefix, keys)
    const what = named('watch', keys)()
    return changes(this.#link, { what, range, prefixLength: this.#prefix.length }, settings)
  }

  /** Changes of one key. */
  watchKey(key: Data, settings: WatchSettings = {}): Changes {
    const range = { key: this.#key(key), range_end: Buffer.alloc(0) }
    const what = named('watch', key)()
    return changes(this.#link, { what, range, prefixLength: this.#prefix.length }, settings)
  }

  /**
   * A live copy of all keys with this prefix, complete when it is here and read like a Map. It
   * follows changes through any outage, and is never empty meanwhile.
   */
  cache<T = string>(keys: Keys = '', settings: CacheSettings<T> = {}): Promise<Cache<T>> {
    const range = rangeOf(this.#prefix, keys)
    const what = named('cache', keys)()
    return openCache(this.#link, { what, range, prefixLength: this.#prefix.length }, settings)
  }

  /**
   * A key that is there for as long as this program lives: written again when an outage was longer
   * than its \`ttl\`.
   */
  async register(key: Data, value: Data, settings: RegisterSettings = {}): Promise<Registration> {
    const name = bytesOf(key).toString()
    return registerKey(this.#link, { key: this.#key(key), name, value }, settings)
  }

  /** The same client, whose keys all begin with this prefix. */
  prefix(prefix: Data): Etcd {
    return below(this, prefix)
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
    return takeLock(this.#link, this.#key(name), settings)
  }

  /** The lock, or at once `undefined` when somebody else holds it. */
  tryLock(name: Data, settings: TryLockSettings = {}): Promise<Lock | undefined> {
    return tryLock(this.#link, this.#key(name), settings)
  }

  /** Waits until it leads the election; `value` is what others see. */
  elect(name: Data, value: Data = '', settings: LockSettings = {}): Promise<Leadership> {
    return lead(this.#link, { name: this.#key(name), value }, settings)
  }

  /** The value of the current leader, then that of each next one. */
  async *observe(
    name: Data,
    { signal }: { signal?: AbortSignal } = {},
  ): AsyncGenerator<string, void, undefined> {
    const what = named('observe', name)
    // Later it survives any outage; but an etcd that was never there is a mistake.
    await this.#link.call(what, { signal }, ({ kv }, options) =>
      kv.range({ key: this.#key(name), count_only: true }, options),
    )
    const connection = await this.#link.connection()
    const ended = signal ? AbortSignal.any([signal, this.#link.ended]) : this.#link.ended
    try {
      for await (const { kvs } of leaders(connection, this.#key(name), ended)) {
        yield kvs[0]?.value.toString() ?? ''
      }
    } catch (error) {
      if (!ended.aborted) throw this.#link.explained(error, { what })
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
    const request = { key: this.#key(key), ...readAt(settings) }
    const { kvs, header } = await this.#link.call(named('get', key), settings, ({ kv }, options) =>
      kv.range(request, options),
    )
    this.#link.hear(header, settings)
    return kvs[0]
  }

  #writing(what: string, keys: Keys) {
    return { link: this.#link, what: named(what, keys), prefixLength: this.#prefix.length }
  }

  get #place() {
    return { link: this.#link, prefix: this.#prefix }
  }

  #key(key: Data): Buffer {
    return this.#link.keyBelow(this.#prefix, key)
  }
}

/** Outside of the class, which the build would rename if it named itself. */
const below = (client: Etcd, prefix: Data): Etcd => new Etcd(client, prefix)

/** Array.isArray does not narrow lists that are read only. */
const isList = (of: unknown): of is readonly string[] => Array.isArray(of)

let isWarned = false

/** As `new Etcd(process.env.ETCD_URL)` without such a variable. */
function warnOfDefault(): void {
  if (isWarned) return
  isWarned = true
  const problem = 'Etcd was given `undefined` in place of endpoints'
  process.emitWarning(`${problem}: it uses ${endpointDefault}`, { code: 'TSCTL_NO_ENDPOINTS' })
}

const readAt = ({ revision, serializable }: GetSettings) => ({
  ...(revision && { revision: String(revision) }),
  ...(serializable && { serializable }),
})

function newLink(options: EtcdOptions): ClientLink {
  const { endpoints = endpointDefault, user, password, tls = {}, timeout, onCall } = options
  const list = typeof endpoints === 'string' ? endpoints.split(',') : [...endpoints]
  const { ca, ...rest } = tls
  const settings: TlsSettings = {
    ...{ ...rest, cacert: ca },
    ...{ insecureSkipVerify: false, insecureTransport: true },
  }
  checkEndpoints(list, settings)
  return new ClientLink(
    {
      endpoints: list,
      tls: settings,
      user: user === undefined ? undefined : { name: user, password: password ?? '' },
      onCall,
    },
    timeout === undefined ? timeoutMsDefault : durationMs(timeout),
  )
}

/** A mistake in the program is told at once, not when a call runs out of time. */
function checkEndpoints(endpoints: readonly string[], tls: TlsSettings): void {
  if (endpoints.length === 0) throw new TypeError('a client needs at least one endpoint')
  const [problem] = parseEndpoints(endpoints, tls).problems
  if (problem !== undefined) throw new TypeError(`${problem}; write it as ${endpointDefault}`)
}
