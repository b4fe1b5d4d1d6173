// Tests a restore in place: what it keeps, what it refuses, and that it survives every crash.
import { createHash } from 'node:crypto'
import fs from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { replaceMember, setMemberAside } from '../../../../src/data/recovery/replace/replace.js'
import { snapshotStatus } from '../../../../src/data/snapshot/checks/status.js'
import {
  type RestoreOptions,
  restoreDefaults,
  restoreSnapshot,
} from '../../../../src/data/snapshot/member/restore.js'
import { openMemberRecords } from '../../../../src/data/snapshot/wal/member-records.js'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { silentLog } from '../../../../src/platform/log.js'
import { systemClock as clock } from '../../../../src/platform/time/clock.js'
import { openDataDir } from '../../../../src/storage/data-dir.js'
import { hasReplacementMarker } from '../../../../src/storage/replacement-marker.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { needsRoot } from '../../../support/runner/skipping.js'
import { createMember, type Member, put } from '../../../support/storage/member-directory.js'
import { recordedFile } from '../../../support/storage/snapshot-files.js'

const requests = [put('a', '1'), put('b', '2')]
const segmentName = '0000000000000000-0000000000000000.wal'

/** These files skip the syncs and the preallocation of the WAL, which take most of the time. */
const fastFiles: Files = {
  ...systemFiles,
  syncDir: async () => {},
  async open(file, mode) {
    const handle = await systemFiles.open(file, mode)
    const truncate = (length: number) => handle.truncate(Math.min(length, 65536))
    return { ...handle, sync: async () => {}, ...(file.includes('/wal/') && { truncate }) }
  },
}

type Options = Partial<RestoreOptions> & { source?: string; files?: Files }

function replace(
  dataDir: string,
  { source = recordedFile, files = fastFiles, ...rest }: Options = {},
) {
  const options = { ...restoreDefaults, skipHashCheck: true, startRevision: 500, ...rest, dataDir }
  const restore = (file: string, target: RestoreOptions) => restoreSnapshot(file, target, { files })
  return replaceMember(source, options, { files, clock, restore, chooseOptions: () => options })
}

const revisionIn = async (dataDir: string): Promise<number> =>
  (await snapshotStatus(`${dataDir}/member/snap/db`, { files: systemFiles })).revision

const hashOf = async (file: string): Promise<string | undefined> =>
  fs.readFile(file).then(
    (bytes) => createHash('sha1').update(bytes).digest('hex'),
    () => undefined,
  )

const listAll = async (dir: string): Promise<string[]> =>
  (await fs.readdir(dir, { recursive: true })).sort()

/** Moves the WAL of a member to another directory, and returns a link to that directory. */
async function moveWal({ dir, parent }: Member): Promise<string> {
  await fs.rename(`${dir}/member/wal`, `${parent}/disk`)
  await fs.symlink(`${parent}/disk`, `${parent}/wal`)
  return `${parent}/wal`
}

test('keeps the old files in a dated folder, beside which the member works', async () => {
  const { dir, db, wal } = await createMember(requests)
  const old = [await hashOf(db), await hashOf(wal)]
  const [kept = ''] = await replace(dir)
  expect(await fs.readdir(dir)).toEqual(['member', expect.stringMatching(/^member\.\d{8}T\d{6}Z$/)])
  expect([await hashOf(`${kept}/snap/db`), await hashOf(`${kept}/wal/${segmentName}`)]).toEqual(old)
  await using records = await openMemberRecords(dir, { files: systemFiles })
  expect(records.lastRevision).toBe(500)
  const log = { ...silentLog, warn: (text: string) => expect(text).toMatch(/mode 0700/) }
  await (await openDataDir(dir, { files: systemFiles, log })).close()
})

describe('as root, which alone can change an owner', needsRoot, () => {
  async function ownersIn(dir: string): Promise<string[]> {
    const stats = await Promise.all((await listAll(dir)).map((it) => fs.stat(`${dir}/${it}`)))
    return [...new Set(stats.map(({ uid, gid }) => `${uid}:${gid}`))]
  }

  test('the new files get the owner and the mode of the old ones', async () => {
    const { dir, db } = await createMember(requests)
    for (const name of await listAll(dir)) await fs.chown(`${dir}/${name}`, 1234, 99)
    await fs.chmod(db, 0o660)
    await fs.chmod(`${dir}/member`, 0o750)
    await replace(dir)
    expect(await ownersIn(dir)).toEqual(['1234:99'])
    expect((await fs.stat(db)).mode & 0o777).toBe(0o660)
    expect((await fs.stat(`${dir}/member`)).mode & 0o777).toBe(0o750)
  })

  test.each([true, false])('an empty directory keeps its owner (replace: %s)', async (replaces) => {
    const { dir: dataDir } = await createMember([])
    await fs.rm(`${dataDir}/member`, { recursive: true })
    await fs.chown(dataDir, 1234, 99)
    if (replaces) expect(await replace(dataDir)).toEqual([])
    else await restoreSnapshot(recordedFile, { ...restoreDefaults, dataDir }, { files: fastFiles })
    expect(await ownersIn(dataDir)).toEqual(['1234:99'])
  })
})

