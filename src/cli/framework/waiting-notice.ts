// This module prints a notice that names what a command is waiting for, because a silent command
// looks hung. The notice appears only after a short delay.
import type { CommandContext } from './command.js'

const noticeDelayMs = 400

/**
 * Schedules the notice and returns a function that cancels it. The notice is printed only if
 * standard error is a terminal and the CLI was invoked as tsctl.
 */
export function scheduleWaitingNotice(
  ctx: Pick<CommandContext, 'clock' | 'program' | 'stderr' | 'warn'>,
  message: string,
): () => void {
  if (ctx.program !== 'tsctl' || ctx.stderr.isTTY !== true) return () => undefined
  const timer = ctx.clock.after(noticeDelayMs, () =>
    ctx.warn(`${message}; press Ctrl-C to cancel\n`),
  )
  return () => timer.cancel()
}
