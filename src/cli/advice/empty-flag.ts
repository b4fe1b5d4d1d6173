// This module explains the refusal of a command line in which a space has left a flag empty.
import { ExitCode } from '../../platform/process/exit-codes.js'
import {
  describeDetachedValue,
  findDetachedValues,
} from '../command-line/arguments/detached-value.js'
import { ValueError } from '../command-line/arguments/flag-values.js'
import { ParseError } from '../command-line/arguments/parse.js'
import { type Program, resolveCommand } from '../command-line/resolve-command.js'
import { exitCodeOf } from '../errors.js'

/** Returns a line to print before `error`, or '' if no such flag can be its cause. */
export async function explainEmptyFlag(
  error: unknown,
  argv: readonly string[],
  { name, registry }: Program,
): Promise<string> {
  const mayBeAboutValue =
    error instanceof ParseError
      ? error.cause instanceof ValueError
      : exitCodeOf(error) === ExitCode.invalidArguments
  if (name !== 'tsctl' || !mayBeAboutValue || findDetachedValues(argv).length === 0) return ''
  const { path, flags } = await resolveCommand(argv, registry, name)
  const detached = findDetachedValues(argv, path).find((it) =>
    flags.some((flag) => flag.name === it.name && flag.parse.emptyMeaning === undefined),
  )
  return detached === undefined ? '' : `${describeDetachedValue(detached)}\n`
}