test.each(['member', 'member/snap', 'member/wal', 'member/snap/db'])(
  'replaces a member in which %s is a file of garbage, and keeps that file',
  async (name) => {
    const { dir } = await createMember(requests)
    await fs.rm(`${dir}/${name}`, { recursive: true })
    await fs.writeFile(`${dir}/${name}`, 'garbage')
    const [kept = ''] = await replace(dir)
    expect(await revisionIn(dir)).toBe(500)
    expect((await listAll(kept)).map((it) => path.basename(it))).toContain(path.basename(name))
  },
)

describe('refuses, and changes nothing', () => {
  async function expectRefusal(dir: string, options: Options, message: string): Promise<void> {
    const before = await listAll(dir)
    await expect(replace(dir, options)).rejects.toThrow(message)
    expect(await listAll(dir)).toEqual(before)
  }

  test('a directory that does not exist', async () => {
    const { parent } = await createMember([])
    await expect(replace(`${parent}/typo`)).rejects.toThrow('does not exist')
    expect(await fs.readdir(parent)).toEqual(['data'])
  })

  test('a directory that is in use', async () => {
    const { dir } = await createMember(requests)
    const opened = await openDataDir(dir, { files: systemFiles, log: silentLog })
    await expectRefusal(dir, {}, 'is in use')
    await expect(setMemberAside({ dataDir: dir }, { files: fastFiles, clock })).rejects.toThrow(
      'in use',
    )
    await opened.close()
  })

  test('a source that is no snapshot', async () => {
    const { dir, wal } = await createMember(requests)
    await expectRefusal(dir, { source: wal }, 'database')
  })

  test.each([2, 0])(
    'a revision that the member has passed, with %d writes stored',
    async (stored) => {
      const { dir } = await createMember(requests, { stored })
      const source = (await createMember([])).db
      await expectRefusal(dir, { source, startRevision: 3 }, 'would reuse revisions')
    },
  )

  test('the same restore after the cluster has written, with no number of its own', async () => {
    const { dir, db } = await createMember(requests)
    const source = (await createMember([])).db
    const initialCluster = 'default=http://localhost:2380,other=http://localhost:2381'
    const options = { source, initialCluster }
    await replace(dir, options)
    // The database is now ahead of the start revision, and the log is that of the first restore.
    const ahead = await createMember(requests)
    await replace(ahead.dir, { ...options, startRevision: 503 })
    await fs.copyFile(ahead.db, db)
    const { message } = await replace(dir, options).catch((error) => error)
    expect(message).toMatch(/^this restore has already been done, .* revision 503; /)
    expect(message).toMatch(/once, on one machine, .* that same number as --start-revision$/)
    await expectRefusal(dir, { ...options, initialClusterToken: 'other' }, 'would reuse revisions')
  })

  test('the same restore after only a user was added', async () => {
    const source = (await createMember([])).db
    const restored = await createMember([])
    await replace(restored.dir, { source })
    const { dir, db } = await createMember([{ auth_user_add: { name: 'app' } }])
    await fs.copyFile(restored.db, db)
    await expectRefusal(
      dir,
      { source, name: 'm1', initialCluster: 'm1=http://localhost:2380' },
      '500',
    )
  })

  test('the name of another member', async () => {
    const { dir } = await createMember(requests, { voters: 3 })
    const named = (name: string) => ({ name, initialCluster: `${name}=http://localhost:2380` })
    await expectRefusal(dir, named('m2'), 'belongs to member m1')
    await fs.rm(`${dir}/member/snap/db`)
    await expectRefusal(dir, named('m2'), 'belongs to member m1')
    await replace(dir, named('m1'))
  })

  test('a member whose WAL may be elsewhere', async () => {
    const member = await createMember(requests)
    await moveWal(member)
    await expectRefusal(member.dir, {}, `--wal-dir ${member.dir}/member/wal`)
    await replace(member.dir, { walDir: `${member.dir}/member/wal` })
  })
})

