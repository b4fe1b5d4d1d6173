// This module provides temporary directories that vitest removes after a test or a suite.
import { randomBytes } from 'node:crypto'
import { mkdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, onTestFinished } from 'vitest'
import { temporaryDir } from './temporary-dir.js'

/**
 * Creates a directory for the running test, also from `beforeEach`. It is removed after the
 * `afterEach` hooks, and after the `onTestFinished` callbacks that are registered later.
 *
 * A concurrent test must use `temporaryDir()`, because vitest cannot tell which test is calling.
 */
export function testDir(): string {
  const { dir, removeDir } = temporaryDir()
  onTestFinished(removeDir)
  return dir
}

/**
 * Returns the path of a directory for the enclosing file or `describe` block. Call it above the
 * hooks that use the directory: vitest runs `afterAll` hooks in reverse order, so a server then
 * stops before its files are removed.
 *
 * The directory is created in `beforeAll`, because a skipped suite runs no hook that could remove
 * it.
 */
export function suiteDir(prefix = 'test-'): string {
  const dir = path.join(tmpdir(), prefix + randomBytes(4).toString('hex'))
  beforeAll(() => mkdir(dir, { mode: 0o700 }))
  afterAll(() => rm(dir, { recursive: true, force: true }))
  return dir
}
