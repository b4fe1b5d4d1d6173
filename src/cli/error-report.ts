// This module prints the error that has ended a command, with its hint and its explanation. If
// `advice/` fails or is missing, the error is printed without its additions.

import { errorMessage } from '../platform/error-message.js'
import { causeChain, OperatingError } from '../platform/operating-error.js'
import { terminalColumns } from '../platform/streams/terminal-size.js'
import { formatFileError } from '../platform/system-error.js'
import { ParseError } from './command-line/arguments/parse.js'
import { hideSecretArguments, shortenArguments } from './command-line/arguments/secret-arguments.js'
import { type Program, UnknownCommandError } from './command-line/resolve-command.js'
import { noticeLabels, wrapLine } from './output/notice.js'
import { NoRowsError, UnknownColumnError } from './output/selection/selection-error.js'
import { escapeForTerminal } from './output/text/display-text.js'
import { writeRawStderr } from './runtime/host/output.js'
import { colorizeError, isTsctl } from './runtime/streams/appearance.js'
import type { Io, OutputState } from './runtime/streams/io.js'

interface Invocation {
  readonly argv: readonly string[]
  /** The arguments and the values of variables, whose secrets must not be printed. */
  readonly given: readonly string[]
  readonly program: Program
  readonly io: Io
  readonly output: OutputState
}

export async function reportError(
  error: unknown,
  { argv, given, program, io, output }: Invocation,
): Promise<void> {
  const isInteractive = io.stderr.isTTY === true && isTsctl(io)
  const message = await formatError(error, argv, program, { ...output, isInteractive })
  const cause = await import('./advice/empty-flag.js')
    .then(({ explainEmptyFlag }) => explainEmptyFlag(error, argv, program))
    .catch(() => '')
  const text = hideSecretArguments(cause + message, given)
  if (isInteractive) writeRawStderr(io, await colorizeError(wrapError(text, io), io, output))
  else output.writeStderr(text)
}

async function formatError(
  error: unknown,
  argv: readonly string[],
  program: Program,
  { isDebug, explanation = '', isInteractive }: OutputState & { isInteractive: boolean },
): Promise<string> {
  if (error instanceof UnknownCommandError || error instanceof ParseError) {
    const { formatUsageError } = await import('./help/usage-error.js')
    const advice = await import('./advice/suggestions.js')
      .then(({ adviseOnUsage }) => adviseOnUsage(error, argv, program))
      .catch(() => ({}))
    // The secrets are hidden first, because they are not recognized in a shortened argument.
    const text = hideSecretArguments(await formatUsageError(error, argv, program, advice), argv)
    return shortenArguments(text, argv)
  }
  const message = await describeError(error, argv, program)
  const line = message === '' ? '' : `Error: ${message}\n`
  // Scripts expect etcdctl's error message on the last line. On a terminal, the message of Go's
  // client would only distract from the explanation. That of the server is what people look up.
  const isFromClient = etcdctlErrorPattern.test(message) && !message.startsWith('etcdserver: ')
  if (isInteractive && explanation !== '' && !isDebug && isFromClient)
    return `Error: ${explanation}`
  const preamble = isDebug ? formatCauseChain(error) : formatHint(error, { isInteractive })
  return `${preamble}${explanation}${line}`
}

async function describeError(error: unknown, argv: readonly string[], program: Program) {
  if (!(error instanceof UnknownColumnError || error instanceof NoRowsError))
    return formatFileError(error) ?? errorMessage(error)
  return import('./advice/column-errors.js')
    .then(({ describeColumnError }) => describeColumnError(error, argv, program))
    .catch(() => error.message)
}

/** Matches RPC and connection errors in the wording of the etcd server or Go's client. */
const etcdctlErrorPattern =
  /^(etcd(server|client): |rpc error: |context (deadline|canceled)|tls: |x509: |open |KeyFile ).*$/

/** Escapes an error for a terminal and wraps it. etcdctl's own line stays whole. */
const wrapError = (text: string, { stderr }: Io): string =>
  escapeForTerminal(text).replace(/^(?:Error: )?(.+)$/gm, (line, message: string) =>
    etcdctlErrorPattern.test(message) || message.includes('(etcdserver: ')
      ? line
      : wrapLine(line, terminalColumns(stderr)).join('\n'),
  )

/** Formats the stack traces of an error and all its causes, for --debug. */
const formatCauseChain = (error: unknown): string =>
  causeChain(error)
    .map(({ stack, message }) => `${stack ?? message}\n`)
    .join('')

/**
 * Returns the error's `hint` as a line, or '' if it has none. Like a notice, the hint is labeled
 * only on a terminal, because scripts may match the start of a line.
 */
function formatHint(error: unknown, { isInteractive }: { isInteractive: boolean }): string {
  if (!(error instanceof OperatingError) || error.hint === undefined) return ''
  return isInteractive ? `${noticeLabels.hint} ${error.hint}\n` : `${error.hint}\n`
}
