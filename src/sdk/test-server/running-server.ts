// This module defines the options for starting a test server and the handle that controls a running
// one.
import type { Etcd3, IOptions } from 'etcd3'
import type { LogLevel } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'
import type { ServerTls } from '../../protocol/grpc/server/server.js'
import type { ServerConfig } from '../../server/config.js'
import type { Etcd, EtcdOptions } from '../client/client.js'
import { exposeKeyRestorers } from '../client/key-restorers.js'
import { ClientSet, type ConnectionInfo, serverEnvironment } from './client.js'
import type { Faults } from './faults.js'
import { Shutdown } from './shutdown.js'

/** A file or folder of keys, in any format of `tsctl import`. */
export interface KeysInput {
  path: string
  /** The prefix to put the keys under, as with --to-prefix. */
  toPrefix?: string
  /** Joins nested field names. Default: a slash. */
  separator?: string
  /** Reads an ordinary folder as one key for each file, as with --files. Default: false. */
  files?: boolean
  /** The format, as with --format. Default: the one that the file's extension stands for. */
  format?: 'json' | 'jsonl' | 'yaml' | 'env' | 'properties'
  /** With 'index', each item of a list is a numbered key, as with --lists. Default: 'json'. */
  lists?: 'json' | 'index'
}

/** The files that a server loads before it is ready. */
export interface LoadOptions {
  /** The keys. If several inputs have the same key, the last one wins. */
  keys?: readonly (string | KeysInput)[]
  /** The path of a file of users and roles, as for `tsctl auth import`. */
  access?: string
  /**
   * The password of every user in `access`, instead of its `passwordFrom` or `certificateOnly`. It
   * lets tests log in without production's secrets.
   */
  password?: string
}

/** The options for `startServer`. All of them have defaults. */
export interface StartOptions {
  /** The port to listen on. Default: 0, which selects a free port. */
  port?: number
  /** The address to listen on. Default: 127.0.0.1. */
  host?: string
  /**
   * Where data is stored. Default: 'memory'. A directory uses etcd's format and is kept when the
   * server stops.
   */
  storage?: 'memory' | { dir: string }
  /**
   * Enables TLS. Pass true for a self-signed certificate, which is exposed as `ca`, or pass PEM
   * texts.
   */
  tls?: boolean | ServerTls
  /** Enables authentication and creates the user root with this password. */
  auth?: { rootPassword: string }
  /**
   * The origins of the web pages that may call the JSON gateway, such as http://localhost:5173.
   * `['*']` allows every website. Default: none.
   */
  cors?: readonly string[]
  /** Loads keys, users and roles from files. `reset()` returns to that state. */
  load?: LoadOptions
  limits?: {
    /** The maximum size of a write request. */
    requestBytes?: number
    /** The maximum number of operations in a transaction. */
    txnOps?: number
    /** The database size at which the NOSPACE alarm is raised. */
    quotaBytes?: number
  }
  /** The base clock, to which `clock.advance` adds an offset. Default: the system clock. */
  clock?: Clock
  /** Receives the log lines at or above `level`. Default: no logging. */
  log?: { level: LogLevel; write(line: string): void }
  /** Runs the server in a worker thread, for tests that block the event loop. Default: false. */
  thread?: boolean
  /** Additional settings, named after etcd's flags in camelCase. */
  config?: Partial<ServerConfig>
}

/** A handle for controlling a test server that runs in this process. */
export interface RunningServer {
  /** The client URL, such as http://127.0.0.1:PORT. */
  readonly endpoint: string
  /** The same as `endpoint`, under the name that etcd3 and other clients use. */
  readonly hosts: string
  readonly port: number
  /** True until `stop` is called. */
  readonly isRunning: boolean
  /** The certificate to trust, if the server generated a self-signed one. */
  readonly ca: string | undefined
  /** The password of root, if the option `auth` or `load` gave it one. */
  readonly rootPassword: string | undefined
  /**
   * Returns the environment variables that point a child process (tsctl, etcdctl or an application)
   * at this server.
   */
  env(): Record<string, string>
  /** Creates an `Etcd` client (from `tsctl/client`). It is closed when the server stops. */
  etcd(options?: Partial<EtcdOptions>): Promise<Etcd>
  /**
   * Creates a client from the `etcd3` package, which must be installed. It is closed when the
   * server stops.
   */
  client(options?: Partial<IOptions>): Promise<Etcd3>
  /**
   * Empties the store, cancels watches and clears injected faults. An in-memory server also returns
   * to revision 1. The keys of the option `load` are then written again.
   */
  reset(): Promise<void>
  readonly clock: {
    now(): number
    /**
     * Moves the server's clock forward. Resolves when the leases that expired as a result have been
     * revoked.
     */
    advance(duration: number | string): Promise<void>
  }
  readonly faults: Faults
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * The parts of a `ServerHandle` that differ between a server in the current thread and one in a
 * worker thread.
 */
export interface ServerHandleDeps extends Pick<RunningServer, 'ca' | 'clock' | 'faults' | 'reset'> {
  endpoint: string
  auth: StartOptions['auth']
  /** Stops the server. It is called after the clients are closed. */
  stopServer(): Promise<void>
}

/**
 * The implementation of `RunningServer`, for a server in either the current thread or a worker
 * thread.
 */
export class ServerHandle implements RunningServer {
  readonly endpoint: string
  readonly hosts: string
  readonly port: number
  readonly ca: string | undefined
  readonly rootPassword: string | undefined
  readonly faults: Faults
  readonly clock: RunningServer['clock']
  readonly #deps: ServerHandleDeps
  readonly #clients = new ClientSet()
  readonly #shutdown = new Shutdown({
    owner: this,
    clients: this.#clients,
    stopOwner: () => this.#deps.stopServer(),
  })
  readonly stop = this.#shutdown.stop
  readonly [Symbol.asyncDispose] = this.#shutdown.stop

  constructor(deps: ServerHandleDeps) {
    const { endpoint, ca, faults, clock } = deps
    this.endpoint = endpoint
    this.hosts = endpoint
    exposeKeyRestorers(this, () => this.#clients.keyRestorers())
    this.port = Number(new URL(endpoint).port)
    this.ca = ca
    this.rootPassword = deps.auth?.rootPassword
    this.faults = faults
    this.#deps = deps
    this.clock = {
      now: clock.now,
      advance: async (duration) => {
        this.#checkRunning('clock.advance()')
        await clock.advance(duration)
      },
    }
  }

  get isRunning(): boolean {
    return !this.#shutdown.hasStarted
  }

  env(): Record<string, string> {
    return serverEnvironment(this.endpoint)
  }

  async client(options: Partial<IOptions> = {}): Promise<Etcd3> {
    this.#checkRunning('client()')
    return this.#clients.openEtcd3(this.#connectionInfo(), options)
  }

  async etcd(options: Partial<EtcdOptions> = {}): Promise<Etcd> {
    this.#checkRunning('etcd()')
    return this.#clients.openEtcd(this.#connectionInfo(), options)
  }

  async reset(): Promise<void> {
    this.#checkRunning('reset()')
    await this.#deps.reset()
  }

  #connectionInfo(): ConnectionInfo {
    return { hosts: this.hosts, ca: this.ca, rootPassword: this.rootPassword }
  }

  #checkRunning(operation: string): void {
    if (this.isRunning) return
    throw new Error(`${operation} needs a running server; the one on port ${this.port} was stopped`)
  }
}
