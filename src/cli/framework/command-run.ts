// This module builds the real `CommandContext` for one run of a command: connections that are
// opened lazily and closed at the end, the --write-out format, and the standard streams. The
// process is passed in as `Io`, so tests can run any command in-process.

import type { Readable } from 'node:stream'
import type { Connection, ConnectOptions, connect } from '../../connection/connect.js'
import type { OtherCluster } from '../../data/keyspace/sources/source-spec.js'
import type { Bucket } from '../../data/s3/bucket.js'
import { withBuckets } from '../../data/s3/location.js'
import type { OutputStream } from '../../platform/descriptor-output.js'
import { isDumbTerminal } from '../../platform/environment.js'
import type { Files } from '../../platform/files.js'
import { allowManyListeners } from '../../platform/listener-limit.js'
import { loadPaint } from '../output/colors.js'
import { loadFormat } from '../output/format.js'
import {
  type Format,
  type FormatSettings,
  hasColumns,
  isRowFormat,
  type Output,
  type Result,
} from '../output/result.js'
import type { ParsedArgs } from './arguments/parse.js'
import type { ResolvedCommand } from './arguments/resolve-command.js'
import { resolveConnectOptions } from './cluster/connect-options.js'
import type { SrvRecord } from './cluster/discovery.js'
import type { CommandContext, HostDeps } from './command.js'
import type { ContextGetter } from './contexts/current.js'
import { type FastPathResult, withFastPathResult } from './fast-path-result.js'
import type { DecodeFlags } from './flags/decode-flags.js'
import type { GlobalOptions } from './flags/global-flags.js'
import { formatDebugSettings, resolveSettings } from './flags/settings.js'
import type { ProgramName } from './process/program.js'
import type { OutputWriter } from './terminal/output-writer.js'

/** The parts of the process that a command may use. Tests supply in-memory streams. */
export interface Io extends HostDeps {
  readonly stdin: Readable & { readonly isTTY?: boolean; setRawMode?(isRaw: boolean): unknown }
  /**
   * Returns standard input as plain chunks on platforms where that is faster than opening `stdin`,
   * and undefined elsewhere.
   */
  input?(): AsyncIterable<Uint8Array> | undefined
  readonly stdout: OutputStream
  readonly stderr: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly writableLength?: number
  }
  /** Whether standard output and standard error go to the same destination. */
  readonly isOneOutput?: boolean
  /** The name under which the CLI was invoked. The default is `tsctl`. */
  readonly program?: ProgramName
  /** Keeps the process alive while it is idle, until the returned function is called. */
  stayAwake(): () => void
  /**
   * Whether connections are left open at the end of the run, because the process is about to exit.
   * The kernel closes them faster than tsctl would, and the server sees no difference.
   */
  readonly leavesConnections?: boolean
  /**
   * The result of the command's request, if the fast path (a shortcut that runs simple commands
   * before the full CLI is loaded) has already sent it.
   */
  readonly fastPathResult?: FastPathResult | undefined
  /** A replacement for the DNS SRV lookup. Only tests set it. */
  resolveSrv?(name: string): Promise<readonly SrvRecord[]>
  /** A replacement for the function that opens connections. Only tests set it. */
  readonly connect?: typeof connect
}

/** The output state that `main` shares with the running command. */
export interface OutputState {
  /** Writes to standard output or to the pager. */
  writer: OutputWriter
  isPaged?: boolean
  /** Writes text to standard error, or holds it back while a pager is open. */
  warn(text: string): void
  /** Whether --debug is on. It is set when the command first reads the global flags. */
  isDebug: boolean
  /** The value of --color. It is set at the same time as `isDebug`. */
  color?: GlobalOptions['color']
  /** Lines that explain why the command failed and what to do about it. */
  explanation?: string
  /** What the command has changed, to be reported if its result cannot be printed. */
  outcome?: string | undefined
}

const writeOutcomes: Partial<Record<Result['kind'], string>> = {
  put: 'the key was written',
  del: 'the deletion succeeded',
  txn: 'the transaction was executed',
}

/** The context of one command run, with the steps that end the run. */
export interface CommandRun {
  readonly context: CommandContext
  /** Prints the output format's trailer, if any. Call it only after the command has succeeded. */
  finish(): Promise<void>
  /**
   * Releases standard input and the signal handlers, and closes the connections unless
   * `Io.leavesConnections` is set.
   */
  close(): Promise<void>
}

interface CommandRunOptions extends Pick<ResolvedCommand, 'isTsctlOnly'> {
  output: OutputState
  getCurrentContext: ContextGetter
}

/**
 * Creates the context in which one command runs. Nothing is opened or resolved until the command
 * uses it.
 */
