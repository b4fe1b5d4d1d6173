// Tests the conversion of system call errors to readable messages.
import { readFileSync, renameSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { formatFileError, rethrowWithPath } from '../../src/platform/system-error.js'
import { isWindows } from '../support/programs/other-systems.js'

function thrownBy(work: () => unknown): unknown {
  try {
    return work()
  } catch (error) {
    return error
  }
}

test('a file error names the operation, the path and the problem', () => {
  const file = path.join(tmpdir(), 'no such folder', 'file')
  expect(formatFileError(thrownBy(() => readFileSync(file)))).toBe(
    `open ${file}: no such file or directory`,
  )
  expect(formatFileError(thrownBy(() => readFileSync(tmpdir())))).toBeUndefined()
  expect(formatFileError(thrownBy(() => renameSync(file, 'x')))).toBe(
    `rename ${file}: no such file or directory`,
  )
})

test('an exceeded disk quota is treated as a full disk, although Node has no code for it', ({
  skip,
}) => {
  skip(isWindows, 'Windows has no EDQUOT')
  const error = { code: 'UNKNOWN', errno: -constants.errno.EDQUOT, syscall: 'write' }
  const thrown = Object.assign(new Error('UNKNOWN: unknown error, write'), error)
  expect(thrownBy(() => rethrowWithPath('wal')(thrown))).toMatchObject({
    code: 'ENOSPC',
    message: 'write wal: disk quota exceeded',
  })
})

test('other errors are not treated as file errors', () => {
  expect(formatFileError(new Error('x'))).toBeUndefined()
  expect(formatFileError(undefined)).toBeUndefined()
})
