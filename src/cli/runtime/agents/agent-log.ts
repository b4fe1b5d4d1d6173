// This module gives an agent, which is a command that runs unattended until it is stopped, the log
// of `tsctl server`, with the same flags and formats. Only the default format differs: it is
// `console`. A command calls `declareLogFlags`, `resolveAgentLog` and `runWithLog`, one in each of
// its three parts.

import { errorMessage } from '../../../platform/error-message.js'
import type { Log, LogFormat, LogLevel } from '../../../platform/log.js'
import { formatFileError } from '../../../platform/system-error.js'
import { type CommandContext, CommandExit, UsageError } from '../../command.js'
import type { ArgsDeclaration } from '../../command-line/arguments/declaration.js'
import {
  emptyMeans,
  optionalText,
  parseCsvList,
  withKind,
} from '../../command-line/arguments/flag-values.js'
import { exitCodeOf } from '../../errors.js'
import {
  type LogConfig,
  parseLogFormat,
  parseLogLevel,
  resolveLogConfig,
} from '../log/log-settings.js'

export interface LogFlags {
  logLevel?: LogLevel | undefined
  logFormat?: LogFormat | undefined
  logOutputs?: readonly string[] | undefined
  enableLogRotation?: boolean | undefined
  logRotationConfigJson?: string | undefined
}

export const declareLogFlags = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .option(
      '--log-level <level>',
      'debug, info (default), warn, error, panic or fatal',
      parseLogLevel,
    )
    .option('--log-format <format>', 'console (default) or json', parseLogFormat)
    .option(
      '--log-outputs <names>',
      'stderr (default), stdout or file paths',
      emptyMeans('not given', parseOutputs),
    )
    .option('--enable-log-rotation', 'rotate the log file when it reaches its maximum size')
    .option(
      '--log-rotation-config-json <json>',
      'maxsize (MB), maxage (days), maxbackups, localtime, compress',
      optionalText,
    )

/** As for the server, an empty list means the default. */
const parseOutputs = withKind('path', (text: string): readonly string[] | undefined => {
  const names = parseCsvList(text).flatMap((name) => name.trim() || [])
  return names.length === 0 ? undefined : names
})

/** @throws UsageError */
export function resolveAgentLog(flags: LogFlags): LogConfig {
  const settings = {
    level: flags.logLevel ?? 'info',
    format: flags.logFormat ?? 'console',
    outputs: flags.logOutputs ?? ['default'],
    isRotated: flags.enableLogRotation ?? false,
    rotation: flags.logRotationConfigJson ?? '',
  }
  if (flags.logRotationConfigJson !== undefined && !settings.isRotated) {
    throw new UsageError('--log-rotation-config-json needs --enable-log-rotation')
  }
  const isExplicit = flags.logFormat !== undefined || flags.logOutputs !== undefined
  return resolveLogConfig(settings, { isExplicit })
}

/**
 * Calls `run` with the open log, which also receives the warnings of connections and buckets. If
 * `run` throws, the error is logged as `NAME failed`, and the command fails with it.
 */
export async function runWithLog(
  ctx: CommandContext,
  { name, config }: { name: string; config: LogConfig },
  run: (log: Log) => Promise<void>,
): Promise<void> {
  const { openLog } = await import('../log/open-log.js')
  await using opened = await openLog(ctx, config)
  const { log } = opened
  ctx.redirectWarnings((text) => log.warn(text.trimEnd()))
  try {
    await run(log)
  } catch (error) {
    // Where people read standard error, the usual error message ends the log.
    const isOnlyToStderr = config.isToStderr && !config.isToStdout && config.files.length === 0
    if (config.format === 'console' && isOnlyToStderr) throw error
    const message = formatFileError(error) ?? errorMessage(error)
    log.fatal(`${name} failed`, { error: message, hint: await findHint(error, ctx) })
    if (config.format === 'console' || !opened.reachesStderr) throw error
    // A plain message would be an invalid line for the reader of the JSON log.
    throw new CommandExit(exitCodeOf(error))
  }
}

async function findHint(error: unknown, ctx: CommandContext): Promise<string | undefined> {
  const { explainError } = await import('../../advice/explain-error.js')
  // A failure here must not hide the original error.
  return (await explainError(error, ctx).catch(() => '')).trimEnd() || undefined
}
