// Tests the rules of a claim. test/cli/written-files/ checks that every command follows them.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { FileClaim } from '../../../src/data/claim/file-claim.js'
import { FolderClaim } from '../../../src/data/claim/folder-claim.js'
import { resolveTarget } from '../../../src/data/claim/target.js'
import { type Files, systemFiles as files } from '../../../src/platform/files/files.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import {
  createMacOsFiles,
  createWindowsFiles,
  symlinkOrSkip,
  usePlatform,
} from '../../support/programs/other-systems.js'
import { needsLinux, needsRoot } from '../../support/runner/skipping.js'

async function replace(file: string, withFiles: Files = files): Promise<void> {
  await using claim = await FileClaim.acquire(file, { files: withFiles, createsParents: true })
  await claim.replace(Buffer.from('new'))
}

describe('a target', () => {
  const refusalOf = (name: string, sources: string[] = []): Promise<string> =>
    resolveTarget(name, 'file', { files, sources }).then(
      () => 'accepted',
      (error) => error.refusal ?? error.code,
    )

  test('is refused if it is empty, a folder, a source or the database of a member', async () => {
    await using tempDir = temporaryDir()
    const { file } = tempDir
    await fs.mkdir(file('member/snap'), { recursive: true })
    expect(await refusalOf('')).toBe('emptyName')
    expect(await refusalOf(file('member'))).toBe('isFolder')
    expect(await refusalOf(file('member/x'), [file('member')])).toBe('isProtected')
    expect(await refusalOf(file('member.db'), [file('member')])).toBe('accepted')
    expect(await refusalOf(file('member/snap/db'))).toBe('accepted')
    await fs.writeFile(file('member/snap/db'), '')
    expect(await refusalOf(file('member/snap/db'))).toBe('isProtected')
  })

  test('is refused if it is a pipe, a descriptor or a loop of links', needsLinux, async () => {
    await using tempDir = temporaryDir()
    const { file } = tempDir
    execFileSync('mkfifo', [file('pipe')])
    // This is what /dev/stdout leads to when it is redirected to a file.
    await using output = await fs.open(file('output'), 'w')
    await fs.symlink(`/proc/self/fd/${output.fd}`, file('stdout'))
    await fs.symlink('loop', file('loop'))
    expect(await refusalOf(file('pipe'))).toBe('isSpecial')
    expect(await refusalOf(file('stdout'))).toBe('isSpecial')
    expect(await refusalOf(file('loop'))).toBe('ELOOP')
  })

  test('is the end of relative links, also below a linked folder', async ({ skip }) => {
    await using tempDir = temporaryDir()
    const { file } = tempDir
    await fs.mkdir(file('a/b'), { recursive: true })
    await symlinkOrSkip(file('a/b'), file('short'), skip)
    await symlinkOrSkip('../second', file('a/b/first'), skip)
    await symlinkOrSkip('real', file('a/second'), skip)
    await replace(file('short/first'))
    expect(await fs.readFile(file('a/real'), 'utf8')).toBe('new')
    expect(await refusalOf(file('short/first'), [file('a/real')])).toBe('isProtected')
  })
})

describe('on Windows, a claim without a lock', () => {
  test('replaces a temporary file that a stalled run holds open', async () => {
    usePlatform('win32')
    await using tempDir = temporaryDir()
    // Windows defers the removal of an open file until that file is closed.
    const pendingRemovals: string[] = []
    const remove = async (file: string) => void pendingRemovals.push(file)
    const options = { files: { ...files, remove }, unlockedSuffix: '.part' }
    await using stalled = await FileClaim.acquire(tempDir.file('f'), options)
    await using later = await FileClaim.acquire(tempDir.file('f'), options)
    await expect(stalled.commit()).rejects.toMatchObject({ refusal: 'inUse' })
    await stalled.release()
    for (const file of pendingRemovals) await files.remove(file)
    await later.replace(Buffer.from('new'))
    expect(await fs.readdir(tempDir.dir)).toEqual(['f'])
  })

  test('replaces a temporary file whose name is as long as a name can be', async () => {
    usePlatform('win32')
    await using tempDir = temporaryDir()
    const name = 'f'.repeat(250)
    await fs.writeFile(tempDir.file(`${name}.part`), 'old')
    await using claim = await FileClaim.acquire(tempDir.file(name), {
      files,
      unlockedSuffix: '.part',
    })
    await claim.replace(Buffer.from('new'))
    expect(await fs.readdir(tempDir.dir)).toEqual([name])
  })

  test('succeeds if the other run commits its temporary file meanwhile', async () => {
    usePlatform('win32')
    await using tempDir = temporaryDir()
    const options = { files, unlockedSuffix: '.part' }
    await using earlier = await FileClaim.acquire(tempDir.file('f'), options)
    const rename = (from: string, to: string) => earlier.commit().then(() => files.rename(from, to))
    const racing = { ...options, files: { ...files, rename } }
    await using _later = await FileClaim.acquire(tempDir.file('f'), racing)
    expect(await files.list(tempDir.dir)).toEqual(['f', 'f.part'])
  })
})