export function createCommandRun(
  parsed: ParsedArgs,
  io: Io,
  { output, getCurrentContext, isTsctlOnly }: CommandRunOptions,
): CommandRun {
  const { env, clock, random, lookup, onInterrupt } = io
  const { writer, warn } = output
  const warnOrLog = (text: string): void => (context.logWarning ?? warn)(text)
  const abortController = new AbortController()
  // Every in-flight RPC adds a listener to this signal, and there is no limit on the number of such
  // RPCs.
  allowManyListeners(abortController.signal)
  writer.closedSignal.addEventListener('abort', () => abortController.abort())
  const openConnections = new Set<Promise<Connection>>()
  let stopCatchingInterrupts: (() => void) | undefined
  let isStdinUsed = false

  // Settings are resolved lazily, so that an invalid ETCDCTL_ variable or --write-out value does
  // not break a command that never uses it.
  const settingsInput = { parsed, env }
  const resolvedSettings = once(() => {
    const resolved = resolveSettings(settingsInput, getCurrentContext())
    output.isDebug = resolved.options.debug
    output.color = resolved.options.color
    if (resolved.options.debug) warn(formatDebugSettings(parsed, resolved, env))
    return resolved
  })
  const globals = (): GlobalOptions => resolvedSettings().options
  const loadBucketOpener = once(async () => {
    const { createBucketOpener } = await import('./sources/buckets.js')
    const flags = { globals: globals(), explicitFlags: parsed.explicitFlags }
    const host = { env, files: io.files, clock, random, warn: warnOrLog }
    return createBucketOpener(host, flags, abortController.signal)
  })
  const bucket = async (name: string, endpoint?: string): Promise<Bucket> =>
    (await loadBucketOpener())(name, endpoint)
  const loadBucketFiles = once(async (): Promise<Files> => {
    const { BucketFiles } = await import('../../data/s3/files.js')
    return new BucketFiles({ files: io.files, random, bucket })
  })
  const files = withBuckets(io.files, loadBucketFiles)
  const stdin = (): Io['stdin'] => {
    isStdinUsed = true
    return io.stdin
  }
  // Once `stdin` has been used, for example by a prompt, it may have buffered further input. In
  // that case keep reading from `stdin`, because the faster `io.input()` would miss the buffered
  // input.
  const input = () => (isStdinUsed ? undefined : io.input?.()) ?? stdin()
  const writeToStderr = async (text: string): Promise<void> => warn(text)
  const promptPassword = async (prompt?: string): Promise<string> => {
    const { promptPassword: readPassword } = await import('./terminal/prompt.js')
    // Only etcdctl's commands prompt on standard output, where the prompt mixes with the data. A
    // pager would show it too late, and consume the password that the user types.
    const write = isTsctlOnly || output.isPaged ? writeToStderr : writer.write
    const runPrompt = (): Promise<string> =>
      readPassword(prompt, { stdin: stdin(), write, onInterrupt })
    return context.withTerminalReleased === undefined
      ? runPrompt()
      : context.withTerminalReleased(runPrompt)
  }
  const connectDeps = {
    password: promptPassword,
    resolveSrv: io.resolveSrv ?? resolveSrv,
    warn: warnOrLog,
  }
  const resolveDefaultOptions = async (): Promise<ConnectOptions> => {
    if (resolvedSettings().context === undefined)
      return resolveConnectOptions(globals(), connectDeps)
    const { contextConnectOptions } = await import('./cluster/other-cluster.js')
    return contextConnectOptions(resolvedSettings(), { ...connectDeps, env })
  }
  let isPasswordMissing = false
  const defaultConnectOptions = once(async (): Promise<ConnectOptions> => {
    const options = await resolveDefaultOptions()
    isPasswordMissing = globals().user !== '' && (options.user ?? options.token) === undefined
    return options
  })
  const formatSettings = once(() => resolveFormatSettings(parsed, globals(), io))
  const paint = once(() => loadPaint(isTsctl(io) && shouldUseColor(globals(), io)))
  let pendingFormat: Promise<Format> | undefined
  const format = (): Promise<Format> => {
    pendingFormat ??= formatSettings().then((options) => loadFormat(globals().writeOut, options))
    return pendingFormat
  }

  /**
   * The auth token shared by connections to the current cluster. It is not valid for other
   * clusters.
   */
  const sharedLogin = {}
  /**
   * The result of the request that the fast path has already sent. Only the first connection
   * receives it.
   */
  let { fastPathResult } = io
  async function openConnection(
    overrides: Partial<ConnectOptions>,
    getOptions: () => Promise<ConnectOptions> = defaultConnectOptions,
  ): Promise<Connection> {
    await format()
    const options = { ...(await getOptions()), ...overrides }
    const result = fastPathResult
    fastPathResult = undefined
    const dial = io.connect ?? (await import('../../connection/connect.js')).connect
    const pendingConnection = dial(options, {
      clock,
      random,
      env,
      lookup,
      wrapChannel: result && ((channel) => withFastPathResult(channel, result)),
      // Do not share the token with another user or cluster (make-mirror).
      sharedLogin:
        getOptions === defaultConnectOptions && !('user' in overrides) ? sharedLogin : undefined,
      signal: abortController.signal,
    })
    openConnections.add(pendingConnection)
    try {
      const connection = await pendingConnection
      const { close } = connection
      // Forget closed connections, because a long-running command may open any number of them.
      return Object.assign(connection, {
        close() {
          openConnections.delete(pendingConnection)
          return close()
        },
      })
    } catch (error) {
      openConnections.delete(pendingConnection)
      throw error
    }
  }
  const sharedConnection = once(() => openConnection({}))

  const otherConnections = new Map<string, Promise<Connection>>()
  const otherClusters = new Map<string, OtherCluster>()
  const otherClusterOptions = new Map<string, Promise<ConnectOptions>>()
  function connectToOther(
    cluster: OtherCluster,
    overrides?: Partial<ConnectOptions>,
  ): Promise<Connection> {
    const cacheKey = JSON.stringify(cluster)
    otherClusters.set(cacheKey, cluster)
    const getOptions = (): Promise<ConnectOptions> => {
      const options = otherClusterOptions.get(cacheKey) ?? resolveOtherOptions(cluster)
      otherClusterOptions.set(cacheKey, options)
      return options
    }
    if (overrides !== undefined) return openConnection(overrides, getOptions)
    const connection = otherConnections.get(cacheKey) ?? openConnection({}, getOptions)
    otherConnections.set(cacheKey, connection)
    return connection
  }
  async function resolveOtherOptions(cluster: OtherCluster): Promise<ConnectOptions> {
    // If no context (a saved cluster configuration) is in use, the global flags apply to the other
    // cluster too. Reuse the options that were resolved from them, so that the user is prompted for
    // the password only once.
    const usesGlobalFlags = 'endpoints' in cluster && resolvedSettings().context === undefined
    if (usesGlobalFlags) return { ...(await defaultConnectOptions()), ...cluster }
    const { otherClusterConnectOptions } = await import('./cluster/other-cluster.js')
    return otherClusterConnectOptions(cluster, settingsInput, connectDeps)
  }

  async function writeOutput({ stdout, stderr }: Output, write = writer.write): Promise<void> {
    if (stderr) warn(stderr)
    await write(stdout)
  }

  const context: CommandContext = {
    connect: (overrides) =>
      overrides === undefined ? sharedConnection() : openConnection(overrides),
    connectTo: connectToOther,
    otherClusters: () => [...otherClusters.values()],
    async endpoints() {
      const { discoverySrv, endpoints } = globals()
      return discoverySrv === '' ? endpoints : (await defaultConnectOptions()).endpoints
    },
    openBucket: bucket,
    async hasContext(name) {
      return (await import('./cluster/other-cluster.js')).hasContext(name, env)
    },
    startCommandTimeout() {
      const end = clock.now() + globals().commandTimeoutMs
      return () => ({ deadlineMs: Math.max(0, end - clock.now()) })
    },
    async print(result) {
      output.outcome = writeOutcomes[result.kind]
      await writeOutput((await format()).print(result))
    },
    async printLines(result) {
      const { writeOut } = globals()
      const hasLines = writeOut === 'simple' || isRowFormat(writeOut)
      const write = hasLines ? writer.writeLines : writer.writeThrough
      await writeOutput((await format()).print(result), write)
    },
    async printRange(messages, options) {
      const printer = (await format()).createRangePrinter(options)
      for await (const message of messages) {
        for (const chunk of printer.add(message)) await writer.writeThrough(chunk)
      }
      for (const chunk of printer.end()) await writer.writeThrough(chunk)
    },
    async printRows(columns, batches, simple) {
      const { formatRowList } = await import('../output/row-list.js')
      const list = { columns, batches, writeSimpleRow: simple }
      for await (const chunk of formatRowList(list, globals().writeOut, await formatSettings())) {
        await writer.writeThrough(chunk)
      }
    },
    write: writer.write,
    warn,
    readStdin: async () => Buffer.concat(await readChunks(input())),
    promptPassword,
    isPasswordMissing: () => isPasswordMissing,
    get isInteractive() {
      return io.stdin.isTTY === true && io.stdout.isTTY === true && io.stderr.isTTY === true
    },
    get isTerminal() {
      return io.stdout.isTTY === true
    },
    get terminalWidth() {
      return terminalWidth(io)
    },
    loadPaint: paint,
    get isOneOutput() {
      return io.isOneOutput ?? false
    },
    async confirm(question) {
      const { promptYesNo } = await import('./terminal/prompt.js')
      return promptYesNo(question, { stdin: stdin(), write: writeToStderr, onInterrupt })
    },
    get input() {
      return input()
    },
    get stdin() {
      return stdin()
    },
    get stderr() {
      return io.stderr
    },
    signal: abortController.signal,
    catchInterrupts() {
      stopCatchingInterrupts ??= onInterrupt(() => {
        stopCatchingInterrupts?.() // a second Ctrl-C terminates the process immediately
        abortController.abort()
      })
    },
    env,
    clock,
    random,
    files,
    lookup,
    onInterrupt,
    setV8Flag: io.setV8Flag,
    get globals() {
      return globals()
    },
    get settings() {
      return resolvedSettings()
    },
    program: io.program ?? 'tsctl',
  }

  async function finish(): Promise<void> {
    const { end } = (await pendingFormat) ?? {}
    if (end !== undefined) await writeOutput(end())
  }

  async function close(): Promise<void> {
    stopCatchingInterrupts?.()
    if (isStdinUsed) io.stdin.destroy()
    if (io.leavesConnections) return
    for (const connection of await Promise.allSettled(openConnections)) {
      if (connection.status === 'fulfilled') await connection.value.close()
    }
  }

  return { context, finish, close }
}

