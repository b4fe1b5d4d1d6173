// running-server.ts: what a program says of the server that it wants, and what it gets.
import type { Etcd3, IOptions } from 'etcd3'
import type { Clock } from '../../platform/clock.js'
import type { LogLevel } from '../../platform/log.js'
import type { ServerTls } from '../../protocol/grpc/server/server.js'
import type { ServerConfig } from '../../server/config.js'
import type { Etcd, EtcdOptions } from '../client/client.js'
import { ClientSet, type ConnectionInfo, serverEnvironment } from './client.js'
import type { Faults } from './faults.js'
import { Shutdown } from './shutdown.js'

/** How a server is to be; everything has a default. */
export interface StartOptions {
  /** Default: 0, a free one. */
  port?: number
  /** Address to listen on. Default: 127.0.0.1. */
  host?: string
  /** Default: in memory. A directory stays when the server stops, and is etcd's own. */
  storage?: 'memory' | { dir: string }
  /** True: with a certificate of its own, which `ca` then holds. Else PEM texts. */
  tls?: boolean | ServerTls
  /** Turns authentication on, with the user root. */
  auth?: { rootPassword: string }
  limits?: {
    /** Largest write. */
    requestBytes?: number
    txnOps?: number
    /** Size of the database that raises the NOSPACE alarm. */
    quotaBytes?: number
  }
  /** What time is, before it is put forward. Default: the machine's. */
  clock?: Clock
  /** Where log lines go, from this level on. Default: nowhere. */
  log?: { level: LogLevel; write(line: string): void }
  /** In a thread of its own, for tests that block the event loop. Default: in this one. */
  thread?: boolean
  /** Other settings, by the names of etcd's flags in camel case. */
  config?: Partial<ServerConfig>
}

/** A server inside this program, and what a test can do with it. */
export interface RunningServer {
  /** http://127.0.0.1:PORT */
  readonly endpoint: string
  /** The same, as etcd3 and others call it. */
  readonly hosts: string
  readonly port: number
  /** Until stop() is called. */
  readonly isRunning: boolean
  /** The certificate to trust, when the server made its own. */
  readonly ca: string | undefined
  /** Variables for a program that is started with this server: tsctl, etcdctl, an application. */
  env(): Record<string, string>
  /** A client of tsctl/client; it is closed with the server. */
  etcd(options?: Partial<EtcdOptions>): Promise<Etcd>
  /** A client of the package etcd3, which has to be installed; it is closed with the server. */
  client(options?: Partial<IOptions>): Promise<Etcd3>
  /** Empties the store, ends watches, and takes faults back. In memory: revision 1 again. */
  reset(): Promise<void>
  readonly clock: {
    now(): number
    /** Puts the server's time forward; resolves when leases that ran out by it are gone. */
    advance(duration: number | string): Promise<void>
  }
  readonly faults: Faults
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** What differs between a server in this thread and one in a thread of its own. */
export interface ServerHandleDeps extends Pick<RunningServer, 'ca' | 'clock' | 'faults' | 'reset'> {
  endpoint: string
  auth: StartOptions['auth']
  /** Ends the server, after its clients. */
  end(): Promise<void>
}

export class ServerHandle implements RunningServer {
  readonly endpoint: string
  readonly hosts: string
  readonly port: number
  readonly ca: string | undefined
  readonly faults: Faults
  readonly clock: RunningServer['clock']
  readonly #deps: ServerHandleDeps
  readonly #clients = new ClientSet()
  readonly #shutdown = new Shutdown({
    owner: this,
    clients: this.#clients,
    end: () => this.#deps.end(),
  })
  readonly stop = this.#shutdown.stop
  readonly [Symbol.asyncDispose] = this.#shutdown.stop

  constructor(deps: ServerHandleDeps) {
    const { endpoint, ca, faults, clock } = deps
    this.endpoint = endpoint
    this.hosts = endpoint
    this.port = Number(new URL(endpoint).port)
    this.ca = ca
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
    return { hosts: this.hosts, ca: this.ca, rootPassword: this.#deps.auth?.rootPassword }
  }

  #checkRunning(operation: string): void {
    if (this.isRunning) return
    throw new Error(`${operation} needs a running server; the one on port ${this.port} was stopped`)
  }
}
