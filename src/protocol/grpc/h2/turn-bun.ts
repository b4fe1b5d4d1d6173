// This module provides `afterTurn()` in tsctl's standalone executable, which runs on Bun. HTTP/2
// connections use the function to send all frames from one turn of the event loop in one write.
//
// In Bun, the first `nextTick()` loads code, which takes longer than a short command such as `tsctl
// get` needs to print its result. The first writes of a process therefore use a microtask. A
// microtask runs earlier, but it still batches those frames, because they are produced
// synchronously.

/**
 * The number of `afterTurn()` calls that use a microtask before `nextTick()` takes over. It is more
 * than a short command needs.
 */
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
