// `tsctl server` runs one member of a cluster until SIGINT or SIGTERM. Its flags, ETCD_* variables,
// configuration file and defaults are those of etcd.
//
// Events, including the reason why the server exits, are logged to standard error as JSON lines, or
// in a short form on a terminal. The client endpoints are printed to standard output once the
// server is ready, unless that would mix with the log.

import { systemFiles } from '../../platform/files/files.js'
import type { Log } from '../../platform/log.js'
import { OperatingError } from '../../platform/operating-error.js'
import { startChild } from '../../platform/process/child-process.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import { systemRandom } from '../../platform/random.js'
import { formatSystemError } from '../../platform/system-error.js'
import { systemClock } from '../../platform/time/clock.js'
import { etcdVersion } from '../../protocol/etcd/version.js'
import { resolveServerConfig, type ServerConfig } from '../../server/config.js'
import { effectiveConfigLogFields } from '../../server/effective-config.js'
import { createSystemPlatform } from '../../server/platform.js'
import { startServer } from '../../server/server.js'
import { CorruptionError } from '../../storage/errors.js'
import {
  type CommandContext,
  CommandError,
  CommandExit,
  type CommandLine,
  defineCommand,
  type Environment,
  UsageError,
} from '../command.js'
import { emptyMeans, textOf } from '../command-line/arguments/flag-values.js'
import { type LogConfig, resolveLogConfig } from '../runtime/log/log-settings.js'
import { type OpenLog, openLog } from '../runtime/log/open-log.js'
import { describeChildFailure } from '../runtime/process/child-process.js'
import { waitForAbort } from '../runtime/process/interrupts.js'
import { runCommand } from './run.js'
import { declareServerFlags, parseServerSettings } from './server/flags.js'
import { disableParallelScavenge, maintainHeapHeadroom } from './server/garbage-collection.js'
import { createFlagLookup, type FlagLookup, unsupportedSettings } from './server/setting.js'

/**
 * The `run` command is re-exported from this module so that it shares a bundle with `server`.
 * Otherwise the build would contain the server's code twice.
 */
export { runCommand }

export interface ServerOptions {
  config: ServerConfig
  log: LogConfig
  /** The warnings to log once the logger has been created. */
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
      .option(
        '--config-file <file>',
        'YAML configuration file; other flags are then ignored',
        emptyMeans('not given', textOf('path')),
      )
      .option('--version', 'print the version and exit'),
  options: (flags: Readonly<Record<string, unknown>>, args, line) => () =>
    resolveServerAction(flags, args, line),
  /**
   * Parses the settings by calling `resolveAction`, and then starts the server. Other commands
   * parse in `options`, but parsing in `run` allows an invalid setting to be reported as a JSON log
   * line, like any other reason for exiting.
   */
  isLongRunning: true,
  async run(ctx, resolveAction) {
    let options: ServerOptions
    try {
      const action = resolveAction()
      if (action.kind === 'version') return await ctx.out.write(formatVersionText())
      options =
        action.kind === 'file'
          ? await readConfigFileOptions(ctx, action.configFile)
          : action.options
    } catch (error) {
      throw reportInvalidSettings(ctx, error as Error)
    }
    return serve(ctx, options)
  },
})

/**
 * Returns the warning that etcd logs for the named setting, which has no effect, or undefined if
 * etcd logs none.
 */
const etcdWarningFor = (name: string): string | undefined =>
  unsupportedSettings.find(({ flag }) => flag === name)?.warning

/**
 * Determines what the command line requests: the version, a configuration file, or a server
 * configured by flags.
 * @throws UsageError, ConfigError
 */
export function resolveServerAction(
  flags: Readonly<Record<string, unknown>>,
  args: readonly string[],
  { env }: Pick<CommandLine, 'env'>,
): ServerAction {
  if (args.length > 0) throw new UsageError(`'${args[0]}' is not a valid flag`, 'failure')
  if (flags.version === true) return { kind: 'version' }
  const flagLookup = createFlagLookup(flags, env)
  const configFile = flagLookup('config-file')
  if (configFile !== undefined && configFile !== '') return { kind: 'file', configFile }
  return { kind: 'serve', options: parseServerOptions(flagLookup, []) }
}

function parseServerOptions(flagLookup: FlagLookup, unknownKeys: readonly string[]): ServerOptions {
  const { overrides, log, ignored } = parseServerSettings(flagLookup, { logLevel: 'info' })
  const config = resolveServerConfig(overrides)
  const warnings = [
    ...ignored.map((name) => etcdWarningFor(name) ?? `--${name} has no effect in this server`),
    ...unknownKeys.map((key) => `${key} in the configuration file is not a server setting`),
  ]
  const isExplicit = ['log-format', 'log-outputs'].some((name) => flagLookup(name) !== undefined)
  return { config, log: resolveLogConfig(log, { isExplicit }), warnings }
}

async function readConfigFileOptions(
  ctx: CommandContext,
  configFile: string,
): Promise<ServerOptions> {
  const content = await ctx.files.readFile(configFile).catch((error: unknown) => {
    throw new UsageError(formatSystemError('open', configFile, error), 'failure')
  })
  const { decodeTextFile } = await import('../../data/documents/file-text.js')
  const { parseConfigFile } = await import('./server/config-file.js')
  const { flagLookup, unknownKeys, typeWarnings } = parseConfigFile(
    decodeTextFile(content, configFile),
  )
  const options = parseServerOptions(flagLookup, unknownKeys)
  return { ...options, warnings: [...typeWarnings, ...options.warnings] }
}

/**
 * Returns the error to throw for invalid settings. As in etcd, a flag value that cannot be parsed
 * (exit code 2) is reported as plain text, and any other rejected setting is logged. On a terminal,
 * every error is plain text.
 */
