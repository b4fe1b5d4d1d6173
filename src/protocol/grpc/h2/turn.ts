// turn.ts: calls back when this turn of the event loop is over, so that all it has to send goes in
// one write. The single executable has turn-bun.ts in the place of this file
// (packaging/binary.mjs).

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
export const { nextTick: afterTurn } = process
