// A trial is one run of a scenario in one setting, on a cluster of its own. It runs commands
// through the route, and records their results and the state that they leave on the members.
import { expect } from 'vitest'
import { type Connection, connect } from '../../../src/connection/connect.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { type BrowseSession, runOnTerminal } from '../../cli/ui/terminal/terminal.js'
import { type LiveRun, liveRun } from '../../support/cli/live-run.js'
import { run } from '../../support/cli/run.js'
import { connected } from '../../support/clients/connecting.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { serverTlsFiles } from '../../support/network/tls-fixture.js'
import type { Program } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { isEtcdSince } from '../../support/servers/etcd-version.js'
import { type Login, root, type Source, usesTls } from './logins.js'
import { type Members, readKeys, readState, startMembers, waitForTokenExpiry } from './members.js'
import type { OpenRoute, Reach, Route } from './routes.js'

/** Everything about a trial that must not change its result. */
export interface Setting {
  readonly server: Program
  readonly route: Route
  readonly login: Login
  readonly source: Source
}

export interface CommandOptions {
  readonly stdin?: string
  readonly env?: Record<string, string>
  readonly clock?: Clock
  /** Makes all streams a terminal of this width. */
  readonly terminal?: { columns: number }
  /** The expected exit code. The default is 0. */
  readonly code?: number
  /** Matches the parts of the output that differ between runs, such as durations. */
  readonly varying?: RegExp
  /** Set if standard output has measurements, which the scenario must then check itself. */
  readonly hasOwnOutput?: true
  /** Set if the order of the lines depends on the IDs of the members or on their speed. */
  readonly isUnordered?: true
  /** Passes only the first endpoint of a route that has several. */
  readonly hasOneEndpoint?: true
}

export interface Output {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export interface RunningCommand extends LiveRun {
  /** Closes the input and the connections of the command, and waits for its end. */
  end(): Promise<void>
}

/** How a message names each route. A client cannot always tell a tunnel from a balancer. */
const routePatterns: Readonly<Record<Reach, RegExp>> = {
  'every member': /proxy that forwards only gRPC/,
  'one member': /tunnel|port forward/,
  'any member': /proxy that (chooses|forwards only gRPC)|load balancer/,
  'grpc-proxy': /grpc-proxy|is a proxy/,
}

/** Matches the IDs of leases, of clusters and of new members, which differ between trials. */
const randomIdPattern = /\b[0-9a-f]{12,16}\b/g

const printedFlagsPattern =
  /(--context (?:routed|first) )?--endpoints (\S+)((?: --(?:cacert|cert|key|user|proxy-url) \S+)*)/g

type Flags = Readonly<Record<string, string>>

const toArgs = (flags: Flags): string[] =>
  Object.entries(flags).map(([name, value]) => `--${name}=${value}`)

const toVariables = (flags: Flags): Record<string, string> =>
  Object.fromEntries(
    Object.entries(flags).map(([name, value]) => [
      `ETCDCTL_${name.toUpperCase().replaceAll('-', '_')}`,
      value,
    ]),
  )

export class Trial implements AsyncDisposable {
  /** What must be equal in all settings. */
  readonly transcript: unknown[] = []
  /** The command lines that have been run through the route. */
  readonly lines: string[] = []
  readonly setting: Setting
  readonly members: Members
  /** A temporary folder, for which DIR stands in a command line. */
  readonly dir: string
  readonly #route: OpenRoute
  readonly #cleanUps: (() => PromiseLike<unknown>)[] = []
  #other: { readonly url: string; readonly connection: Connection } | undefined
  /** Whether a command has started since the tokens last expired. */
  #hasNewCommand = false

  static async open(setting: Setting, { enablesAuth = false } = {}): Promise<Trial> {
    const { server, route, login } = setting
    const isOpen = route.hasOpenMembers === true
    const members = await startMembers({ server, login, isOpen, enablesAuth })
    try {
      const openRoute = await route.open(members.all, usesTls(login) ? serverTlsFiles : undefined)
      const trial = new Trial(setting, members, openRoute)
      if (setting.source === 'a context') {
        await trial.#setContext('routed', trial.#flags())
        await trial.#setContext('first', trial.#flags({ hasOneEndpoint: true }))
      }
      return trial
    } catch (error) {
      await members[Symbol.asyncDispose]()
      throw error
    }
  }

  private constructor(setting: Setting, members: Members, route: OpenRoute) {
    const { dir, removeDir } = temporaryDir('routes-')
    this.setting = setting
    this.members = members
    this.dir = dir
    this.#route = route
    this.#cleanUps.push(
      removeDir,
      () => members[Symbol.asyncDispose](),
      () => route[Symbol.asyncDispose](),
    )
  }

