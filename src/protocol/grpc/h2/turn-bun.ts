// turn-bun.ts: turn.ts for the single executable. There the first nextTick() loads what takes
// longer than a short command needs to print its answer, so the first writes of a process do
// without it: what they send is put together without waiting, and a microtask comes late enough.

/** More than a short command sends. */
const maxMicrotaskCalls = 8

let microtaskCalls = 0

export function afterTurn(callback: () => void): void {
  if (microtaskCalls === maxMicrotaskCalls) {
    process.nextTick(callback)
    return
  }
  microtaskCalls++
  queueMicrotask(callback)
}
