// This module prints what a command is waiting for after a short delay, because a silent command
// looks hung.
import type { CommandContext } from './command.js'

const noticeDelayMs = 400

/**
 * Schedules the notice and returns a function that cancels it. Nothing is printed without a
 * terminal, or when the CLI is invoked as etcdctl.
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
