// This module implements --strict for one run of a command. A likely mistake is a notice which says
// that the result is probably not what the user meant. It is only printed, unless --strict is on.

import type { StrictOrigin } from '../../command-line/invocation.js'
import { CommandError } from '../../errors.js'
import type { Notice } from '../../output/notice.js'
import type { CommandContext } from '../command-context.js'
import type { OutputState } from '../streams/io.js'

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
