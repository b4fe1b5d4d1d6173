// This module formats the error for a command line that cannot be parsed. Under the name etcdctl or
// etcdutl, the full usage follows it, as in those programs.

import { goQuote } from '../command-line/arguments/argument.js'
import type { ParseError } from '../command-line/arguments/parse.js'
import {
  type Program,
  resolveCommand,
  UnknownCommandError,
} from '../command-line/resolve-command.js'
import { formatUsage } from './help.js'

/** What advice adds to the error. All but `inMessage` are whole lines. */
export interface UsageAdvice {
  readonly before?: string
  readonly inMessage?: string
  readonly after?: string
  /** Whether the advice names what was meant, so that the usage is not needed. */
  readonly replacesUsage?: boolean
}

/** Returns the complete text for standard error. */
export async function formatUsageError(
  error: UnknownCommandError | ParseError,
  argv: readonly string[],
  { name, registry }: Program,
  { before = '', inMessage = '', after = '', replacesUsage }: UsageAdvice,
): Promise<string> {
  if (error instanceof UnknownCommandError) {
    const pointer = `Run '${groupName(error, name)} --help' for usage.\n`
    return `${before}Error: ${describeUnknownCommand(error, name)}\n${after}${pointer}`
  }
  const resolved = await resolveCommand(argv, registry, name)
  const usage = formatUsage(resolved, registry)
  const errorLine = error.message === '' ? '' : `Error: ${error.message}${inMessage}\n`
  if (name !== 'tsctl') return `${errorLine}${usage}\n`
  const synopsis = replacesUsage ? '' : `${usage.split('\n\n')[0]}\n\n`
  const pointer = `Run '${[name, ...resolved.path].join(' ')} --help' for its flags.\n`
  return `${before}${errorLine}${after}${synopsis}${pointer}`
}

const groupName = ({ group }: UnknownCommandError, program: string): string =>
  [program, ...(group?.path ?? [])].join(' ')

export const describeUnknownCommand = (error: UnknownCommandError, program: string): string =>
  `unknown command ${goQuote(error.commandName)} for "${groupName(error, program)}"`
