// This module removes repetitions from what `browse` and `ui` print on standard error. Each of
// their requests opens its source again, which would repeat the warnings of that source.
import type { CommandContext } from '../../command.js'

/**
 * Returns a context that passes each distinct message to `schedule`, as a function that prints it.
 * By default, a message is printed at once.
 */
export function withDistinctMessages(
  ctx: CommandContext,
  schedule: (print: () => void) => void = (print) => print(),
): CommandContext {
  const seen = new Set<string>()
  const distinct =
    (write: (text: string, command?: string) => void) =>
    (text: string, command?: string): void => {
      const id = JSON.stringify([text, command])
      if (!seen.has(id)) schedule(() => write(text, command))
      seen.add(id)
    }
  return Object.create(ctx, {
    writeStderr: { value: distinct(ctx.writeStderr) },
    warning: { value: distinct(ctx.warning) },
    hint: { value: distinct(ctx.hint) },
    // A request of a UI must not end it, even under --strict.
    mistake: { value: distinct((text) => ctx.warning(text)) },
  })
}