const resolveSrv = async (name: string): Promise<readonly SrvRecord[]> =>
  (await import('node:dns/promises')).resolveSrv(name)

/** Returns a function that calls `compute` on first use and caches the result. */
function once<T>(compute: () => T): () => T {
  let cached: { value: T } | undefined
  return () => {
    cached ??= { value: compute() }
    return cached.value
  }
}

async function resolveFormatSettings(
  { explicitFlags, values }: ParsedArgs,
  globals: GlobalOptions,
  io: Io,
): Promise<FormatSettings> {
  const { hex, tableStyle, writeOut } = globals
  // A format without columns rejects an explicit --columns. It ignores a value from ETCDCTL_COLUMNS
  // or a context, which may be meant for other commands.
  const columns = explicitFlags.has('columns') || hasColumns(writeOut) ? globals.columns : []
  const isTerminal = io.stdout.isTTY === true
  const color = shouldUseColor(globals, io)
  const paint = await loadPaint(color && isTsctl(io))
  const settings = { hex, tableStyle, columns, isTerminal, color, width: terminalWidth(io), paint }
  if (values.decode !== true) return settings
  const { parseDecodeOptions, loadValueDecoder } = await import('./flags/decode-flags.js')
  const decoding = await loadValueDecoder(
    { files: io.files, isTerminal },
    parseDecodeOptions(values as DecodeFlags),
  )
  return {
    ...settings,
    ...(decoding && { decode: decoding.decode, decodedText: decoding.renderText }),
  }
}

