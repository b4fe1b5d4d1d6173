// server: runs one member of a cluster until SIGINT or SIGTERM. Flags, their ETCD_* variables and
// the configuration file are etcd's; what is not given has etcd's default. Events are logged to
// standard error, a JSON line each, down to the one that says why the server ended; in short
// on a terminal. Standard output tells when and where clients may come, unless that would stand
// among the lines of the log.
import { setFlagsFromString } from 'node:v8'
import { systemClock } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import { systemReason } from '../../platform/system-error.js'
import { etcdVersion } from '../../protocol/etcd/version.js'
import { type ServerConfig, serverConfig } from '../../server/config.js'
import { effectiveConfig } from '../../server/effective-config.js'
import { openLogOutputs } from '../../server/log-outputs.js'
import { type Platform, systemPlatform } from '../../server/platform.js'
import { startServer } from '../../server/server.js'
import { failureText, startChild } from '../framework/child.js'
import {
  type CommandContext,
  CommandError,
  type CommandLine,
  defineCommand,
  type Environment,
  UsageError,
} from '../framework/context.js'
import { runCommand } from './run.js'
import { serverSettings, serverWords } from './server/flags.js'
import { type LogPlan, logPlan } from './server/log-settings.js'
import { type FlagTexts, givenTexts, inertSettings } from './server/setting.js'

/** Both commands that start a server are in one bundle, so that it holds the server once. */
export { runCommand }

export interface ServerOptions {
  config: ServerConfig
  log: LogPlan
  /** The form of the log was asked for: a terminal gets the same. */
  isLogChosen: boolean
  /** What the log should warn of, once it is there. */
  warnings: readonly string[]
}

export type ServerWork =
  | { kind: 'version' }
  | { kind: 'file'; configFile: string }
  | { kind: 'serve'; options: ServerOptions }

export const serverCommand = defineCommand({
  isServer: true,
  words: (command) =>
    serverWords(command)
      .option('--config-file <file>', 'YAML with all settings; other flags are then ignored')
      .option('--version', 'print the version and end'),
  options: (flags: Readonly<Record<string, unknown>>, args, line) => () =>
    serverWork(flags, args, line),
  /** `decide` may refuse the settings, which whoever collects the log has to hear of, too. */
  async run(ctx, decide) {
    let options: ServerOptions
    try {
      const work = decide()
      if (work.kind === 'version') return await ctx.write(versionText())
      options = work.kind === 'file' ? await fileOptions(ctx, work.configFile) : work.options
    } catch (error) {
      throw refusal(ctx, error as Error)
    }
    return serve(ctx, options)
  },
})

/** What etcd says when a setting is given that sets nothing. */
const noticeOf = (name: string): string | undefined =>
  inertSettings.find(({ flag }) => flag === name)?.notice

/** @throws UsageError, ConfigError */
export function serverWork(
  typed: Readonly<Record<string, unknown>>,
  args: readonly string[],
  { env }: Pick<CommandLine, 'env'>,
): ServerWork {
  if (args.length > 0) throw new UsageError(`'${args[0]}' is not a valid flag`, 1)
  if (typed.version === true) return { kind: 'version' }
  const texts = givenTexts(typed, env)
  const configFile = texts('config-file')
  if (configFile !== undefined && configFile !== '') return { kind: 'file', configFile }
  return { kind: 'serve', options: serverOptions(texts, []) }
}

function serverOptions(texts: FlagTexts, unknownKeys: readonly string[]): ServerOptions {
  const { given, log, inert } = serverSettings(texts, { logLevel: 'info' })
  const config = serverConfig(given)
  const warnings = [
    // etcd takes its default then, so whoever left a variable empty by mistake should hear of it.
    ...(config.dataDir === undefined ? ['data-dir was empty; nothing is kept on disk'] : []),
    ...inert.map((name) => noticeOf(name) ?? `--${name} has no effect in this server`),
    ...unknownKeys.map((key) => `${key} in the configuration file is not a setting of a server`),
  ]
  const isLogChosen = ['log-format', 'log-outputs'].some((name) => texts(name) !== undefined)
  return { config, log: logPlan(log), isLogChosen, warnings }
}

async function fileOptions(ctx: CommandContext, configFile: string): Promise<ServerOptions> {
  const content = await ctx.files.readFile(configFile).catch((error: unknown) => {
    throw new UsageError(systemReason('open', configFile, error), 1)
  })
  const { fileText } = await import('../framework/file-text.js')
  const { readConfigFile } = await import('./server/config-file.js')
  const { texts, unknown } = readConfigFile(fileText(content, configFile))
  return serverOptions(texts, unknown)
}

/** As in etcd, what cannot be read is answered in plain text, and all that is refused is logged. */
function refusal(ctx: CommandContext, error: Error): Error {
  const isUnreadable = error instanceof UsageError && error.exitCode === 2
  if (isUnreadable || ctx.stderr.isTTY) return error
  const { log } = systemPlatform('info', (line) => ctx.warn(line), 'json')
  log.fatal('failed to verify flags', { error: error.message })
  return new CommandError('', { exitCode: 1, cause: error })
}

