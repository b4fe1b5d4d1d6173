// This module implements --strict for one run of a command. A mistake is a notice which says that
// the result is probably not what the user meant. It is only printed, unless --strict is on.

import { kindOf } from '../arguments/declaration.js'
import type { ParsedArgs } from '../arguments/parse.js'
import { endsWithChildCommand, type ResolvedCommand } from '../arguments/resolve-command.js'
import type { CommandContext, Environment } from '../command.js'
import { CommandError } from '../errors.js'
import { strictFlag } from '../flags/global-flags.js'
import { parseEnvVariable } from '../flags/settings.js'
import type { OutputState } from './io.js'

/** The flag or the variable that has turned the strict mode on. */
export type StrictOrigin = '--strict' | 'TSCTL_STRICT'

/** It is resolved apart from the other settings, which a command may never need. */
export function findStrictOrigin(
  { declaredFlags }: ResolvedCommand,
  { values }: ParsedArgs,
  env: Environment,
): StrictOrigin | undefined {
  if (values.strict === false) return undefined
  // The flag of `doctor` has the same name, but fails on its findings instead.
  if (values.strict && !declaredFlags.some(({ name }) => name === 'strict')) return '--strict'
  return parseEnvVariable(strictFlag, env) ? 'TSCTL_STRICT' : undefined
}

interface MistakeDeps {
  readonly parsed: ParsedArgs
  readonly output: OutputState
  readonly strictOrigin: StrictOrigin | undefined
  /** Aborts the signal of the run. */
  abort(): void
}

/**
 * Returns `CommandContext.mistake`. The error is also recorded and the run is aborted, so that the
 * command fails even if it catches the error, or if a timer has found the mistake.
 */
export const createMistakeHandler =
  ({ parsed, output, strictOrigin, abort }: MistakeDeps): CommandContext['mistake'] =>
  (text, { kind = 'warning', command, acceptedBy } = {}) => {
    output.notify({ kind, text, command })
    if (strictOrigin === undefined || (acceptedBy && parsed.values[acceptedBy])) return
    const flag = acceptedBy === undefined ? '--strict=false' : acceptingArgs[acceptedBy]
    output.strictError ??= new CommandError(
      `${strictOrigin} makes this an error; ${flag} accepts it`,
    )
    abort()
    throw output.strictError
  }

const acceptingArgs = { force: '--force', leases: '--leases skip', range: '--range' }

/** Returns a mistake that any command line can have, and that only --strict reports. */
export function findLineMistake(command: ResolvedCommand, parsed: ParsedArgs): string | undefined {
  const { declaredArgs, node } = command
  const { positionals, values } = parsed
  if (values.context === '' && values.endpoints === undefined && !values.discoverySrv)
    return '--context is empty, so no context applies; is a shell variable unset?'
  const extraCount = positionals.length - declaredArgs.length
  if (extraCount <= 0 || (node?.kind === 'command' && node.hasHiddenArgs)) return undefined
  const takesRest = declaredArgs.some((it) => it.variadic || kindOf(it) === 'childCommand')
  if (takesRest || endsWithChildCommand(command, parsed)) return undefined
  // The arguments are not printed, because they may be a part of a secret.
  const advice = 'a value with spaces needs quotes, and flags must come before any `--`'
  return `extra arguments ignored: the last ${extraCount}; ${advice}`
}
