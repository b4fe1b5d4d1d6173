// This module lets a timer wait for the input that has already arrived. After the process was
// stopped or starved, a timer can fire before the sockets are read, and would take the unread input
// for silence.

// Captured at load time, so that fake timers installed later by a test affect only the test's own
// code.
const { setImmediate } = globalThis

/**
 * Calls `callback` after the event loop has polled its sockets. One `setImmediate` is not enough,
 * because Bun, unlike Node, runs the immediates of a timer before it polls. Both runtimes poll
 * between two consecutive immediates.
 */
export function afterPendingInput(callback: () => void): void {
  setImmediate(() => setImmediate(callback))
}
