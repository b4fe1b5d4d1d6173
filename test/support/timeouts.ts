// The time limit for tests that legitimately take more than about ten seconds.
import { vi } from 'vitest'

/** On a busy machine, a test of ten seconds can take minutes. */
const slowTestTimeoutMs = 300_000

/** Raises the limit for the tests and hooks of the calling file. Call it before defining them. */
export function allowSlowTests(): void {
  vi.setConfig({ testTimeout: slowTestTimeoutMs, hookTimeout: slowTestTimeoutMs })
}
