// This module implements --strict for one run of a command. A likely mistake is a notice which says
// that the result is probably not what the user meant. It is only printed, unless --strict is on.

import type { CommandContext, Environment } from '../../command.js'
import type { ParsedArgs } from '../../command-line/arguments/parse.js'
import { strictFlag } from '../../command-line/flags/global-flags.js'
import { parseEnvVariable } from '../../command-line/flags/settings.js'
import type { ResolvedCommand } from '../../command-line/resolve-command.js'
import { CommandError } from '../../errors.js'
import type { Notice } from '../../output/notice.js'
import type { OutputState } from '../streams/io.js'

/** The flag or the variable that has turned strict mode on. */
export type StrictOrigin = '--strict' | 'TSCTL_STRICT'

/** It is resolved apart from the other settings, which a command may never need. */
export function findStrictOrigin(
  { declaredFlags }: ResolvedCommand,
  { values: { strict } }: ParsedArgs,
  env: Environment,
): StrictOrigin | undefined {
  // The flag of `doctor` has the same name, but fails on its findings instead.
  const isOwnFlag = strict === true && declaredFlags.some(({ name }) => name === 'strict')
  if (strict !== undefined && !isOwnFlag) return strict ? '--strict' : undefined
  return parseEnvVariable(strictFlag, env) ? 'TSCTL_STRICT' : undefined
}

interface MistakeDeps {
  readonly output: OutputState
  readonly strictOrigin: StrictOrigin | undefined
  /** Prints a mistake that is not refused. */
  notify(notice: Notice): void
  /** Aborts the signal of the run. */
  abort(): void
}

/**
 * The error is also recorded and aborts the run, so that the command fails even if it catches the
 * error, or if a timer has found the mistake.
 */
export const createMistakeHandler =
  ({ output, strictOrigin, notify, abort }: MistakeDeps): CommandContext['mistake'] =>
  (text, { kind = 'warning', command } = {}) => {
    if (strictOrigin === undefined) return notify({ kind, text, command })
    output.notify({ kind, text, command })
    const message = `${strictOrigin} makes this an error; --strict=false accepts it`
    output.strictError ??= new CommandError(message)
    abort()
    throw output.strictError
  }
