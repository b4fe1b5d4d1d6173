// Errors of system calls, as a person reads them.
import { readFileSync, renameSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { formatFileError, rethrowWithPath } from '../../src/platform/system-error.js'

function thrownBy(work: () => unknown): unknown {
  try {
    return work()
  } catch (error) {
    return error
  }
}

test('a call on a file is named with the file, and then what is wrong', () => {
  const file = path.join(tmpdir(), 'no such folder', 'file')
  expect(formatFileError(thrownBy(() => readFileSync(file)))).toBe(
    `open ${file}: no such file or directory`,
  )
  expect(formatFileError(thrownBy(() => readFileSync(tmpdir())))).toBeUndefined()
  expect(formatFileError(thrownBy(() => renameSync(file, 'x')))).toBe(
    `rename ${file}: no such file or directory`,
  )
})

test('a quota that is used up is handled as a full disk, though Node has no name for it', () => {
  const error = { code: 'UNKNOWN', errno: -constants.errno.EDQUOT, syscall: 'write' }
  const thrown = Object.assign(new Error('UNKNOWN: unknown error, write'), error)
  expect(thrownBy(() => rethrowWithPath('wal')(thrown))).toMatchObject({
    code: 'ENOSPC',
    message: 'write wal: disk quota exceeded',
  })
})

test('other errors speak for themselves', () => {
  expect(formatFileError(new Error('x'))).toBeUndefined()
  expect(formatFileError(undefined)).toBeUndefined()
})
