// Tests the server and the commands for its files under the rules of macOS and Windows, on injected
// files. `npm run check:wine` runs the same steps with Windows' Node.
import { chmod, readdir, stat, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import type { Files } from '../../src/platform/files/files.js'
import { acquireLock, currentProcessOwner } from '../../src/storage/dir-lock.js'
import { lastLine, type RunOptions } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import {
  createMacOsFiles,
  createWindowsFiles,
  filesWithoutProc,
  usePlatform,
} from '../support/programs/other-systems.js'
import { startEmbedded } from '../support/servers/embedded.js'

async function startWithKey(files: Files) {
  const server = await startEmbedded({ files })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const tsctl = createTsctl({ env, files })
  await tsctl('put k v')
  return { server, tsctl, defragArgs: ['defrag', '--data-dir', server.dataDir] }
}

test('on Windows, no command replaces an open file or warns about directory modes', async () => {
  usePlatform('win32')
  await using dir = temporaryDir()
  const started = await startWithKey(createWindowsFiles())
  await using server = started.server
  const expectSuccess = async (...args: string[]) =>
    expect(await started.tsctl(args)).toMatchObject({ code: 0 })
  await expectSuccess('defrag')
  await expectSuccess('snapshot', 'save', dir.file('db'))
  await expectSuccess('snapshot', 'restore', dir.file('db'), '--data-dir', dir.file('restored'))
  await server.stop()
  await expectSuccess(...started.defragArgs)
  await chmod(server.dataDir, 0o777)
  await server.restart()
  expect((await started.tsctl(['get', 'k'])).stdout).toBe('k\nv\n')
  expect(server.log.join('')).not.toContain('accessible to other users')
})

describe.each([
  ['macOS', createMacOsFiles],
  ['Windows', createWindowsFiles],
])('on %s', (_, createFiles) => {
  test('a lock counts while it is held, not while its process ID exists', async () => {
    await using dir = temporaryDir()
    const [files, file] = [createFiles(), dir.file('lock')]
    const owner = await currentProcessOwner(files)
    await writeFile(file, `${process.ppid} held\n`)
    const unlock = await acquireLock(file, owner, files)
    await expect(acquireLock(file, owner, files)).rejects.toThrow(`by process ${process.pid} (`)
    await unlock()
    expect(await files.locks.isHeld(file)).toBe(false)
  })

  test('the lock of an older version counts while its process ID exists', async () => {
    await using dir = temporaryDir()
    const [files, file] = [createFiles(), dir.file('lock')]
    await writeFile(file, `${process.ppid}\n`)
    await expect(acquireLock(file, await currentProcessOwner(files), files)).rejects.toThrow(
      'if that process is not tsctl, remove the file',
    )
  })

  test('a directory whose WAL etcd has locked is neither changed, read nor served', async () => {
    const files = createFiles()
    const started = await startWithKey(files)
    await using server = started.server
    await server.stop()
    const walDir = `${server.dataDir}/member/wal`
    const segment = (await readdir(walDir)).find((name) => name.endsWith('.wal'))
    const release = await files.locks.hold(`${walDir}/${segment}`)
    for (const args of [started.defragArgs, ['ls', '--from', server.dataDir]]) {
      expect(lastLine(await started.tsctl(args))).toContain('is in use by another process')
    }
    await expect(startEmbedded({ files, dataDir: server.dataDir })).rejects.toThrow('is in use')
    await release()
    expect(await started.tsctl(started.defragArgs)).toMatchObject({ code: 0 })
  })
})

test('where locks cannot be tested, defrag --data-dir refuses or asks', async () => {
  const started = await startWithKey(filesWithoutProc)
  await using server = started.server
  await server.stop()
  async function defrag(options: RunOptions) {
    const before = await stat(server.dbFile)
    const { code } = await started.tsctl(started.defragArgs, options)
    return { code, isReplaced: (await stat(server.dbFile)).ino !== before.ino }
  }
  const terminal = { columns: 80 }
  expect(await defrag({})).toEqual({ code: 1, isReplaced: false })
  expect(await defrag({ terminal, stdin: 'n\n' })).toEqual({ code: 7, isReplaced: false })
  expect(await defrag({ terminal, stdin: 'y\n' })).toEqual({ code: 0, isReplaced: true })
  expect(await defrag({ env: { TSCTL_ASSUME_STOPPED: '1' } })).toEqual({
    code: 0,
    isReplaced: true,
  })
})
