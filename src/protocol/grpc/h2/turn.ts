// `afterTurn()` runs a callback after the current operation, before the event loop continues.
// HTTP/2 connections use it to send all frames from that turn in one write. tsctl's standalone
// executable runs on Bun and is built with a replacement for this module.

// Captured at load time, so that fake timers installed later by a test affect only the test's own
// code.
export const { nextTick: afterTurn } = process
