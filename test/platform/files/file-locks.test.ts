// Tests the file locks of macOS and Windows on a model of each system's open call.
import { describe, expect, test } from 'vitest'
import { createFileLocks } from '../../../src/platform/files/file-locks.js'
import { fakeLockingOpen } from '../../support/programs/other-systems.js'

describe.each(['darwin', 'win32'] as const)('on %s', (platform) => {
  test('a file is held until it is released, and testing it leaves no lock behind', async () => {
    const locks = createFileLocks(platform, fakeLockingOpen(platform))
    expect(await locks.isHeld('a')).toBe(false)
    const release = await locks.hold('a')
    expect([await locks.isHeld('a'), await locks.isHeld('b')]).toEqual([true, false])
    await release()
    expect(await locks.isHeld('a')).toBe(false)
  })
})

const grantAll = async () => ({ close: async () => {} })
const failWith = (code: string) => () => Promise.reject(Object.assign(new Error(code), { code }))

test.each([
  ['a system without such locks', createFileLocks('linux', failWith('EIO'))],
  ['a file system that rejects locks', createFileLocks('darwin', failWith('ENOTSUP'))],
  ['a file system that grants every lock', createFileLocks('darwin', grantAll)],
])('%s cannot tell whether a file is held', async (_, locks) => {
  const release = await locks.hold('a')
  expect(await locks.isHeld('a')).toBeUndefined()
  await release()
})

test('a file that cannot be opened is an error, not a free file', async () => {
  await expect(createFileLocks('darwin', failWith('EACCES')).isHeld('a')).rejects.toThrow('EACCES')
})