describe.each<[string, () => Files]>([
  ['this system', () => files],
  ['macOS', createMacOsFiles],
  ['Windows', createWindowsFiles],
])('the lock on %s', (_name, createFiles) => {
  test('excludes a second claim until it is released', async () => {
    await using tempDir = temporaryDir()
    const systemFiles = createFiles()
    const first = await FileClaim.acquire(tempDir.file('f'), { files: systemFiles })
    await expect(replace(tempDir.file('f'), systemFiles)).rejects.toThrow('is writing')
    await first.release()
    await replace(tempDir.file('f'), systemFiles)
    expect(await fs.readdir(tempDir.dir)).toEqual(['f'])
  })

  test('of a dead process blocks nothing, even if its ID is in use again', async () => {
    await using tempDir = temporaryDir()
    await fs.writeFile(tempDir.file('.f.tsctl-lock'), `${process.ppid} held\n`)
    await fs.writeFile(tempDir.file('.f.tsctl-new'), 'unfinished')
    await replace(tempDir.file('f'), createFiles())
    expect(await fs.readdir(tempDir.dir)).toEqual(['f'])
  })
})

test('a run whose lock another container has taken commits and removes nothing', async () => {
  await using tempDir = temporaryDir()
  const claim = await FolderClaim.acquire(tempDir.file('d'), { files })
  await fs.writeFile(tempDir.file('.d.tsctl-lock'), '1 2 other\n')
  await expect(claim.commit()).rejects.toThrow('another process has replaced')
  await claim.release()
  expect((await fs.readdir(tempDir.dir)).sort()).toEqual(['.d.tsctl-lock', '.d.tsctl-new'])
})

test('a release removes the folders that the claim created, unless they are in use', async () => {
  await using tempDir = temporaryDir()
  const claim = await FolderClaim.acquire(tempDir.file('a/b/c'), { files })
  await claim.writeFile('x', Buffer.from('x'))
  await fs.writeFile(tempDir.file('a/other'), '')
  await claim.release()
  await expect(claim.writeFile('y', Buffer.from('y'))).rejects.toThrow('interrupted')
  expect(await fs.readdir(tempDir.file('a'))).toEqual(['other'])
})

test('the content is synced before the rename, and the folder after it', async () => {
  await using tempDir = temporaryDir()
  const calls: string[] = []
  const recording: Files = {
    ...files,
    async open(file, mode) {
      const handle = await files.open(file, mode)
      return { ...handle, sync: () => handle.sync().then(() => void calls.push('sync')) }
    },
    rename: (from, to) => files.rename(from, to).then(() => void calls.push('rename')),
    syncDir: (dir) => files.syncDir(dir).then(() => void calls.push('syncDir')),
  }
  await replace(tempDir.file('f'), recording)
  expect(calls.splice(0)).toEqual(['sync', 'rename', 'syncDir'])
  await using claim = await FolderClaim.acquire(tempDir.file('d'), { files: recording })
  await claim.writeFile('x', Buffer.from('x'))
  await claim.commit()
  expect(calls).toEqual(['syncDir', 'sync', 'rename', 'syncDir'])
})

describe('as root', needsRoot, () => {
  const userId = 65534

  test('new folders, the temporary file and the lock belong to the owner of the folder', async () => {
    await using tempDir = temporaryDir()
    await fs.chown(tempDir.dir, userId, userId)
    await using _claim = await FileClaim.acquire(tempDir.file('a/b/f'), {
      files,
      createsParents: true,
    })
    for (const name of ['a', 'a/b', 'a/b/.f.tsctl-new', 'a/b/.f.tsctl-lock'])
      expect((await fs.stat(tempDir.file(name))).uid, name).toBe(userId)
  })

  test("a file of root stays root's in the folder of a user", async () => {
    await using tempDir = temporaryDir()
    await fs.writeFile(tempDir.file('f'), 'old')
    await fs.chown(tempDir.dir, userId, userId)
    await replace(tempDir.file('f'))
    expect((await fs.stat(tempDir.file('f'))).uid).toBe(0)
  })

  test('a refused change of the owner fails nothing', async () => {
    await using tempDir = temporaryDir()
    await fs.chown(tempDir.dir, userId, userId)
    await replace(tempDir.file('f'), {
      ...files,
      setOwner: () => Promise.reject(new Error('EPERM')),
    })
    expect(await fs.readFile(tempDir.file('f'), 'utf8')).toBe('new')
  })
})
