// This module handles SIGINT and SIGTERM for commands that must clean up before they exit, such as
// `lock` and `elect`. The first signal requests a graceful shutdown; a second one terminates the
// process immediately.
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import type { CommandContext } from '../../command.js'

export interface InterruptHandler {
  /** Aborted on the first signal. */
  readonly signal: AbortSignal
  /** Stops catching signals, so that the next one terminates the process. */
  stop(): void
}

/**
 * Catches signals until the first one arrives or `stop()` is called. Unlike
 * `ctx.catchInterrupts()`, it does not abort `ctx.signal`, so connections stay usable.
 */
export function catchInterrupts(ctx: CommandContext): InterruptHandler {
  const controller = new AbortController()
  const stop = ctx.onInterrupt(() => {
    stop()
    controller.abort()
  })
  return { signal: controller.signal, stop }
}

/** Resolves when any of the signals is aborted. */
export function waitForAbort(...signals: readonly AbortSignal[]): Promise<void> {
  const combinedSignal = new LinkedAbortController(...signals).signal
  return new Promise((resolve) => {
    if (combinedSignal.aborted) resolve()
    else combinedSignal.addEventListener('abort', () => resolve(), { once: true })
  })
}
