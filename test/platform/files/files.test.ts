// Tests that blocking file reads behave like thread pool reads and still yield to the event loop,
// and that file errors have readable messages.
import { execFileSync } from 'node:child_process'
import callbackFs from 'node:fs'
import fs, { lstat, writeFile } from 'node:fs/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { blockingFiles, systemFiles } from '../../../src/platform/files/files.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { usePlatform } from '../../support/programs/other-systems.js'
import { needsRoot } from '../../support/runner/skipping.js'

const mebibyte = 1024 * 1024

test.each([
  ['synchronously', blockingFiles],
  ['in the thread pool', systemFiles],
])(
  'a file that is read %s fills the buffer up to the end of the file, and errors are readable',
  async (_, files) => {
    await using dir = temporaryDir()
    await writeFile(dir.file('f'), '0123456789')
    const handle = await files.open(dir.file('f'), 'read')
    const buffer = Buffer.alloc(4)
    expect(await handle.read(buffer, 3)).toBe(4)
    expect(buffer.toString()).toBe('3456')
    expect(await handle.read(buffer, 8)).toBe(2)
    expect(buffer.toString()).toBe('8956')
    expect(await handle.read(buffer, 10)).toBe(0)
    await handle.close()
    await expect(files.open(dir.file('none'), 'read')).rejects.toThrow(
      `open ${dir.file('none')}: no such file or directory`,
    )
    await expect(files.open(dir.file(''), 'read')).rejects.toThrow('is a directory')
    await expect(files.readFile(dir.file(''))).rejects.toThrow(
      `read ${dir.file('')}: is a directory`,
    )
    await expect(files.makeDir(dir.file('f'))).rejects.toThrow(`${dir.file('f')}: not a directory`)
    execFileSync('mkfifo', [dir.file('pipe')])
    await expect(files.open(dir.file('pipe'), 'read')).rejects.toThrow('is a pipe')
  },
)

test('a long run of blocking reads yields to signals and timers', async () => {
  await using dir = temporaryDir()
  await writeFile(dir.file('f'), Buffer.alloc(mebibyte))
  const handle = await blockingFiles.open(dir.file('f'), 'read')
  const chunk = Buffer.alloc(mebibyte / 4)
  let hasYielded = false
  setImmediate(() => {
    hasYielded = true
  })
  for (let at = 0; at < 3; at++) {
    await handle.read(chunk, at * chunk.length)
    expect(hasYielded).toBe(false)
  }
  await handle.read(chunk, 3 * chunk.length)
  expect(hasYielded).toBe(true)
  await handle.close()
})

test('rename does not replace a device with a file', needsRoot, async () => {
  await using dir = temporaryDir()
  const device = dir.file('null')
  execFileSync('mknod', [device, 'c', '1', '3'])
  await writeFile(dir.file('f'), '')
  await expect(systemFiles.rename(dir.file('f'), device)).rejects.toThrow('null is a device')
  expect((await lstat(device)).isCharacterDevice()).toBe(true)
})

const systemError = (code: string): Error => Object.assign(new Error(code), { code })

test.each([
  ['win32', 'EPERM', undefined],
  ['linux', 'EINVAL', undefined],
  ['linux', 'ENOTSUP', undefined],
  ['linux', 'EACCES', undefined],
  ['linux', 'EIO', 'EIO'],
] as const)(
  'on %s, a directory sync that gets %s fails with %s',
  async (platform, code, failure) => {
    usePlatform(platform)
    await using dir = temporaryDir()
    const fsync = vi.spyOn(callbackFs, 'fsync')
    fsync.mockImplementationOnce((_, done) => done(systemError(code)))
    const result = await systemFiles.syncDir(dir.file('')).catch((error) => error.code)
    fsync.mockRestore()
    expect(result).toBe(failure)
  },
)

test('on Windows, a rename is retried while a scanner has the file open', async () => {
  usePlatform('win32')
  await using dir = temporaryDir()
  await writeFile(dir.file('a'), '')
  const rename = vi.spyOn(fs, 'rename').mockRejectedValueOnce(systemError('EPERM'))
  onTestFinished(() => rename.mockRestore())
  await systemFiles.rename(dir.file('a'), dir.file('b'))
  expect(await systemFiles.list(dir.file(''))).toEqual(['b'])
})

test('closing a file twice leaves alone the next file with its descriptor', async () => {
  await using dir = temporaryDir()
  const first = await systemFiles.open(dir.file('a'), 'create')
  await first.close()
  await using second = await systemFiles.open(dir.file('b'), 'create')
  await first.close()
  expect(await second.size()).toBe(0)
})
