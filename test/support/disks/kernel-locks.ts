// This module lets a test hold one of Linux's locks, as another program would.
import { expect, onTestFinished } from 'vitest'
import { systemFiles } from '../../../src/platform/files/files.js'
import { findProgram } from '../programs/find-program.js'
import { needsInstalled, needsLinux } from '../runner/skipping.js'

export const needsFlock = {
  ...needsInstalled(findProgram('flock') !== undefined, 'flock'),
  ...needsLinux,
}

/** Holds the lock until the end of the test. */
export async function holdLock(file: string, kind: 'shared' | 'exclusive'): Promise<void> {
  const lock = await systemFiles.locks?.flock(file, kind)
  onTestFinished(() => lock?.release())
  expect(lock?.state).toBe('held')
}
