// This module provides `afterTurn()`, which defers a connection's write, in the single executable.
// In Bun, the first `nextTick()` loads code that takes longer than a short command needs to print
// its result. The first writes of a process therefore use a microtask, which is late enough because
// their frames are produced synchronously.

/** The number of calls that use a microtask. It is more than a short command needs. */
const maxMicrotaskCalls = 8

let microtaskCalls = 0

/** Runs `callback` at the end of the current turn of the event loop. */
export function afterTurn(callback: () => void): void {
  if (microtaskCalls === maxMicrotaskCalls) {
    process.nextTick(callback)
    return
  }
  microtaskCalls++
  queueMicrotask(callback)
}
