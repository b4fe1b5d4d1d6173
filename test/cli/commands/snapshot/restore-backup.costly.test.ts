// Tests that a restore from a continuous backup gives the cluster that was asked for: the same
// state on every member, the users of the moment, and the keys of one backup.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import type { AuthState } from '../../../../src/data/backup/format/segment-header.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { addSnapshot, changesFrom } from '../../../support/backups/changes.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { recordedFile } from '../../../support/storage/snapshot-files.js'

const start = Date.parse('2026-12-23T14:00:00Z')
const minuteMs = 60_000
let dir: string

beforeEach(() => {
  vi.stubEnv('TZ', 'UTC')
  dir = testDir()
})

afterEach(() => {
  vi.unstubAllEnvs()
})

const noUsers = { isEnabled: false, revision: 0 }
const withUsers = { isEnabled: true, revision: 4 }

interface BackupOptions {
  /** The ID of the cluster and of the history, and the value of the keys. */
  cluster?: string
  historyNumber?: number
  startTime?: number
  /** The default is that of a restored cluster, whose log is shorter than its history. */
  appliedIndexOffset?: number
  /** The state of authentication in each snapshot. */
  auths?: readonly AuthState[]
}

/**
 * Adds a history to the backup `name`, and returns the paths of its files. Snapshots and puts
 * alternate, one each minute: revision 2 is in the snapshot of 14:00, revision 3 is written at
 * 14:01, and the second snapshot is taken at 14:02.
 */
async function appendHistory(name: string, options: BackupOptions): Promise<string[]> {
  const {
    cluster = 'a',
    historyNumber = 1,
    startTime = start,
    appliedIndexOffset = -1,
    auths = [noUsers, noUsers],
  } = options
  const folder = path.join(dir, name)
  await mkdir(folder, { recursive: true })
  const store = createFolderStore(folder, systemFiles)
  let time = startTime
  const writer = new ChainWriter(store, await readChain(store), () => time)
  const texts: Record<number, string> = { 2: `key=${cluster}2` }
  for (const [index, auth] of auths.entries()) {
    const after = 2 + index
    const snapshot = { ...(await addSnapshot(writer, texts, { auth })), time, auth }
    const sample = { time, revision: after, compactRevision: -1 }
    const header = { history: cluster, historyNumber, clusterId: cluster, appliedIndexOffset }
    await writer.startSegment({ ...header, after, snapshot, sample })
    time += minuteMs
    const text = `key=${cluster}${after + 1}`
    texts[after + 1] = text
    await writer.append(changesFrom(after + 1, text), { isComplete: true })
    await writer.appendSample({ ...sample, time, revision: after + 1 })
    time += minuteMs
  }
  await writer.close()
  return (await readdir(folder)).map((file) => path.join(folder, file))
}

/** The files of each backup with a single history, by its options. */
const recordedBackups = new Map<string, [file: string, content: Buffer][]>()

/** Acts as `appendHistory()`, but copies a new backup from an earlier one with the same options. */
async function writeBackup(name: string, options: BackupOptions = {}): Promise<string[]> {
  const folder = path.join(dir, name)
  if (existsSync(folder)) return appendHistory(name, options)
  const recorded = recordedBackups.get(JSON.stringify(options))
  if (recorded === undefined) {
    const files = await appendHistory(name, options)
    recordedBackups.set(
      JSON.stringify(options),
      files.map((file) => [path.basename(file), readFileSync(file)]),
    )
    return files
  }
  mkdirSync(folder, { recursive: true })
  for (const [file, content] of recorded) writeFileSync(path.join(folder, file), content)
  return recorded.map(([file]) => path.join(folder, file))
}

/** Runs a command line at 14:10. `D` stands for the temporary directory. */
async function offline(line: string, options: RunOptions = {}) {
  const args = line.split(' ').map((arg) => arg.replace(/^D\b/, dir))
  const clock = { ...systemClock, now: () => 0, wall: () => start + 10 * minuteMs }
  const { code, stdout, stderr } = await run(args, { clock, ...options })
  return { code, stdout: String(stdout), stderr: stderr.replaceAll(dir, 'D') }
}

const restore = (args: string, options?: RunOptions) =>
  offline(`snapshot restore ${args} --data-dir D/new`, options)
const valueIn = async (source: string) =>
  (await offline(`get key --print-value-only --from ${source}`)).stdout.trim()

