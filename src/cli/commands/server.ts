// server: runs one member of a cluster until SIGINT or SIGTERM. Flags, their ETCD_* variables and
// the configuration file are etcd's; what is not given has etcd's default. Events are logged to
// standard error, a JSON line each, down to the one that says why the server ended; in short
// on a terminal. Standard output tells when and where clients may come, unless that would stand
// among the lines of the log.
import { setFlagsFromString } from 'node:v8'
import { systemClock } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import { formatSystemError } from '../../platform/system-error.js'
import { etcdVersion } from '../../protocol/etcd/version.js'
import { type ServerConfig, serverConfig } from '../../server/config.js'
import { effectiveConfig } from '../../server/effective-config.js'
import { openLogOutputs } from '../../server/log-outputs.js'
import { type Platform, systemPlatform } from '../../server/platform.js'
import { startServer } from '../../server/server.js'
import { describeChildFailure, startChild } from '../framework/child-process.js'
import {
  type CommandContext,
  CommandError,
  type CommandLine,
  defineCommand,
  type Environment,
  UsageError,
} from '../framework/command.js'
import { runCommand } from './run.js'
import { declareServerFlags, parseServerSettings } from './server/flags.js'
import { type LogConfig, resolveLogConfig } from './server/log-settings.js'
import { createFlagLookup, type FlagLookup, unsupportedSettings } from './server/setting.js'

/** Both commands that start a server are in one bundle, so that it holds the server once. */
export { runCommand }

export interface ServerOptions {
  config: ServerConfig
  log: LogConfig
  /** The form of the log was asked for: a terminal gets the same. */
  hasExplicitLogFlags: boolean
  /** What the log should warn of, once it is there. */
  warnings: readonly string[]
}

export type ServerAction =
  | { kind: 'version' }
  | { kind: 'file'; configFile: string }
  | { kind: 'serve'; options: ServerOptions }

export const serverCommand = defineCommand({
  isServer: true,
  declareArgs: (command) =>
    declareServerFlags(command)
      .option('--config-file <file>', 'YAML with all settings; other flags are then ignored')
      .option('--version', 'print the version and end'),
  options: (flags: Readonly<Record<string, unknown>>, args, line) => () =>
    resolveServerAction(flags, args, line),
  /** `decide` may refuse the settings, which whoever collects the log has to hear of, too. */
  async run(ctx, resolveAction) {
    let options: ServerOptions
    try {
      const action = resolveAction()
      if (action.kind === 'version') return await ctx.write(versionText())
      options =
        action.kind === 'file'
          ? await optionsFromConfigFile(ctx, action.configFile)
          : action.options
    } catch (error) {
      throw reportInvalidSettings(ctx, error as Error)
    }
    return serve(ctx, options)
  },
})

/** What etcd says when a setting is given that sets nothing. */
const etcdWarningFor = (name: string): string | undefined =>
  unsupportedSettings.find(({ flag }) => flag === name)?.warning

/** @throws UsageError, ConfigError */
export function resolveServerAction(
  flags: Readonly<Record<string, unknown>>,
  args: readonly string[],
  { env }: Pick<CommandLine, 'env'>,
): ServerAction {
  if (args.length > 0) throw new UsageError(`'${args[0]}' is not a valid flag`, 1)
  if (flags.version === true) return { kind: 'version' }
  const texts = createFlagLookup(flags, env)
  const configFile = texts('config-file')
  if (configFile !== undefined && configFile !== '') return { kind: 'file', configFile }
  return { kind: 'serve', options: serverOptions(texts, []) }
}

function serverOptions(texts: FlagLookup, unknownKeys: readonly string[]): ServerOptions {
  const { overrides, log, ignored } = parseServerSettings(texts, { logLevel: 'info' })
  const config = serverConfig(overrides)
  const warnings = [
    // etcd takes its default then, so whoever left a variable empty by mistake should hear of it.
    ...(config.dataDir === undefined ? ['data-dir was empty; nothing is kept on disk'] : []),
    ...ignored.map((name) => etcdWarningFor(name) ?? `--${name} has no effect in this server`),
    ...unknownKeys.map((key) => `${key} in the configuration file is not a setting of a server`),
  ]
  const hasExplicitLogFlags = ['log-format', 'log-outputs'].some(
    (name) => texts(name) !== undefined,
  )
  return { config, log: resolveLogConfig(log), hasExplicitLogFlags, warnings }
}

