// waiting.ts: says on a terminal what a command waits for, if it still does after a moment. An
// empty screen looks like a command that hangs.
import type { CommandContext } from './command.js'

const noticeDelayMs = 400

/** Nothing more is said once the answer is called. Scripts and etcdctl say nothing at all. */
export function scheduleWaitingNotice(
  ctx: Pick<CommandContext, 'clock' | 'program' | 'stderr' | 'warn'>,
  message: string,
): () => void {
  if (ctx.program !== 'tsctl' || ctx.stderr.isTTY !== true) return () => undefined
  const timer = ctx.clock.after(noticeDelayMs, () => ctx.warn(`${message}; Ctrl-C ends it\n`))
  return () => timer.cancel()
}
