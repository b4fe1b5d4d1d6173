// This module opens the log of a long-running command, such as the server or an agent. Each line is
// written to all configured outputs, which are standard streams and files.

import { createLineLog, type ProcessLog } from '../../../platform/log.js'
import { LogFile, type LogFileOptions, pendingLogBytesMax } from '../../../platform/log-file.js'
import { terminalColumns } from '../../../platform/streams/terminal-size.js'
import { formatSystemError } from '../../../platform/system-error.js'
import { type CommandContext, CommandError } from '../../command.js'
import type { LogConfig } from './log-settings.js'

export interface OpenLog extends AsyncDisposable {
  readonly log: ProcessLog
  /** Whether the log has the short form for a terminal. */
  readonly isInteractive: boolean
  /** Whether the reader of standard error sees the log. */
  readonly reachesStderr: boolean
}

/**
 * Opens the outputs of `config`. Disposal closes them.
 * @throws CommandError with etcd's text if a file cannot be opened
 */
export async function openLog(ctx: CommandContext, config: LogConfig): Promise<OpenLog> {
  const { level, isToStderr, isToStdout, isExplicit, rotation } = config
  const isTerminal = ctx.stderr.isTTY === true && ctx.program === 'tsctl'
  const isInteractive = isTerminal && isToStderr && !isExplicit
  const terminalLog = isInteractive ? await import('./terminal-log.js') : undefined
  const wall = () => ctx.clock.wall()
  const onProblem = ctx.warning
  const files = config.files.map((file) => openFile(file, { rotation, wall, onProblem }))
  const writeToStdout = createStdoutWriter(ctx)
  const write = (line: string): void => {
    if (isToStderr)
      ctx.writeStderr(terminalLog?.formatTerminalLogLine(line, terminalColumns(ctx.stderr)) ?? line)
    if (isToStdout) writeToStdout(line)
    for (const file of files) file.write(line)
  }
  return {
    // The short form is derived from JSON lines.
    log: createLineLog(level, write, wall, isInteractive ? 'json' : config.format),
    isInteractive,
    reachesStderr: isToStderr || (isToStdout && ctx.isOneOutput),
    async [Symbol.asyncDispose]() {
      await Promise.all(files.map((file) => file.close()))
    },
  }
}

function openFile(file: string, options: LogFileOptions): LogFile {
  try {
    return new LogFile(file, options)
  } catch (cause) {
    const reason = formatSystemError('open', file, cause)
    throw new CommandError(`open sink "${file}": ${reason}`, { cause })
  }
}

function createStdoutWriter(ctx: CommandContext): (line: string) => void {
  let pendingBytes = 0
  return (line) => {
    if (pendingBytes > pendingLogBytesMax) return
    pendingBytes += line.length
    const settle = () => {
      pendingBytes -= line.length
    }
    // Write errors can be ignored: if standard output is closed, `ctx.signal` is aborted, which
    // stops the command.
    ctx.out.write(line).then(settle, settle)
  }
}