async function serve(ctx: CommandContext, options: ServerOptions): Promise<void> {
  const { log } = options
  const terminalLog = isForPerson(ctx, options)
    ? await import('./server/terminal-log.js')
    : undefined
  const tell = (line: string) => ctx.warn(terminalLog?.shortLine(line, ctx.stderr.columns) ?? line)
  const outputs = openLogOutputs({
    ...log,
    streams: [...(log.isToStderr ? [tell] : []), ...(log.isToStdout ? [stdoutLines(ctx)] : [])],
    wall: systemClock.wall,
    onProblem: (text) => ctx.warn(text),
  })
  const platform = systemPlatform(log.level, (line) => outputs.write(line), log.format)
  try {
    await serveLogged(ctx, options, platform)
  } catch (error) {
    const message = problemText(error as Error)
    platform.log.fatal(error instanceof StoppedError ? 'server error' : 'bootstrap failed', {
      error: message,
    })
    // Who reads standard error has read it there, or has to be told where the log is elsewhere.
    const isRead = log.isToStderr || (log.isToStdout && ctx.isOneOutput)
    throw new CommandError(isRead ? '' : message, { exitCode: 1, cause: error })
  } finally {
    await outputs.close()
  }
}

/** Of a port that is taken in etcd's words, and how to find out by whom. */
function problemText(error: Error): string {
  const { code, address, port } = Object(error.cause ?? error) as NetError
  if (code !== 'EADDRINUSE') return error.message
  const isTcp = port !== undefined && port > 0
  const host = address?.includes(':') ? `[${address}]` : address
  const [place, show] = isTcp
    ? [`tcp ${host}:${port}`, `ss -ltnp 'sport = :${port}'`]
    : [`unix ${address}`, 'ss -lxp']
  const text = `listen ${place}: bind: address already in use; ${show} shows who listens there`
  return error.message.replace(/listen EADDRINUSE.*/, () => text)
}

/** What Node says of a failed call on an address; a socket file has the port -1. */
interface NetError extends NodeJS.ErrnoException {
  address?: string
  port?: number
}

/** Who wants to know something else first than whoever collects logs. */
const isForPerson = (ctx: CommandContext, { log, isLogChosen }: ServerOptions): boolean =>
  ctx.stderr.isTTY === true && ctx.program === 'tsctl' && log.isToStderr && !isLogChosen

/** A member that served and cannot go on. */
class StoppedError extends Error {}

/** What nobody has read yet is kept in memory up to here; then lines are lost. */
const unreadBytesMax = 1024 * 1024

function stdoutLines(ctx: CommandContext): (line: string) => void {
  let unreadBytes = 0
  return (line) => {
    if (unreadBytes > unreadBytesMax) return
    unreadBytes += line.length
    const settle = () => {
      unreadBytes -= line.length
    }
    // Who closes standard output ends the server by a signal.
    ctx.write(line).then(settle, settle)
  }
}

async function serveLogged(ctx: CommandContext, options: ServerOptions, platform: Platform) {
  const { config, log, warnings } = options
  ctx.catchInterrupts()
  platform.log.info('starting an etcd server', await effectiveConfig(config, platform.files))
  for (const warning of warnings) platform.log.warn(warning)
  const { signal } = ctx
  collectHere()
  const server = await startServer(config, platform, { signal }).catch((error: unknown) => {
    // A member that waits for the others may be told to wait no longer.
    if (!signal.aborted) throw error
  })
  if (server === undefined) return
  try {
    const isAmongLog = log.isToStdout || (log.isToStderr && ctx.isOneOutput)
    if (!isAmongLog) await ctx.write(`serving clients on ${server.endpoints.join(', ')}\n`)
    if (isForPerson(ctx, options)) ctx.warn(readyText(server.endpoints, config.dataDir))
    await tellSupervisor(ctx.env, platform.log)
    const failure = await Promise.race([server.failed, interrupted(ctx.signal)])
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
function collectHere(): void {
  setFlagsFromString('--no-parallel-scavenge')
  setFlagsFromString('--no-concurrent-array-buffer-sweeping')
}

/** The lines of etcd, of which scripts read the first. */
function versionText(): string {
  const { version, platform, arch } = process
  const go = arch === 'x64' ? 'amd64' : arch
  const lines = [
    `etcd Version: ${etcdVersion}`,
    'Git SHA: Not provided',
    `Go Version: none (Node ${version})`,
  ]
  return `${lines.join('\n')}\nGo OS/Arch: ${platform}/${go}\n`
}

function interrupted(signal: AbortSignal): Promise<undefined> {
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
async function tellSupervisor(env: Environment, log: Log): Promise<void> {
  if (!env.NOTIFY_SOCKET) return // empty: as good as absent, for Go's library, too
  log.info('notifying init daemon')
  const failure = failureText(await startChild(['systemd-notify', '--ready'], env).ending)
  if (failure === undefined) log.info('successfully notified init daemon')
  else log.warn('failed to notify systemd for readiness', { error: failure })
}

export function readyText(endpoints: readonly string[], dataDir: string | undefined): string {
  const urls = endpoints.map((one) => (/^\w+:\/\//.test(one) ? one : `http://${one}`))
  const isBare = dataDir !== undefined && !/^[./~]|^\w:/.test(dataDir)
  const place = dataDir === undefined ? 'memory' : isBare ? `./${dataDir}` : dataDir
  return `Ready at ${urls.join(', ')}, data in ${place}, Ctrl-C ends\n`
}