async function optionsFromConfigFile(
  ctx: CommandContext,
  configFile: string,
): Promise<ServerOptions> {
  const content = await ctx.files.readFile(configFile).catch((error: unknown) => {
    throw new UsageError(formatSystemError('open', configFile, error), 1)
  })
  const { decodeTextFile } = await import('../framework/file-text.js')
  const { readConfigFile } = await import('./server/config-file.js')
  const { texts, unknownKeys } = readConfigFile(decodeTextFile(content, configFile))
  return serverOptions(texts, unknownKeys)
}

/** As in etcd, what cannot be read is answered in plain text, and all that is refused is logged. */
function reportInvalidSettings(ctx: CommandContext, error: Error): Error {
  const isParseError = error instanceof UsageError && error.exitCode === 2
  if (isParseError || ctx.stderr.isTTY) return error
  const { log } = systemPlatform('info', (line) => ctx.warn(line), 'json')
  log.fatal('failed to verify flags', { error: error.message })
  return new CommandError('', { exitCode: 1, cause: error })
}

async function serve(ctx: CommandContext, options: ServerOptions): Promise<void> {
  const { log } = options
  const terminalLog = isInteractiveLog(ctx, options)
    ? await import('./server/terminal-log.js')
    : undefined
  const writeToStderr = (line: string) =>
    ctx.warn(terminalLog?.formatTerminalLogLine(line, ctx.stderr.columns) ?? line)
  const outputs = openLogOutputs({
    ...log,
    streams: [
      ...(log.isToStderr ? [writeToStderr] : []),
      ...(log.isToStdout ? [createStdoutWriter(ctx)] : []),
    ],
    wall: systemClock.wall,
    onProblem: (text) => ctx.warn(text),
  })
  const platform = systemPlatform(log.level, (line) => outputs.write(line), log.format)
  try {
    await runServer(ctx, options, platform)
  } catch (error) {
    const message = describeServerError(error as Error)
    platform.log.fatal(error instanceof StoppedError ? 'server error' : 'bootstrap failed', {
      error: message,
    })
    // Who reads standard error has read it there, or has to be told where the log is elsewhere.
    const isLoggedToStderr = log.isToStderr || (log.isToStdout && ctx.isOneOutput)
    throw new CommandError(isLoggedToStderr ? '' : message, { exitCode: 1, cause: error })
  } finally {
    await outputs.close()
  }
}

/** Of a port that is taken in etcd's words, and how to find out by whom. */
function describeServerError(error: Error): string {
  const { code, address, port } = Object(error.cause ?? error) as NetError
  if (code !== 'EADDRINUSE') return error.message
  const isTcp = port !== undefined && port > 0
  const host = address?.includes(':') ? `[${address}]` : address
  const [listenAddress, lookupCommand] = isTcp
    ? [`tcp ${host}:${port}`, `ss -ltnp 'sport = :${port}'`]
    : [`unix ${address}`, 'ss -lxp']
  const text = `listen ${listenAddress}: bind: address already in use; ${lookupCommand} shows who listens there`
  return error.message.replace(/listen EADDRINUSE.*/, () => text)
}

/** What Node says of a failed call on an address; a socket file has the port -1. */
interface NetError extends NodeJS.ErrnoException {
  address?: string
  port?: number
}

/** Who wants to know something else first than whoever collects logs. */
const isInteractiveLog = (
  ctx: CommandContext,
  { log, hasExplicitLogFlags }: ServerOptions,
): boolean =>
  ctx.stderr.isTTY === true && ctx.program === 'tsctl' && log.isToStderr && !hasExplicitLogFlags

/** A member that served and cannot go on. */
class StoppedError extends Error {}

/** What nobody has read yet is kept in memory up to here; then lines are lost. */
const pendingBytesMax = 1024 * 1024