test('setMemberAside leaves a member that starts empty', async () => {
  const member = await createMember(requests)
  const dirs = { dataDir: member.dir, walDir: await moveWal(member) }
  const [kept = ''] = await setMemberAside(dirs, { files: fastFiles, clock })
  expect(await listAll(kept)).toEqual(['snap', 'snap/db', 'wal', `wal/${segmentName}`])
  expect(await setMemberAside(dirs, { files: fastFiles, clock })).toEqual([])
  const opened = await openDataDir(member.dir, { ...dirs, files: systemFiles, log: silentLog })
  expect(opened.isFresh).toBe(true)
  await opened.close()
})

/**
 * Returns files that act as if the process had died before its change number `crashAt`. With
 * `otherDisk`, no file can be renamed into or out of that directory.
 */
function crashingFiles(crashAt: number, otherDisk?: string): Files & { hasCrashed(): boolean } {
  let count = 0
  const guarded =
    <Args extends unknown[], Result>(change: (...args: Args) => Promise<Result>) =>
    async (...args: Args): Promise<Result> => {
      if (++count >= crashAt) throw new Error('crashed')
      return change(...args)
    }
  const isOnOtherDisk = (file: string): boolean => path.dirname(file) === otherDisk
  return {
    ...fastFiles,
    hasCrashed: () => count >= crashAt,
    makeDir: guarded(fastFiles.makeDir),
    remove: guarded(fastFiles.remove),
    rename: guarded(async (from: string, to: string) => {
      if (isOnOtherDisk(from) === isOnOtherDisk(to)) return fastFiles.rename(from, to)
      throw Object.assign(new Error('cross-device link'), { code: 'EXDEV' })
    }),
    async open(file, mode) {
      if (mode === 'read') return fastFiles.open(file, mode)
      const handle = await guarded(fastFiles.open)(file, mode)
      return { ...handle, write: guarded(handle.write) }
    },
  }
}

test.each([false, true])(
  'a second run completes a restore from its own database after any crash (WAL disk: %s)',
  async (hasWalDisk) => {
    const stride = repetitions({ always: 11, all: 1 })
    const blockedStates = new Set<boolean>()
    for (let crashAt = 1, hasCrashed = true; hasCrashed; crashAt += stride) {
      const member = await createMember(requests)
      const { dir, db } = member
      const walDir = hasWalDisk ? await moveWal(member) : `${dir}/member/wal`
      const otherDisk = hasWalDisk ? walDir : undefined
      const readState = async () => [await hashOf(db), await hashOf(`${walDir}/${segmentName}`)]
      const old = await readState()
      const files = crashingFiles(crashAt, otherDisk)
      await replace(dir, { source: db, walDir, files }).catch(() => {})
      hasCrashed = files.hasCrashed()
      // The lock names this process, which a real crash would have ended.
      await fs.rm(`${dir}/member/tsctl.lock`, { force: true })
      const crashed = await readState()
      const isBlocked = await hasReplacementMarker(walDir, systemFiles)
      blockedStates.add(isBlocked)
      if (isBlocked) {
        const opening = openDataDir(dir, { walDir, files: systemFiles, log: silentLog })
        await expect(opening).rejects.toThrow('partly replaced')
        // etcd creates a missing database before it fails to read the WAL.
        await fs.appendFile(db, '')
      }

      await replace(dir, { source: db, walDir, files: crashingFiles(Infinity, otherDisk) })
      const restored = await readState()
      if (!isBlocked && crashed[1] === old[1]) expect(crashed).toEqual(old)
      else if (!isBlocked) expect([crashed[0] !== old[0], crashed[1]]).toEqual([true, restored[1]])
      expect(await snapshotStatus(db, { files })).toMatchObject({ revision: 500, totalKey: 3 })
      expect((await fs.readdir(walDir)).filter((it) => it.endsWith('.wal'))).toEqual([segmentName])
      expect(restored[1]).not.toBe(old[1])
      const [, kept, ...later] = (await fs.readdir(dir)).sort()
      expect(later).not.toContain('replace.tmp')
      const keptFiles = ['snap/db', `wal/${segmentName}`].map((it) =>
        hashOf(`${dir}/${kept}/${it}`),
      )
      expect(await Promise.all(keptFiles), `crash at change ${crashAt}`).toEqual(old)
    }
    expect(blockedStates).toEqual(new Set([false, true]))
  },
)
