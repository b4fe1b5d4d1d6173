// This module compares a text with its recording in the repository, or updates the recording.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'
import { tierOf } from './tiers.mjs'

const root = path.join(import.meta.dirname, '../../..')

const fromRoot = (file: string): string => path.relative(root, file).replaceAll(path.sep, '/')

/** Expects `file` to contain `actual`. With UPDATE_GOLDEN=1, it writes the file instead. */
export function expectGolden(actual: string, file: string | URL): void {
  const filePath = file instanceof URL ? fileURLToPath(file) : file
  const recorded = existsSync(filePath) ? readFileSync(filePath, 'utf8') : undefined
  if (process.env.UPDATE_GOLDEN !== '1') expect(actual, describeUpdate(filePath)).toBe(recorded)
  else if (actual !== recorded) writeFileSync(filePath, actual)
}

function describeUpdate(file: string): string {
  const testFile = fromRoot(expect.getState().testPath ?? root)
  const mode = tierOf(testFile) === 'scheduled' ? '--mode scheduled ' : ''
  const command = `UPDATE_GOLDEN=1 npm test -- ${mode}${testFile}`
  return `the text differs from ${fromRoot(file)}; if that is intended, run \`${command}\``
}