describe('several members', () => {
  const members = '--initial-cluster default=http://localhost:2380,m2=http://10.0.0.2:2380'

  test.each(['9m', '540s'])('the relative time %s is refused', async (time) => {
    await writeBackup('b')
    const { code, stderr } = await restore(`D/b@${time} ${members}`)
    expect([code, stderr]).toEqual([1, expect.stringContaining('all members from D/b@h1:3\n')])
    expect(await readdir(dir)).toEqual(['b'])
    expect((await restore(`D/b@${time}`)).code).toBe(0)
  })

  test.each([
    ['D/b', 'D/b@2026-12-23T14:03:00.000Z'],
    ['D/b@h1:4', 'D/b@2026-12-23T14:03:00.000Z'],
    ['D/b@2026-12-23T14:03:00.000Z', undefined],
    ['D/b@2026-12-23T14:01:00.000Z', undefined],
    ['D/b@2026-12-23T14:01', 'D/b@h1:3'],
    ['D/b@14:01', 'D/b@h1:3'],
    ['D/b@h1:3', undefined],
  ])('%s is restored, and the exact moment to use is %s', async (source, exact) => {
    await writeBackup('b')
    const { code, stderr } = await restore(`${source} ${members}`)
    expect([code, /members from (\S+)/.exec(stderr)?.[1]]).toEqual([0, exact])
  })

  test('the exact moment is a time if the revision alone would select other users', async () => {
    await writeBackup('b', { auths: [withUsers, noUsers] })
    const exact = 'D/b@2026-12-23T14:01:00.000Z'
    expect((await restore(`D/b@9m ${members}`)).stderr).toContain(`members from ${exact}\n`)
    expect((await restore(`${exact} ${members}`)).stderr).toMatch(
      /authentication enabled\nusers or roles changed between then and .* 14:02:00, so the restored ones may be out of date\n$/,
    )
  })

  test('a revision is not exact while a snapshot is being written', async () => {
    await writeBackup('b')
    await writeFile(path.join(dir, 'b', '00000005-20261223T140230Z.db'), '')
    expect((await restore(`D/b@h1:3 ${members} --yes`)).stderr).toContain('members from D/b@2026')
  })

  test('a bump is refused while the backup is being written', async () => {
    await writeBackup('b')
    const wall = () => start + 3 * minuteMs + 1000
    const store = createFolderStore(path.join(dir, 'b'), systemFiles)
    const writer = new ChainWriter(store, await readChain(store), wall)
    await writer.startSegment({ history: 'a', historyNumber: 1, clusterId: 'a', after: 4 })
    const after: typeof systemClock.after = (ms, callback) =>
      systemClock.after(ms === 500 ? 0 : ms, async () => {
        await writer.appendSample({ time: wall(), revision: 4, compactRevision: -1 })
        callback()
      })
    const line = `D/b@h1:3 ${members} --bump-revision 100 --mark-compacted`
    const result = await restore(line, { clock: { ...systemClock, wall, after } })
    await writer.close()
    expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('being written') })
  })

  test('a bump names the revision that all members must have', async () => {
    await writeBackup('b')
    const { stderr } = await restore(`D/b@h1:3 ${members} --bump-revision 100 --mark-compacted`)
    expect(stderr).toContain('other members would not start at revision 104')
    expect(stderr).toContain('newest revision (4)')
  })
})

