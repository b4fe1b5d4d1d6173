// interrupts.ts: what lock and elect do with the time in which they hold something: they wait for a
// signal or for the loss of the session. The first signal asks for an orderly end; a second one
// ends the process at once, whatever it is waiting for.
import type { CommandContext, Interrupt } from './command.js'

export interface InterruptHandler {
  /** Aborted at the first signal that is nobody else's. */
  readonly signal: AbortSignal
  /** From now on signals go to the callback instead, every one of them. */
  redirectTo(callback: (signal: Interrupt) => void): void
  stop(): void
}

export function catchInterrupts(ctx: CommandContext): InterruptHandler {
  const controller = new AbortController()
  let receiver: ((signal: Interrupt) => void) | undefined
  const stop = ctx.onInterrupt((signal) => {
    if (receiver !== undefined) return receiver(signal)
    stop()
    controller.abort()
  })
  return {
    signal: controller.signal,
    redirectTo(callback) {
      receiver = callback
    },
    stop,
  }
}

export function waitForAbort(...signals: readonly AbortSignal[]): Promise<void> {
  const combinedSignal = AbortSignal.any([...signals])
  return new Promise((resolve) => {
    if (combinedSignal.aborted) resolve()
    else combinedSignal.addEventListener('abort', () => resolve(), { once: true })
  })
}
