// Reading some abort signals has an effect: the `lost` signal of a lease can give the lease up.
// This module maps such a signal to a substitute that calls can read without that effect.

const substitutes = new WeakMap<AbortSignal, AbortSignal>()

export function registerCallSignal(
  signal: AbortSignal,
  { substitute }: { substitute: AbortSignal },
): void {
  substitutes.set(signal, substitute)
}

/** Returns the signal that a call may read in place of the one that its caller has passed. */
export function toCallSignal(signal: AbortSignal | undefined): AbortSignal | undefined {
  return signal && (substitutes.get(signal) ?? signal)
}