describe('users and roles', () => {
  const older = 'users and roles are as of 2026-12-23 14:00:00'

  async function damage(file: string): Promise<void> {
    const bytes = await readFile(file)
    await writeFile(file, bytes.toString('latin1').replace('a3', 'X3'), 'latin1')
  }

  test('a restore says how old they are', async () => {
    await writeBackup('b', { auths: [noUsers, withUsers] })
    expect((await restore('D/b')).stderr).toContain(
      'as of 2026-12-23 14:02:00, with authentication enabled\n',
    )
  })

  test.each([
    { lose: rm, auths: [noUsers, withUsers] },
    { lose: rm, auths: ['one', 'other'].map((digest) => ({ ...withUsers, digest })) },
    { lose: damage, auths: [withUsers, { ...withUsers, revision: 5 }] },
    { lose: rm, auths: [{ ...withUsers, isEnabled: false }, withUsers] },
  ])('a fallback past a snapshot with other users needs --yes: %#', async ({ lose, auths }) => {
    const [, , newer = ''] = await writeBackup('b', { auths })
    await lose(newer)
    const loss = auths[0]?.isEnabled
      ? 'they were changed between the two snapshots, so check them'
      : 'authentication is disabled in that one, but was enabled'
    const all = ['restore D/b --data-dir D/new', 'save D/new.db --from D/b']
    for (const line of repetitions({ always: lose === damage ? all : all.slice(0, 1), all })) {
      const refusal = {
        code: 7,
        stderr: expect.stringMatching(
          `^the snapshot of .* cannot be used .* another snapshot; ${loss}`,
        ),
      }
      expect(await offline(`snapshot ${line}`)).toMatchObject(refusal)
      expect((await readdir(dir)).filter((name) => name !== 'new')).toEqual(['b'])
      const accepted = { code: 0, stderr: expect.stringContaining(older) }
      expect(await offline(`snapshot ${line} --yes`)).toMatchObject(accepted)
    }
    expect(await valueIn('D/new')).toBe('a4')
  })

  describe('after the loss of the header that names a snapshot', () => {
    const damageHeader = async (file: string) =>
      writeFile(file, (await readFile(file)).fill('X', 60, 64))
    const asks = (text: string) => ({ code: 7, stderr: expect.stringContaining(text) })

    test.each([rm, damageHeader])('its other users need --yes: %#', async (lose) => {
      const [, , , header = ''] = await writeBackup('b', { auths: [noUsers, withUsers] })
      await lose(header)
      expect(await restore('D/b@h1:3')).toMatchObject(asks('disabled in that one, but was enabled'))
      expect((await offline('auth export --from D/b@h1:3')).stderr).toContain(
        'another snapshot; authentication is disabled',
      )
      expect((await restore('D/b@h1:2')).code).toBe(0)
    })

    test('its equal users need no confirmation', async () => {
      const [, , , header = ''] = await writeBackup('b')
      await rm(header)
      // A backup with one history needs no history number.
      const stderr = expect.stringMatching(/^restored revision \d+[,:] /m)
      expect(await restore('D/b')).toMatchObject({ code: 0, stderr })
    })

    test.each([
      [withUsers, 7],
      [noUsers, 0],
    ])('and of that snapshot, the next snapshot decides: %#', async (auth, code) => {
      const files = await writeBackup('b', { auths: [noUsers, auth, auth] })
      for (const file of files.slice(2, 4)) await rm(file)
      expect((await restore('D/b@h1:3')).code).toBe(code)
    })

    test('verify names the snapshot, and fails if its index shows the loss', async () => {
      const [, , snapshot = '', header = ''] = await writeBackup('b')
      await rm(header)
      const stderr = expect.stringContaining(`ignore the snapshot ${path.basename(snapshot)}`)
      expect(await offline('backup verify D/b')).toMatchObject({ code: 0, stderr })
      await writeFile(`${snapshot}.keys`, '')
      const stdout = expect.stringContaining(`follows ${path.basename(snapshot)} is missing`)
      expect(await offline('backup verify D/b')).toMatchObject({ code: 1, stdout })
      await rm(snapshot)
      expect(await restore('D/b')).toMatchObject(
        asks(`users and roles may be out of date: the snapshot ${path.basename(snapshot)} is lost`),
      )
    })

    test('the newest state is refused with the damage as its cause', async () => {
      const [, , , header = ''] = await writeBackup('b', { auths: [noUsers, noUsers] })
      const store = createFolderStore(path.join(dir, 'b'), systemFiles)
      const writer = new ChainWriter(store, await readChain(store), () => start + 5 * minuteMs)
      await writer.startSegment({ history: 'a', historyNumber: 1, clusterId: 'a', after: 4 })
      await writer.append(changesFrom(5, 'key=a5'), { isComplete: true })
      await writer.close()
      await damageHeader(header)
      expect((await restore('D/b')).stderr).toContain(
        `restored: ${path.basename(header)} is damaged`,
      )
    })
  })

  test('a moment that may follow the enabling of authentication needs --yes', async () => {
    await writeBackup('b', { auths: [noUsers, withUsers] })
    const stderr = expect.stringContaining('authentication was turned on at some point between')
    expect(await restore('D/b@14:01')).toMatchObject({ code: 7, stderr })
    expect(await restore('D/b@14:01 --yes')).toMatchObject({ code: 0, stderr })
  })

  test('a terminal is asked', async () => {
    const [, , newer = ''] = await writeBackup('b', { auths: [noUsers, withUsers] })
    await rm(newer)
    const reply = (stdin: string) => restore('D/b', { terminal: { columns: 120 }, stdin })
    expect([(await reply('n\n')).code, (await reply('y\n')).code]).toEqual([7, 0])
  })

  test.each([
    ['it had the same users', 'D/b', noUsers],
    ['it is later than the moment', 'D/b@14:01', { ...noUsers, revision: 1 }],
  ])('a lost snapshot needs no confirmation if %s', async (_, source, auth) => {
    const [, , newer = ''] = await writeBackup('b', { auths: [noUsers, auth] })
    await rm(newer)
    expect(await restore(source)).toMatchObject({ code: 0, stderr: expect.stringContaining(older) })
  })
})

