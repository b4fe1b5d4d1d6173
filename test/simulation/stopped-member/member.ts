// `Member` is one server process of a drill, on a data directory on which it may fail to start.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Connection } from '../../../src/connection/connection.js'
import { connected } from '../../support/clients/connecting.js'
import { freePorts } from '../../support/network/free-ports.js'
import { eventually } from '../../support/servers/cluster.js'

/** The command that starts a server, such as `['etcd']`. */
export type Program = readonly string[]

export const password = 'secret'

export class Member {
  readonly name: string
  readonly clientUrl: string
  readonly peerUrl: string
  dataDir: string
  walDir: string | undefined
  program: Program
  flags: readonly string[] = []
  /** The user as which the server runs, if it is not that of this process. */
  uid: number | undefined
  usesAuth = false
  #child: ChildProcess | undefined
  #log = ''

  static async create(name: string, options: { dataDir: string; program: Program }) {
    const [clientPort, peerPort] = await freePorts(2)
    const urls = {
      clientUrl: `http://127.0.0.1:${clientPort}`,
      peerUrl: `http://127.0.0.1:${peerPort}`,
    }
    return new Member({ name, ...options, ...urls })
  }

  private constructor(
    options: Pick<Member, 'name' | 'dataDir' | 'program' | 'clientUrl' | 'peerUrl'>,
  ) {
    this.name = options.name
    this.dataDir = options.dataDir
    this.program = options.program
    this.clientUrl = options.clientUrl
    this.peerUrl = options.peerUrl
  }

  get database(): string {
    return `${this.dataDir}/member/snap/db`
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null
  }

  /** The line of the log that says why the server has exited. */
  get exitReason(): string {
    const fatal = /^(panic|fatal|Error).*|"level":"(panic|fatal)".*/m.exec(this.#log)?.[0]
    return (fatal ?? this.#log.slice(-300)).slice(0, 300)
  }

  spawn(extraFlags: readonly string[] = []): void {
    const [command = '', ...programArgs] = this.program
    const args = [
      `--name=${this.name}`,
      `--data-dir=${this.dataDir}`,
      ...(this.walDir === undefined ? [] : [`--wal-dir=${this.walDir}`]),
      `--listen-client-urls=${this.clientUrl}`,
      `--advertise-client-urls=${this.clientUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--initial-cluster=${this.name}=${this.peerUrl}`,
      ...['--logger=zap', '--bcrypt-cost=4', '--heartbeat-interval=10', '--election-timeout=100'],
      ...this.flags,
      ...extraFlags,
    ]
    this.#log = ''
    this.#child = spawn(command, [...programArgs, ...args], {
      env: { PATH: process.env.PATH },
      stdio: ['ignore', 'ignore', 'pipe'],
      ...(this.uid !== undefined && { uid: this.uid, gid: this.uid }),
    })
    this.#child.stderr?.on('data', (chunk) => {
      this.#log += chunk
    })
  }

  /** Resolves to true when the server has joined its cluster, and to false if it exits first. */
  waitUntilServing(): Promise<boolean> {
    return eventually(`${this.name} serves or exits`, async () => {
      if (!this.isRunning) return false
      return /serving client (traffic|requests)|ready to serve client/.test(this.#log) || undefined
    })
  }

  async start(extraFlags: readonly string[] = []): Promise<void> {
    this.spawn(extraFlags)
    if (!(await this.waitUntilServing())) throw new Error(`no start: ${this.exitReason}`)
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    if (this.#child === undefined || !this.isRunning) return
    const closed = once(this.#child, 'close')
    this.#child.kill(signal)
    await closed
  }

  async call<T>(work: (client: Connection) => Promise<T>, user = 'root'): Promise<T> {
    const options = this.usesAuth ? { user: { name: user, password } } : {}
    await using client = await connected(this.clientUrl, options)
    return await work(client)
  }
}