function createStdoutWriter(ctx: CommandContext): (line: string) => void {
  let pendingBytes = 0
  return (line) => {
    if (pendingBytes > pendingBytesMax) return
    pendingBytes += line.length
    const settle = () => {
      pendingBytes -= line.length
    }
    // Who closes standard output ends the server by a signal.
    ctx.write(line).then(settle, settle)
  }
}

async function runServer(ctx: CommandContext, options: ServerOptions, platform: Platform) {
  const { config, log, warnings } = options
  ctx.catchInterrupts()
  platform.log.info('starting an etcd server', await effectiveConfig(config, platform.files))
  for (const warning of warnings) platform.log.warn(warning)
  const { signal } = ctx
  disableParallelScavenge()
  const server = await startServer(config, platform, { signal }).catch((error: unknown) => {
    // A member that waits for the others may be told to wait no longer.
    if (!signal.aborted) throw error
  })
  if (server === undefined) return
  try {
    const sharesOutputWithLog = log.isToStdout || (log.isToStderr && ctx.isOneOutput)
    if (!sharesOutputWithLog) await ctx.write(`serving clients on ${server.endpoints.join(', ')}\n`)
    if (isInteractiveLog(ctx, options))
      ctx.warn(formatReadyMessage(server.endpoints, config.dataDir))
    await notifySystemd(ctx.env, platform.log)
    const failure = await Promise.race([server.failed, waitForAbort(ctx.signal)])
    if (failure !== undefined) throw new StoppedError(failure.message, { cause: failure })
    platform.log.info('received signal; shutting down')
  } finally {
    const fields = { name: config.name, 'data-dir': config.dataDir ?? '' }
    platform.log.info('closing etcd server', fields)
    await server.close()
    platform.log.info('closed etcd server', fields)
  }
}

/**
 * Young objects are collected by this thread alone, which takes a millisecond. Node would share
 * that work among threads and wait for all of them: where other processes want the processors, too,
 * many times as long, and all requests with it.
 */
function disableParallelScavenge(): void {
  setFlagsFromString('--no-parallel-scavenge')
  setFlagsFromString('--no-concurrent-array-buffer-sweeping')
}

/** The lines of etcd, of which scripts read the first. */
function versionText(): string {
  const { version, platform, arch } = process
  const goArch = arch === 'x64' ? 'amd64' : arch
  const lines = [
    `etcd Version: ${etcdVersion}`,
    'Git SHA: Not provided',
    `Go Version: none (Node ${version})`,
  ]
  return `${lines.join('\n')}\nGo OS/Arch: ${platform}/${goArch}\n`
}

function waitForAbort(signal: AbortSignal): Promise<undefined> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(undefined)
    else signal.addEventListener('abort', () => resolve(undefined), { once: true })
  })
}

/**
 * Tells systemd that clients are served, where it wants to be told (Type=notify); otherwise it
 * takes a start for failed after a while, and ends the server. The message must come by a datagram
 * of a Unix socket, which Node cannot send, so systemd's own tool sends it, in the name of its
 * parent if it may, as root; else the unit needs NotifyAccess=all.
 */
async function notifySystemd(env: Environment, log: Log): Promise<void> {
  if (!env.NOTIFY_SOCKET) return // empty: as good as absent, for Go's library, too
  log.info('notifying init daemon')
  const failure = describeChildFailure(await startChild(['systemd-notify', '--ready'], env).exited)
  if (failure === undefined) log.info('successfully notified init daemon')
  else log.warn('failed to notify systemd for readiness', { error: failure })
}

export function formatReadyMessage(
  endpoints: readonly string[],
  dataDir: string | undefined,
): string {
  const urls = endpoints.map((endpoint) =>
    /^\w+:\/\//.test(endpoint) ? endpoint : `http://${endpoint}`,
  )
  const needsDotPrefix = dataDir !== undefined && !/^[./~]|^\w:/.test(dataDir)
  const dataLocation = dataDir === undefined ? 'memory' : needsDotPrefix ? `./${dataDir}` : dataDir
  return `Ready at ${urls.join(', ')}, data in ${dataLocation}, Ctrl-C ends\n`
}