/**
 * Returns the terminal width to fit the output to, or undefined if there is no terminal or the
 * output must match etcdctl's.
 */
function terminalWidth(io: Io): number | undefined {
  if (io.stdout.isTTY !== true || !isTsctl(io)) return undefined
  // A terminal of unknown size reports 0 columns.
  return io.stdout.columns || io.stderr.columns || undefined
}

/**
 * Returns whether the CLI was invoked as tsctl. When it is invoked as etcdctl or etcdutl, its
 * output must match that program's exactly.
 */
const isTsctl = ({ program = 'tsctl' }: Io): boolean => program === 'tsctl'

/** Colors the "Error:" prefix of an error text for a terminal. */
export async function colorizeError(
  text: string,
  { env }: Io,
  { color }: OutputState,
): Promise<string> {
  const hasColors = color !== 'never' && !env.NO_COLOR && !isDumbTerminal(env)
  const paint = await loadPaint(hasColors)
  return text.replace(/^Error:/gm, (prefix) => paint('bad', prefix))
}

/**
 * Decides whether to use color: by --color, then NO_COLOR and FORCE_COLOR, then whether standard
 * output is a terminal.
 */
function shouldUseColor({ color }: GlobalOptions, { env, stdout }: Io): boolean {
  if (color !== 'auto') return color === 'always'
  if (env.NO_COLOR) return false
  if (env.FORCE_COLOR) return env.FORCE_COLOR !== '0'
  return stdout.isTTY === true && env.TERM !== 'dumb'
}

async function readChunks(stream: AsyncIterable<Uint8Array>): Promise<Buffer[]> {
  const chunks: Buffer[] = []
  for await (const chunk of stream) chunks.push(Buffer.from(chunk))
  return chunks
}
