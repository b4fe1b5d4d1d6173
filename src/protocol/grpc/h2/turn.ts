// `afterTurn()` runs a callback at the end of the current turn of the event loop. HTTP/2
// connections use it to send all frames from that turn in one write. tsctl's standalone executable
// runs on Bun and is built with a replacement for this module.

// Captured at load time, so that fake timers installed later by a test affect only the test's own
// code.
export const { nextTick: afterTurn } = process