describe('two backups in one folder', () => {
  async function copyInto(name: string, files: readonly string[]): Promise<void> {
    for (const file of files) {
      await writeFile(path.join(dir, name, path.basename(file)), await readFile(file))
    }
  }
  const other = { cluster: 'b', startTime: start + 1000 }
  const longer = { ...other, auths: [noUsers, noUsers, noUsers] }

  test.each([
    ['whose names interleave', other, 0],
    ['of which one was pruned', longer, 4],
  ])('%s are refused by every reader, unless a history is named', async (_, options, pruned) => {
    await writeBackup('b')
    await copyInto('b', (await writeBackup('other', options)).slice(pruned))
    const readers = [
      'snapshot restore D/b --data-dir D/new',
      'snapshot save D/new.db --from D/b@3',
      'export --from D/b@14:01',
      'get key --snapshot D/b',
      'find --deleted --from D/b',
      'auth export --from D/b',
      'top --from D/b',
      'backup status D/b --max-lag 1h',
    ]
    const always = pruned === 0 ? readers : readers.slice(0, 1)
    for (const line of repetitions({ always, all: readers })) {
      const refusal = { code: 1, stderr: expect.stringContaining('the files of different backups') }
      expect(await offline(line), line).toMatchObject(refusal)
    }
    expect((await restore('D/b')).stderr).toMatch(
      /D\/b@h1 \(cluster ID a, .* D\/b@h2 \(cluster ID b, /s,
    )
    expect((await restore('D/b@h1')).stderr).toContain('selects the backup of cluster ID a')
    expect(await valueIn('D/new')).toBe('a4')
    expect(await valueIn('D/b@h2:4')).toBe('b4')
  })

  test('are refused if one of them has no snapshot yet', async () => {
    await writeBackup('b')
    const store = createFolderStore(path.join(dir, 'other'), systemFiles)
    await mkdir(store.name)
    const writer = new ChainWriter(store, await readChain(store), () => other.startTime)
    await writer.startSegment({ history: 'b', historyNumber: 1, clusterId: 'b', after: 1 })
    await writer.close()
    await copyInto(
      'b',
      (await readdir(store.name)).map((name) => path.join(store.name, name)),
    )
    expect((await restore('D/b')).stderr).toContain('the files of different backups')
  })

  test('that could also be one backup with a lost file get a warning', async () => {
    await writeBackup('b')
    await copyInto('b', (await writeBackup('other', { ...longer, historyNumber: 2 })).slice(4))
    const stderr = expect.stringContaining('may be from another backup')
    expect(await restore('D/b')).toMatchObject({ code: 0, stderr })
  })

  test('are not suspected after a restore that changed the cluster ID', async () => {
    await writeBackup('b')
    await writeBackup('b', { cluster: 'b', historyNumber: 2, startTime: start + 5 * minuteMs })
    expect((await offline('export --from D/b@h2:4')).stderr).toBe('')
    expect(await offline('get key --print-value-only --from D/b@14:01')).toMatchObject({
      stdout: 'a3\n',
      stderr: expect.stringContaining('reading the data of cluster a'),
    })
  })
})

test('a file that is named like an archive is saved with a warning', async () => {
  await writeBackup('b')
  const stderr = expect.stringContaining('D/new.db.gz is not compressed')
  expect(await offline('snapshot save D/new.db.gz --from D/b')).toMatchObject({ code: 0, stderr })
})

describe('a cluster that has started empty', () => {
  async function writeHistories(appliedIndexOffset = 7): Promise<void> {
    await writeBackup('b')
    const startTime = start + 5 * minuteMs
    await writeBackup('b', { cluster: 'e', historyNumber: 2, startTime, appliedIndexOffset })
  }
  const commandsIn = (stderr: string): string[] => stderr.match(/(?<=^ {2}tsctl ).*/gm) ?? []

  test.each([
    ['snapshot save D/new --from D/b', 'D/new'],
    ['snapshot save D/new --yes --from=D/b', 'D/new'],
    ['snapshot restore D/b --data-dir D/new', 'D/new/member/snap/db'],
  ])('%s is refused, and prints a working command for each history', async (line, result) => {
    await writeHistories()
    const { code, stderr } = await offline(line.replace('=D', `=${dir}`))
    expect([code, await readdir(dir)]).toEqual([7, ['b']])
    expect(stderr).toContain('started empty (revision 4, 2026-12-23 14:03:00):\n')
    const values: string[] = []
    for (const command of commandsIn(stderr)) {
      expect((await offline(command.replace(/["']/g, ''))).code).toBe(0)
      values.push(await valueIn(result))
      await rm(path.join(dir, 'new'), { recursive: true })
    }
    expect(values).toEqual(['a4', 'e4'])
  })

  test.each(['get key', 'history key', 'find --deleted'])('%s has one notice', async (command) => {
    await writeHistories()
    expect(await offline(`${command} --from D/b`)).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^reading .*the data from before that, use D.b@h1\n$/),
    })
  })

  test.each(['@4', '@14:06'])('the moment %s is accepted', async (moment) => {
    await writeHistories()
    expect((await offline(`snapshot save D/new --from D/b${moment}`)).code).toBe(0)
  })

  test('a restored cluster needs no moment', async () => {
    await writeHistories(-1)
    expect((await offline('snapshot save D/new --from D/b')).code).toBe(0)
    expect(await valueIn('D/new')).toBe('e4')
  })

  test('a printed command has no password', async () => {
    await writeHistories()
    const { stderr } = await offline(
      '--user root:secret snapshot save D/new --password=secret --from D/b',
    )
    expect([commandsIn(stderr).length, stderr.includes('secret')]).toEqual([2, false])
  })
})

describe('--start-revision', () => {
  const clockRevision = (start + 10 * minuteMs) * 10
  const advice = `use --start-revision ${clockRevision}\n`
  const sharedAdvice =
    'run `date +%s0000` once, on one machine, ' +
    'and restore every member with that same number as --start-revision\n'
  const members =
    '--name a --initial-cluster a=http://localhost:2380,b=http://localhost:2381 ' +
    '--initial-advertise-peer-urls http://localhost:2380'
  const restoredRevision = async (): Promise<unknown> =>
    JSON.parse((await offline('snapshot status D/new/member/snap/db -w json')).stdout).revision

  test.each([
    ['D/b@3 --start-revision 5', 5],
    ['D/b@3 --start-revision clock --mark-compacted', clockRevision],
    [`D/b@h1:3 --start-revision 900 ${members}`, 900],
    [`${recordedFile} --start-revision 118`, 118],
  ])('%s starts at %d', async (args, revision) => {
    await writeBackup('b')
    expect((await restore(args)).code).toBe(0)
    expect(await restoredRevision()).toBe(revision)
  })

  test('a wrong clock gives a billion above the end of the backup', async () => {
    await writeBackup('b')
    const clock = { ...systemClock, wall: () => Date.UTC(2300, 0) }
    await restore('D/b@3 --start-revision clock', { clock })
    expect(await restoredRevision()).toBe(1e9 + 4)
  })

  test.each([
    ['D/b@3 --start-revision 4', `the backup has reached revision 4; ${advice}`],
    [`${recordedFile} --start-revision 117`, `the snapshot has reached revision 117; ${advice}`],
    [`${recordedFile} --start-revision ${2 ** 53 - 1}`, `well below 2^53; ${advice}`],
    [`${recordedFile} --start-revision clock ${members}`, `a different revision; ${sharedAdvice}`],
    [`D/b@3 --start-revision 4 ${members}`, `revision 4; ${sharedAdvice}`],
    [`${recordedFile} --start-revision 117 ${members}`, `revision 117; ${sharedAdvice}`],
    ['D/b --start-revision 9 --bump-revision 1 --mark-compacted', 'exclude each other'],
    ['D/b --start-revision now', 'must be a revision or `clock`'],
  ])('%s is refused', async (args, message) => {
    await writeBackup('b')
    const { code, stderr } = await restore(args)
    expect(stderr).toContain(message)
    expect(code).not.toBe(0)
    expect(await readdir(dir)).toEqual(['b'])
  })
})
