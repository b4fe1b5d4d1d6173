// Tests the kernel's locks between owners that cannot see each other, as in two containers.
import { spawn } from 'node:child_process'
import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { lockFolder } from '../../src/data/backup/store/lock.js'
import { lockTarget } from '../../src/data/claim/lock.js'
import {
  defragmentMember,
  rewriteDatabase,
  withLockedDatabase,
} from '../../src/data/snapshot/member/stopped-member.js'
import { systemFiles as files } from '../../src/platform/files/files.js'
import { silentLog } from '../../src/platform/log.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { saveDatabase } from '../../src/storage/bbolt/writer.js'
import { lockMember, memberLockFile } from '../../src/storage/member-lock.js'
import { holdLock, needsFlock } from '../support/disks/kernel-locks.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import { filesWithoutProc } from '../support/programs/other-systems.js'
import { needsLinux } from '../support/runner/skipping.js'

async function setUp() {
  const { dir } = temporaryDir()
  onTestFinished(() => rm(dir, { recursive: true }))
  await mkdir(`${dir}/member/snap`, { recursive: true })
  async function lock(identity: string, { seesHolder = false } = {}) {
    const held = await lockMember(dir, {
      files,
      owner: { identity, isAlive: async () => seesHolder },
    })
    onTestFinished(() => held.release())
    return held
  }
  return { dir, dbFile: `${dir}/member/snap/db`, lock }
}

describe('with flock(1)', needsFlock, () => {
  test('the lock excludes another container, and no child process keeps it', async () => {
    const { dir, lock } = await setUp()
    const first = await lock('1 a')
    const child = spawn('cat')
    onTestFinished(() => void child.kill())
    await expect(lock('1 b')).rejects.toThrow('in use by another process')
    expect(await readFile(memberLockFile(dir), 'utf8')).toBe('1 a\n')
    await first.release()
    await lock('1 b')
  })

  test('the lock file of an earlier release counts, unless it names this process', async () => {
    const { dir, lock } = await setUp()
    await writeFile(memberLockFile(dir), '1 a\n')
    await expect(lock('2 a', { seesHolder: true })).rejects.toThrow('in use by process 1')
    await lock('1 a', { seesHolder: true })
  })

  test('neither `flock DIR` nor a reader of the database keeps a command out', async () => {
    const { dir, dbFile } = await setUp()
    await saveDatabase(dbFile, [], { files })
    await holdLock(dir, 'exclusive')
    await holdLock(dbFile, 'shared')
    await defragmentMember(dir, { files, clock: systemClock })
  })

  test('a database is not replaced once etcd has locked it', async () => {
    const { dir, dbFile } = await setUp()
    await saveDatabase(dbFile, [], { files })
    const { ino } = await stat(dbFile)
    const deps = { files: filesWithoutProc, clock: systemClock, assumesStopped: true }
    const rewriting = withLockedDatabase(dir, deps, async (database) => {
      await holdLock(dbFile, 'exclusive')
      await rewriteDatabase(database, deps)
    })
    await expect(rewriting).rejects.toThrow('is now in use')
    await expect(defragmentMember(dir, deps)).rejects.toThrow('is in use by another process')
    expect((await stat(dbFile)).ino).toBe(ino)
  })

  test('a backup agent and a claim respect a holder in another container', async () => {
    const folder = `${(await setUp()).dir}/backup`
    const lockFile = `${folder}/follow.lock`
    const deps = { clock: systemClock, log: silentLog, signal: new AbortController().signal }
    onTestFinished((await lockFolder(folder, files, deps)).unlock)
    await writeFile(lockFile, '1 another container\n')
    await expect(lockTarget(folder, { lockFile, files })).rejects.toThrow('another command')
  })
})

test.for([
  ['is missing', undefined],
  ['fails as that of BusyBox does', 'echo "flock: No locks available" >&2; exit 1'],
  ['fails as that of util-linux does', 'exit 71'],
])('if flock(1) %s, the lock file decides', needsLinux, async ([, script]) => {
  const { dir, lock } = await setUp()
  if (script) await writeFile(`${dir}/flock`, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  vi.stubEnv('PATH', dir)
  onTestFinished(() => void vi.unstubAllEnvs())
  await lock('1 a')
  await expect(lock('2 a', { seesHolder: true })).rejects.toThrow('in use by process 1')
  await lock('1 b')
})