function reportInvalidSettings(ctx: CommandContext, error: Error): Error {
  const isParseError = error instanceof UsageError && error.code === 'invalidServerFlag'
  if (isParseError || ctx.stderr.isTTY) return error
  const { log } = createSystemPlatform('info', (line) => ctx.writeStderr(line), 'json')
  log.fatal('failed to verify flags', { error: error.message })
  return new CommandExit(ExitCode.failure, { cause: error })
}

async function serve(ctx: CommandContext, options: ServerOptions): Promise<void> {
  await using opened = await openLog(ctx, options.log)
  const { log } = opened
  try {
    await runServer(ctx, options, opened)
  } catch (error) {
    const message = describeServerError(error as Error)
    log.fatal(error instanceof StoppedError ? 'server error' : 'bootstrap failed', {
      error: message,
    })
    // Repeat the message on standard error only if the log goes somewhere else.
    if (opened.reachesStderr) throw new CommandExit(ExitCode.failure, { cause: error })
    throw new CommandError(message, { cause: error })
  }
}

/**
 * Returns the message of a server error. For an address in use, it uses etcd's wording and adds a
 * command that finds the listening process.
 */
function describeServerError(error: Error): string {
  if (error instanceof CorruptionError)
    return `${error.message}; \`doctor --from\` with the data directory prints the remedy`
  const { code, address, port } = Object(error.cause ?? error) as NetError
  if (code !== 'EADDRINUSE') return error.message
  const isTcp = port !== undefined && port > 0
  const host = address?.includes(':') ? `[${address}]` : address
  const [listenAddress, lookupCommand] = isTcp
    ? [`tcp ${host}:${port}`, `ss -ltnp 'sport = :${port}'`]
    : [`unix ${address}`, 'ss -lxp']
  const text =
    `listen ${listenAddress}: bind: address already in use; ` +
    `${lookupCommand} shows which process is using it`
  return error.message.replace(/listen EADDRINUSE.*/, () => text)
}

/** Node's error for a failed socket call. For a Unix socket, `port` is -1. */
interface NetError extends NodeJS.ErrnoException {
  address?: string
  port?: number
}

/** A fatal error in a member that had already started serving. */
class StoppedError extends OperatingError {
  readonly code = 'serverStopped'
}

async function runServer(ctx: CommandContext, options: ServerOptions, opened: OpenLog) {
  const { config, log, warnings } = options
  const { name, dataDir = '' } = config
  const platform = { files: systemFiles, clock: systemClock, random: systemRandom, log: opened.log }
  ctx.catchInterrupts()
  platform.log.info(
    'starting an etcd server',
    await effectiveConfigLogFields(config, platform.files),
  )
  for (const warning of warnings) platform.log.warn(warning)
  const { signal } = ctx
  disableParallelScavenge(ctx)
  const embedOptions = { signal, allowsPlainPorts: ctx.isDropIn }
  const server = await startServer(config, platform, embedOptions).catch((error: unknown) => {
    // A signal can interrupt a member that is still waiting for its peers, which is not an error.
    if (!signal.aborted) throw error
  })
  if (server === undefined) return
  const headroomTimer = maintainHeapHeadroom(ctx)
  try {
    const sharesOutputWithLog = log.isToStdout || (log.isToStderr && ctx.isOneOutput)
    if (!sharesOutputWithLog)
      await ctx.out.write(`serving clients on ${server.endpoints.join(', ')}\n`)
    if (opened.isInteractive) ctx.writeStderr(formatReadyMessage(server.endpoints, dataDir))
    await notifySystemd(ctx.env, platform.log)
    const failure = await Promise.race([server.failed, waitForAbort(ctx.signal)])
    if (failure !== undefined) throw new StoppedError(failure.message, { cause: failure })
    platform.log.info('received signal; shutting down')
  } finally {
    headroomTimer.cancel()
    const fields = { name, 'data-dir': dataDir }
    platform.log.info('closing etcd server', fields)
    await server.close()
    platform.log.info('closed etcd server', fields)
  }
}

/** Returns the same lines as `etcd --version`. Scripts parse the first one. */
function formatVersionText(): string {
  const { version, platform, arch } = process
  const goArch = arch === 'x64' ? 'amd64' : arch
  const lines = [
    `etcd Version: ${etcdVersion}`,
    'Git SHA: Not provided',
    `Go Version: none (Node ${version})`,
  ]
  return `${lines.join('\n')}\nGo OS/Arch: ${platform}/${goArch}\n`
}

/**
 * Notifies systemd that the server is ready, if the unit has Type=notify. Otherwise systemd would
 * time out and stop the server. The notification is a Unix socket datagram, which Node cannot send,
 * so `systemd-notify` sends it. As root, that tool can send on behalf of its parent process;
 * otherwise the unit needs NotifyAccess=all.
 */
async function notifySystemd(env: Environment, log: Log): Promise<void> {
  if (!env.NOTIFY_SOCKET) return // etcd's systemd library also treats an empty value as unset.
  log.info('notifying init daemon')
  const failure = describeChildFailure(await startChild(['systemd-notify', '--ready'], env).exited)
  if (failure === undefined) log.info('successfully notified init daemon')
  else log.warn('failed to notify systemd for readiness', { error: failure })
}

/** Returns the line that shows an interactive user the server's endpoints and data directory. */
export function formatReadyMessage(endpoints: readonly string[], dataDir: string): string {
  const urls = endpoints.map((endpoint) =>
    /^\w+:\/\//.test(endpoint) ? endpoint : `http://${endpoint}`,
  )
  const dataLocation = /^[./~]|^\w:/.test(dataDir) ? dataDir : `./${dataDir}`
  return `Ready at ${urls.join(', ')}, data in ${dataLocation}. Press Ctrl-C to stop.\n`
}
