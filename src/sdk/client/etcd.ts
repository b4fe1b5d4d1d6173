// `Etcd` is the high-level client of the library.
//
//     await using etcd = new Etcd('http://127.0.0.1:2379')
//     await etcd.put('app/name', 'shop')
//     const name = await etcd.get('app/name')
//
// It does not dial until the first call. Every call has a timeout, and by default is retried only
// if it cannot be applied twice. `prefix()` returns a client that is scoped to a key prefix and
// shares the connection.

import { observeLeaders } from '../../connection/concurrency/election.js'
import type { Connection, TlsSettings } from '../../connection/connection.js'
import { parseEndpoints } from '../../connection/endpoints.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { listWithoutUserInfo, withoutUserInfo } from '../../platform/user-info.js'
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { type Cache, type CacheSettings, openCache } from './cache.js'
import type { CallReport } from './call-report.js'
import { type Changes, type WatchSettings, watchChanges } from './changes.js'
import { checkTlsIsUsed, toProxy } from './connect.js'
import { type Duration, parseDurationMs } from './duration.js'
import { type Data, Entry, toBuffer, toStoredKey } from './entry.js'
import { refuseIgnoredOptions } from './ignored-options.js'
import { parseAndValidateJson, parseJson, type StandardSchema } from './json-values.js'
import { exposeKeyRestorers } from './key-restorers.js'
import { type Lease, openLease } from './lease.js'
import { type CallSettings, ClientLink } from './link.js'
import {
  type GetSettings,
  type Keys,
  type ListSettings,
  lazyCallLabel,
  listEntries,
  toDeletedRange,
  toKeyRange,
  toReadableRange,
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

/** The endpoints, credentials and defaults of a client. */
export interface EtcdOptions {
  /**
   * The endpoints of one cluster, as an array or a comma-separated string. Default:
   * `http://127.0.0.1:2379`.
   */
  endpoints?: string | readonly string[]
  /** The user name, for clusters with authentication enabled. */
  user?: string
  password?: string
  /**
   * TLS settings. `ca`, `cert` and `key` are file paths or PEM text. Without `ca`, https endpoints
   * are verified against the system's certificate authorities.
   */
  tls?: { ca?: string; cert?: string; key?: string; serverName?: string }
  /**
   * A proxy for all connections: `socks5://HOST:PORT` or `http://HOST:PORT`, with an optional
   * `USER:PASSWORD@` before the host. The proxy resolves the names of the endpoints.
   */
  proxyUrl?: string | undefined
  /** The timeout of each call that does not set its own. Default: 5 s. */
  timeout?: Duration
  /**
   * The size limit of a request. etcd has its own, --max-request-bytes. Default, also for 0 or a
   * negative number: 2 MiB.
   */
  maxRequestBytes?: number
  /** Called after every attempt of every call, for tracing, metrics and logging. */
  onCall?: (call: CallReport) => void
}

/** Options for `Etcd.getJson()`. */
export interface GetJsonSettings<T> extends GetSettings {
  /** Validates the value and determines its type. */
  schema?: StandardSchema<T>
}

const defaultEndpoint = 'http://127.0.0.1:2379'
const defaultTimeoutMs = 5000

/** A client for one etcd cluster. A single instance is enough for a whole program. */
export class Etcd {
  readonly #link: ClientLink
  readonly #prefix: Buffer

  /**
   * Creates a client from endpoints or options. If `target` is another client, the new client
   * shares its connection, and uses `target`'s prefix followed by `prefix`.
   */
  constructor(target?: string | readonly string[] | EtcdOptions | Etcd, prefix: Data = '') {
    // Test for the private field instead of using `instanceof Etcd`, because the bundler renames a
    // class that refers to itself.
    if (typeof target === 'object' && #link in target) {
      this.#link = target.#link
      this.#prefix = Buffer.concat([target.#prefix, toBuffer(prefix)])
      return
    }
    if (typeof prefix === 'object' && !ArrayBuffer.isView(prefix))
      throw new TypeError('give the options as one object, such as { endpoints, user, password }')
    if (target instanceof URL) throw new TypeError('give the endpoint as a string, not as a URL')
    if (typeof target === 'object' && 'services' in target) {
      const problem =
        'this client was created by another copy of tsctl (ES module or CommonJS build)'
      throw new TypeError(
        `${problem}: call its prefix() method instead of passing it to new Etcd()`,
      )
    }
    const options =
      typeof target === 'string' || isList(target) ? { endpoints: target } : (target ?? {})
    // biome-ignore lint/complexity/noArguments: a setting that is missing is no default.
    const isMissing = target === undefined ? arguments.length > 0 : 'endpoints' in options
    if (isMissing && options.endpoints === undefined)
      throw new TypeError(
        `the endpoints are undefined; name them, or omit them for ${defaultEndpoint}`,
      )
    refuseIgnoredOptions(options)
    this.#link = createLink(options)
    exposeKeyRestorers(this, () => this.#link.keyRestorers)
    this.#prefix = toBuffer(prefix)
  }

  /** Returns the value of a key as a string, or undefined if the key does not exist. */
  async get(key: Data, settings: GetSettings = {}): Promise<string | undefined> {
    return (await this.#read(key, settings))?.value.toString()
  }

  /** Returns the value of a key as raw bytes, or undefined if the key does not exist. */
  async getBytes(key: Data, settings: GetSettings = {}): Promise<Buffer | undefined> {
    return (await this.#read(key, settings))?.value
  }

  /**
   * Returns the value of a key parsed as JSON, or undefined if the key does not exist. `schema` may
   * be any Standard Schema, such as a zod or valibot schema.
   *
   * Without a schema, invalid JSON throws a SyntaxError. With one, invalid JSON or a failed
   * validation throws a ValueError.
   */
  async getJson<T = unknown>(key: Data, settings: GetJsonSettings<T> = {}): Promise<T | undefined> {
    const stored = await this.#read(key, settings)
    const text = stored?.value.toString()
    if (text === undefined) return undefined
    const { schema } = settings
    if (schema === undefined) return parseJson(key, text)
    return parseAndValidateJson(toBuffer(key).toString(), text, schema)
  }

  /** Returns a key with its value and metadata, or undefined if the key does not exist. */
  async entry(key: Data, settings: GetSettings = {}): Promise<Entry | undefined> {
    const stored = await this.#read(key, settings)
    return stored && new Entry(toStoredKey(stored), this.#prefix.length)
  }

  /**
   * Returns all keys and values with a prefix or in a range. Use `list()` for results that may not
   * fit into memory.
   */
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
   * Iterates in order over the keys with a prefix or in a range, all read at one revision. Memory
   * use stays constant. Use `limit` and `after` for pagination.
   */
  list(keys: Keys = '', settings: ListSettings = {}): AsyncGenerator<Entry, void, undefined> {
    return listEntries(this.#scope, keys, { ...settings, hasTotalTimeout: false })
  }

  /** Returns the number of keys with a prefix or in a range. */
  async count(keys: Keys = '', settings: GetSettings = {}): Promise<number> {
    const { range, isEmpty } = toReadableRange(toKeyRange(this.#prefix, keys))
    const request = { ...range, ...readRequestFields(settings), count_only: true }
    const { count, header } = await this.#link.call(
      lazyCallLabel('count', keys),
      settings,
      ({ kv }, options) => kv.range(request, options),
    )
    this.#link.recordHeader(header, settings)
    return isEmpty ? 0 : Number(count)
  }

  /**
   * Writes a key. Returns false if a condition (`ifAbsent`, `ifRevision` or `ifValue`) failed and
   * nothing was written.
   */
  async put(key: Data, value: Data, settings: PutSettings = {}): Promise<boolean> {
    return putKey(this.#writeContext('put', key), { key: this.#fullKey(key), value }, settings)
  }

  /** Writes a value as JSON, to be read with `getJson()`. Returns false if a condition failed. */
  putJson(key: Data, value: unknown, settings: PutSettings = {}): Promise<boolean> {
    return this.put(key, JSON.stringify(value), settings)
  }

  /**
   * Atomically replaces a value with the result of `change`, and returns the resulting value. If
   * another client writes the key first, `change` is called again with the new value. If `change`
   * returns undefined, the key is left unchanged. Concurrent updates of one key by this client run
   * one after the other.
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

  /** Deletes a key and returns whether it existed. */
  async delete(key: Data, settings: DeleteSettings = {}): Promise<boolean> {
    return (
      (await deleteKeys(this.#writeContext('delete', key), { key: this.#fullKey(key) }, settings)) >
      0
    )
  }

  /**
   * Deletes all keys with a prefix or in a range, and returns how many were deleted. `{ from: '' }`
   * deletes every key. An empty prefix throws, except in a client from `prefix()`.
   */
  async deletePrefix(keys: Keys, settings: DeleteSettings = {}): Promise<number> {
    const range = toDeletedRange(this.#prefix, keys)
    return deleteKeys(this.#writeContext('delete', keys), range, settings)
  }

  /**
   * Watches the keys with a prefix or in a range, delivering every change exactly once. The
   * iteration throws an EtcdError with the code `compacted` if revisions that it needs have been
   * compacted, and with the code `historyChanged` if the cluster was restored from a backup.
   */
  watch(keys: Keys = '', settings: WatchSettings = {}): Changes {
    const range = toKeyRange(this.#prefix, keys)
    const label = lazyCallLabel('watch', keys)()
    return watchChanges(this.#link, { label, range, prefixLength: this.#prefix.length }, settings)
  }

  /** Watches a single key. See `watch()`. */
  watchKey(key: Data, settings: WatchSettings = {}): Changes {
    const range = { key: this.#fullKey(key), range_end: Buffer.alloc(0) }
    const label = lazyCallLabel('watch', key)()
    return watchChanges(this.#link, { label, range, prefixLength: this.#prefix.length }, settings)
  }

  /**
   * Returns a live in-memory copy of the keys with a prefix, which is read like a Map. It is fully
   * loaded when the promise resolves. During an outage it keeps its contents, and it catches up
   * afterwards.
   */
  cache<T = string>(keys: Keys = '', settings: CacheSettings<T> = {}): Promise<Cache<T>> {
    const range = toKeyRange(this.#prefix, keys)
    const label = lazyCallLabel('cache', keys)()
    return openCache(this.#link, { label, range, prefixLength: this.#prefix.length }, settings)
  }

  /**
   * Writes a key that exists for as long as this program runs. If an outage outlasts its `ttl`, the
   * key is written again.
   */
  async register(key: Data, value: Data, settings: RegisterSettings = {}): Promise<Registration> {
    const name = toBuffer(key).toString()
    return registerKey(this.#link, { key: this.#fullKey(key), name, value }, settings)
  }

  /** Returns a client that prepends `prefix` to all keys and shares this client's connection. */
  prefix(prefix: Data): Etcd {
    return createPrefixed(this, prefix)
  }

  /**
   * Starts building a transaction: conditions, reads and writes that `commit()` applies atomically.
   */
  txn(): Transaction {
    return new Transaction(this.#link, this.#prefix)
  }

  /**
   * Runs `work`, which may read and write several keys, then commits the writes atomically and
   * returns the result of `work`. If another client changes a key that `work` has read, `work` is
   * called again, so it should have no other side effects.
   */
  async transact<T>(
    work: (t: Transacting) => Promise<T> | T,
    settings: RetrySettings = {},
  ): Promise<T> {
    return transact(this.#link, this.#prefix, work, settings)
  }

  /** Grants a lease and keeps it alive until it is revoked or this program exits. */
  lease(ttl: Duration, settings: CallSettings = {}): Promise<Lease> {
    return openLease(this.#link, ttl, settings)
  }

  /** Acquires a distributed lock, waiting until it is free. */
  lock(name: Data, settings: LockSettings = {}): Promise<Lock> {
    return acquireLock(this.#link, this.#fullKey(name), settings)
  }

  /** Acquires a distributed lock without waiting. Returns undefined if it is already held. */
  tryLock(name: Data, settings: TryLockSettings = {}): Promise<Lock | undefined> {
    return tryLock(this.#link, this.#fullKey(name), settings)
  }

  /**
   * Campaigns in an election and resolves when this client is the leader. `value` is what observers
   * see.
   */
  elect(name: Data, value: Data = '', settings: LockSettings = {}): Promise<Leadership> {
    return campaign(this.#link, { name: this.#fullKey(name), value }, settings)
  }

  /** Yields the value of an election's current leader, and then each new value or leader. */
  async *observe(
    name: Data,
    { signal }: { signal?: AbortSignal } = {},
  ): AsyncGenerator<string, void, undefined> {
    const label = lazyCallLabel('observe', name)
    this.#link.checkOpen()
    const stop = new LinkedAbortController(signal, this.#link.closeSignal)
    let isStarted = false
    try {
      // Fail if etcd is unreachable at the start, which is probably a configuration error. Later
      // outages are tolerated.
      await this.#link.call(label, { signal }, ({ kv }, options) =>
        kv.range({ key: this.#fullKey(name), count_only: true }, options),
      )
      isStarted = true
      const connection = await this.#link.connection()
      for await (const { kvs } of observeLeaders(connection, this.#fullKey(name), stop.signal)) {
        yield kvs[0]?.value.toString() ?? ''
      }
    } catch (error) {
      if (!isStarted && !this.#link.closeSignal.aborted) throw error
      if (!stop.signal.aborted) throw this.#link.convertError(error, { label })
    } finally {
      stop.abort()
    }
  }

  /**
   * Returns the underlying connection, with etcd's services as typed messages: members, users,
   * roles, maintenance and snapshots.
   */
  async services(): Promise<Connection> {
    const connection = await this.#link.connection()
    await connection.login({ deadlineMs: this.#link.resolveTimeoutMs(undefined) })
    return connection
  }

  /**
   * Closes the connection and cancels everything in progress, including on the clients returned by
   * `prefix()`.
   */
  close(): Promise<void> {
    return this.#link.close()
  }

  /** Calls `close()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #read(key: Data, settings: GetSettings): Promise<KeyValue | undefined> {
    const request = { key: this.#fullKey(key), ...readRequestFields(settings) }
    const { kvs, header } = await this.#link.call(
      lazyCallLabel('get', key),
      settings,
      ({ kv }, options) => kv.range(request, options),
    )
    this.#link.recordHeader(header, settings)
    return kvs[0]
  }

  #writeContext(operation: string, keys: Keys) {
    return {
      link: this.#link,
      label: lazyCallLabel(operation, keys),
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

/**
 * Creates the client that `Etcd.prefix()` returns. It is outside the class because the bundler
 * renames a class that refers to itself.
 */
const createPrefixed = (client: Etcd, prefix: Data): Etcd => new Etcd(client, prefix)

/** Wraps Array.isArray, which does not narrow readonly arrays. */
const isList = (value: unknown): value is readonly string[] => Array.isArray(value)

const readRequestFields = ({ revision, serializable }: GetSettings) => ({
  ...(revision && { revision: String(toRevisionNumber(revision)) }),
  ...(serializable && { serializable }),
})

const tlsFields = ['ca', 'cert', 'key', 'serverName']

function createLink(options: EtcdOptions): ClientLink {
  const { endpoints = defaultEndpoint, user, password, tls = {}, timeout, onCall } = options
  const list =
    typeof endpoints === 'string'
      ? listWithoutUserInfo(endpoints).split(',')
      : endpoints.map(withoutUserInfo)
  const { ca, ...rest } = tls
  // A JavaScript program may also pass `tls: true`, or a field such as `rejectUnauthorized: false`.
  const requestsTls =
    typeof tls === 'object'
      ? Object.entries(tls).some(([name, value]) =>
          tlsFields.includes(name) ? value : value !== undefined,
        )
      : tls
  const settings: TlsSettings = {
    ...rest,
    cacert: ca,
    insecureSkipVerify: false,
    insecureTransport: !requestsTls,
  }
  checkEndpoints(list, settings)
  const { maxRequestBytes, proxyUrl } = options
  toProxy(proxyUrl) // An invalid URL is rejected now, and not by the first call.
  if (maxRequestBytes !== undefined && !Number.isInteger(maxRequestBytes))
    throw new TypeError(`maxRequestBytes must be an integer, not ${maxRequestBytes}`)
  return new ClientLink(
    {
      endpoints: list,
      tls: settings,
      proxyUrl,
      user: user === undefined ? undefined : { name: user, password: password ?? '' },
      onCall,
      ...(maxRequestBytes !== undefined && { maxSendBytes: maxRequestBytes }),
    },
    timeout === undefined ? defaultTimeoutMs : parseDurationMs(timeout),
  )
}

/** Rejects invalid endpoints immediately, rather than when the first call times out. */
function checkEndpoints(endpoints: readonly string[], tls: TlsSettings): void {
  if (endpoints.length === 0) throw new TypeError('a client needs at least one endpoint')
  const [problem] = parseEndpoints(endpoints, tls).problems
  if (problem !== undefined) throw new TypeError(`${problem}; write it as ${defaultEndpoint}`)
  checkTlsIsUsed(endpoints, tls)
}
