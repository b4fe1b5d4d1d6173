// This module defines the errors of commands, and decides the exit code of every error.

import { OperatingError, type OperatingErrorOptions } from '../platform/operating-error.js'
import { ExitCode } from '../platform/process/exit-codes.js'

/** The name of an exit code other than 0. */
export type FailureCode = Exclude<keyof typeof ExitCode, 'success'>

/**
 * An error for invalid arguments or flags. It is normally thrown before the command does anything;
 * the exceptions are mistakes that etcdctl also detects only later. `code` differs from the default
 * where etcdctl exits with another code.
 */
export class UsageError extends OperatingError {
  readonly code: FailureCode

  constructor(message: string, code: FailureCode = 'invalidArguments', hint?: string) {
    super(message, { hint })
    this.code = code
  }
}

/** A failure of a running command. */
export class CommandError extends OperatingError {
  readonly code: FailureCode

  constructor(message: string, options: OperatingErrorOptions & { code?: FailureCode } = {}) {
    super(message, options)
    this.code = options.code ?? 'failure'
  }
}

/** The `passwordCommand` of a context has failed, so the command has not connected. */
export class PasswordCommandError extends CommandError {}

/**
 * Ends a command with an exit code that is its result, such as that of a comparison or of a child
 * process. Without a message nothing is printed, because the outcome already has been.
 */
export class CommandExit extends OperatingError {
  readonly code = 'commandExit'
  readonly exitCode: number

  constructor(exitCode: number, options: ErrorOptions & { message?: string } = {}) {
    super(options.message, options)
    this.exitCode = exitCode
  }
}

const exitCodesByErrorCode = new Map<string | number, number>([
  ...Object.entries(ExitCode),
  ['ambiguousSource', ExitCode.conditionNotMet],
  ['keyExists', ExitCode.conditionNotMet],
  ['mirrorRefused', ExitCode.conditionNotMet],
  ['mirrorResetRequired', ExitCode.conditionNotMet],
])

/** Returns undefined for an error that has no exit code of its own. */
export function ownExitCodeOf(error: unknown): number | undefined {
  if (!(error instanceof OperatingError)) return undefined
  // Besides `CommandExit`, `ConnectionError` and `GuardError` have this field, which is public.
  if ('exitCode' in error && typeof error.exitCode === 'number') return error.exitCode
  return exitCodesByErrorCode.get(error.code)
}

export const exitCodeOf = (error: unknown): number => ownExitCodeOf(error) ?? ExitCode.failure
