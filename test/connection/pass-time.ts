// This module advances a manual clock beside real sockets whose two ends are in this process. It
// lets those sockets deliver before each step, so the results do not depend on the machine.
import type { ManualClock } from '../support/clocks/manual-clock.js'
import { loopbackTurn } from '../support/network/loopback-turn.js'

/** This is enough for a new connection, a call and its response, several times over. */
const turnsToSettle = 30

/** A test that needs longer has failed to make progress. */
const timeMaxMs = 120_000

async function settle(): Promise<void> {
  for (let turn = 0; turn < turnsToSettle; turn++) await loopbackTurn()
}

export async function passTime(clock: ManualClock, durationMs: number): Promise<void> {
  const endMs = clock.now() + durationMs
  await settle()
  while (clock.now() < endMs) {
    clock.advance(Math.min(endMs - clock.now(), ...clock.pending()))
    await settle()
  }
}

/**
 * Runs one timer after another until `work` settles. Returns its value and the time that it took.
 */
export async function timeUntil<T>(
  clock: ManualClock,
  work: Promise<T>,
): Promise<{ value: T; elapsedMs: number }> {
  const startMs = clock.now()
  let isSettled = false
  const result = work
    .then((value) => ({ value, elapsedMs: clock.now() - startMs }))
    .finally(() => {
      isSettled = true
    })
  result.catch(() => {})
  for (await settle(); !isSettled; await settle()) {
    if (clock.now() - startMs > timeMaxMs) throw new Error('the work has not ended')
    const delays = clock.pending()
    if (delays.length > 0) clock.advance(Math.min(...delays))
  }
  return result
}
