// This module has waits that a signal can cancel.

import { ContextError } from '../abort/context-error.js'
import type { Clock, Timer } from './clock.js'

/** Waits for `ms`, but not past the deadline. Throws a ContextError if the signal is aborted. */
export function pause(
  { clock }: { clock: Clock },
  ms: number,
  { deadline, signal }: { deadline?: number | undefined; signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const delayMs = deadline === undefined ? ms : Math.min(ms, deadline - clock.now())
  return new Promise((resolve, reject) => {
    const abort = () => {
      timer.cancel()
      reject(new ContextError('canceled'))
    }
    const timer = clock.after(Math.max(delayMs, 0), () => {
      signal?.removeEventListener('abort', abort)
      resolve()
    })
    // Keep the process alive during the wait, since there may be no open connection that does so.
    timer.hold?.()
    if (signal?.aborted) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}

/**
 * Returns the result of `pending`, or undefined if it does not settle within `ms`. Throws a
 * ContextError if the signal is aborted first.
 */
export async function waitAtMost<T>(
  pending: Promise<T>,
  { clock, ms, signal }: { clock: Clock; ms: number | undefined; signal?: AbortSignal | undefined },
): Promise<T | undefined> {
  let timer: Timer | undefined
  let abort = (): void => {}
  const limit = new Promise<undefined>((resolve, reject) => {
    if (ms !== undefined) timer = clock.after(Math.max(ms, 0), () => resolve(undefined))
    abort = () => reject(new ContextError('canceled'))
  })
  if (signal?.aborted) abort()
  signal?.addEventListener('abort', abort)
  try {
    return await Promise.race([pending, limit])
  } finally {
    timer?.cancel()
    signal?.removeEventListener('abort', abort)
  }
}
