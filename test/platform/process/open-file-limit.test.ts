// Tests how the limit of open files is read on systems with and without /proc.
import { afterEach, expect, test, vi } from 'vitest'
import {
  parseLowestLimit,
  readOpenFileLimit,
} from '../../../src/platform/process/open-file-limit.js'
import { needsLinux } from '../../support/runner/skipping.js'

afterEach(() => vi.restoreAllMocks())

test.each([
  ['1048575\n10240\n', 10240],
  ['256\n61440\n', 256],
  ['unlimited\n10240\n', 10240],
  ['unlimited\n', undefined],
  ['', undefined],
])('the lowest limit in %j is %s', (text, expected) => {
  expect(parseLowestLimit(text)).toBe(expected)
})

test('a shell reports the limit that /proc has', needsLinux, () => {
  const fromProc = readOpenFileLimit()
  expect(fromProc).toBeGreaterThan(0)
  vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin')
  expect(readOpenFileLimit()).toBe(fromProc)
})