  /** A connection to m1 that bypasses the route, as that of another client would. */
  get direct(): Connection {
    return this.members.all[0].connection
  }

  /** Returns the options of a command that the members reject if they are older than `release`. */
  needsRelease(release: string): CommandOptions {
    if (this.setting.server === 'tsctl' || isEtcdSince(release)) return {}
    return { code: 1, varying: /^.*(?= does not implement)/gm }
  }

  /** If tokens are short, lets that of each running command expire once. */
  async expireTokens(): Promise<void> {
    if (!this.setting.login.hasShortTokens || !this.#hasNewCommand) return
    this.#hasNewCommand = false
    await waitForTokenExpiry(this.members.all[0])
  }

  /** Writes a key without the route. */
  async put(key: string, value: string, lease = '0'): Promise<void> {
    await this.expireTokens()
    await this.direct.kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease })
  }

  /** Runs a command to its end, and records its output and the state of the members. */
  async tsctl(line: string, options: CommandOptions = {}): Promise<Output> {
    const output = await this.attempt(line, options)
    expect(output.code, `${line}\n${output.stdout}${output.stderr}`).toBe(options.code ?? 0)
    await this.#recordResult(output, options)
    return output
  }

  /** Runs a command that must name the route and change nothing. Its default exit code is 1. */
  async refused(line: string, options: CommandOptions = {}): Promise<Output> {
    const before = await this.state()
    const output = await this.attempt(line, options)
    const text = `${output.stdout}${output.stderr}`
    expect(output.code, `${line}\n${text}`).toBe(options.code ?? 1)
    this.expectRouteNamed(text)
    expect(await this.state(), line).toEqual(before)
    return output
  }

  /** Checks that a text blames the route, and not the members, which are all running. */
  expectRouteNamed(text: string): void {
    expect(text, text).toMatch(routePatterns[this.setting.route.reach])
    expect(text, text).not.toMatch(/member (replace|remove)|restart|start (it|them)|no answer/)
  }

  /** Runs a command to its end, without checking or recording anything. */
  async attempt(line: string, options: CommandOptions = {}): Promise<Output> {
    const { stdin = '', clock = systemClock, terminal } = options
    const { argv, env } = this.#invocation(line, options)
    const { code, stdout, stderr } = await run(argv, {
      stdin,
      env,
      clock,
      terminal,
      connection: 'real',
    })
    return { code, stdout: `${stdout}`, stderr }
  }

  /** Starts a command that keeps running. The end of the trial interrupts it. */
  start(line: string): RunningCommand {
    const connections: Connection[] = []
    const { argv, env } = this.#invocation(line)
    this.#hasNewCommand = true
    const command = liveRun(argv, env, {
      async connect(options, deps) {
        const connection = await connect(options, deps)
        connections.push(connection)
        return connection
      },
    })
    async function end(): Promise<void> {
      command.interrupt()
      command.endInput()
      await Promise.all(connections.map((connection) => connection.close()))
      await command.code
    }
    this.#cleanUps.push(end)
    return { ...command, end }
  }

  /** Interrupts a command that handles Ctrl-C, and records its exit code and its result. */
  async stop(command: RunningCommand, options: CommandOptions = {}): Promise<void> {
    await this.expireTokens()
    command.interrupt()
    this.record('exit code', await command.code)
    await this.#recordResult({ stdout: command.stdout(), stderr: command.stderr() }, options)
  }

  /** Ends a command that Ctrl-C would end with its process, and records its result until then. */
  async kill(command: RunningCommand): Promise<void> {
    const output = { stdout: command.stdout(), stderr: command.stderr() }
    await command.end()
    await this.#recordResult(output, {})
  }

  startOnTerminal(line: string): BrowseSession {
    const size = { columns: 120, rows: 30 }
    const { argv, env } = this.#invocation(line)
    this.#hasNewCommand = true
    const session = runOnTerminal(argv, { size, env })
    this.#cleanUps.push(() => {
      session.interrupt()
      return session.ended
    })
    return session
  }

  /**
   * Starts a second cluster, which is reached directly. Command lines can then name it as the
   * context `other`, and the cluster behind the route as the context `routed`.
   */
  async startOther(): Promise<Connection> {
    const server = await startEmbedded({ storage: 'memory' })
    const connection = await connected(server.endpoint)
    this.#cleanUps.push(
      () => server[Symbol.asyncDispose](),
      () => connection.close(),
    )
    this.#other = { url: `http://${server.endpoint}`, connection }
    await this.#setContext('other', { endpoints: this.#other.url })
    await this.#setContext('routed', this.#flags())
    return connection
  }

  record(label: string, value: unknown): void {
    this.transcript.push({ [label]: value })
  }

  async recordState(): Promise<void> {
    this.record('state', JSON.parse(this.#replaceNames(JSON.stringify(await this.state()))))
    if (this.#other !== undefined) this.record('other', await readKeys(this.#other.connection))
  }

  /** Returns the state of the members, which must all have the same. */
  async state(): Promise<Awaited<ReturnType<typeof readState>>> {
    const [m1, ...others] = this.members.all
    const state = await readState(m1)
    for (const member of others.filter(({ name }) => state.members.includes(name))) {
      expect(await readState(member), member.name).toEqual(state)
    }
    return state
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cleanUp of this.#cleanUps.reverse()) await cleanUp()
  }

  async #recordResult(output: Omit<Output, 'code'>, options: CommandOptions): Promise<void> {
    const { varying, isUnordered } = options
    const normalize = (text: string): string[] => {
      const masked = varying === undefined ? text : text.replace(varying, '')
      const lines = this.#replaceNames(masked).split('\n')
      return isUnordered ? lines.sort() : lines
    }
    this.record('stdout', options.hasOwnOutput ? undefined : normalize(output.stdout))
    this.record('stderr', normalize(output.stderr))
    await this.recordState()
  }

  async #setContext(name: string, flags: Flags): Promise<void> {
    const result = await run(['context', 'set', name, ...toArgs(flags)], { env: this.#env })
    expect(result.code, result.stderr).toBe(0)
  }

  /** These values are all that a command receives of the setting. */
  #flags({ hasOneEndpoint }: CommandOptions = {}): Flags {
    const { flags } = this.#route
    const endpoints = hasOneEndpoint ? flags.endpoints.replace(/,.*/, '') : flags.endpoints
    return { ...flags, endpoints, ...this.setting.login.flags }
  }

  get #env(): Record<string, string> {
    const { dir } = this
    return { PATH: process.env.PATH ?? '', XDG_CONFIG_HOME: dir, XDG_STATE_HOME: dir }
  }

  /** Arguments are separated by single spaces. A line that names a context gets nothing else. */
  #invocation(line: string, options: CommandOptions = {}) {
    const hasContext = line.includes('--context ')
    if (!hasContext || line.includes('routed')) this.lines.push(line)
    const args = line.split(' ').map((arg) => arg.replace('DIR', this.dir))
    const env = { ...this.#env, ...options.env }
    if (hasContext) return { argv: args, env }
    const flags = this.#flags(options)
    switch (this.setting.source) {
      case 'flags':
        return { argv: [...toArgs(flags), ...args], env }
      case 'variables':
        return { argv: args, env: { ...toVariables(flags), ...env } }
      case 'a context':
        return { argv: [`--context=${options.hasOneEndpoint ? 'first' : 'routed'}`, ...args], env }
    }
  }

  /** Replaces the addresses, IDs and paths of this trial with names that all trials share. */
  #replaceNames(text: string): string {
    const names = new Map([[this.dir, 'DIR']])
    if (this.#other !== undefined) names.set(this.#other.url, 'OTHER')
    for (const { name, id, advertisedUrl } of this.members.all) {
      const hexId = BigInt(id).toString(16)
      names.set(advertisedUrl, `URL of ${name}`).set(id, `ID of ${name}`)
      names.set(hexId.padStart(16, '0'), `ID of ${name}`).set(hexId, `ID of ${name}`)
    }
    for (const { name, peerUrl } of this.members.cluster.members) {
      names.set(peerUrl, `peer URL of ${name}`)
    }
    let result = this.#replaceFlags(text)
    for (const [from, to] of names) result = result.replaceAll(from, to)
    return result.replace(randomIdPattern, 'ID').replace(/ +ID\b/g, ' ID')
  }

  /** Replaces the connection flags of printed commands, but only if they work from here. */
  #replaceFlags(text: string): string {
    const { endpoints = '', user, ...rest } = this.#flags()
    const openMembers = this.setting.route.hasOpenMembers ? this.members.all : []
    const working = [...endpoints.split(','), ...openMembers.map((it) => it.advertisedUrl)]
    // A printed command names the user, but never the password.
    const needed = toArgs({ ...rest, ...(user && { user: root.name }) }).sort()
    return text
      .replace(
        printedFlagsPattern,
        (flags, context: string | undefined, urls: string, others: string) => {
          const given = others
            .split(' --')
            .slice(1)
            .map((it) => `--${it.replace(' ', '=')}`)
          const isComplete =
            given.sort().join() === needed.join() || (context !== undefined && given.length === 0)
          return isComplete && urls.split(',').every((url) => working.includes(url))
            ? 'FLAGS'
            : flags
        },
      )
      .replace(/--context (routed|first)(?! --endpoints)/g, 'FLAGS')
  }
}
