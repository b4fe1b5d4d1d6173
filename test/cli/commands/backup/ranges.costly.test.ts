// Tests what the commands say about a backup with a gap, two histories and damaged files.
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { addSnapshot, changesFrom } from '../../../support/backups/changes.js'
import { run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'

const start = Date.parse('2026-12-23T14:00:00Z')
let dir: string
let folder: string
let now: number

/**
 * Writes these files, with a step of one minute for each change:
 *
 *     history 1   snapshot 1 (revision 2), segment 2 (3), snapshot 3, segment 4 (4), gap,
 *                 snapshot 5 (revision 7), segment 6 (8)
 *     history 2   snapshot 7 (revision 1), segment 8 (2 and 3)
 */
async function writeBackup(): Promise<void> {
  const store = createFolderStore(folder, systemFiles)
  const writer = new ChainWriter(store, await readChain(store), () => now)
  let sample = { time: now, revision: 2, compactRevision: -1 }
  const record = async (
    historyNumber: number,
    texts: Record<number, string>,
    compacted: number,
    changes: string[],
  ) => {
    const snapshot = { ...(await addSnapshot(writer, texts, { compacted })), time: now }
    const { revision: after } = snapshot
    if (historyNumber > 1) sample = { ...sample, time: now, revision: after }
    await writer.startSegment({
      history: `id${historyNumber}`,
      historyNumber,
      clusterId: '1',
      after,
      snapshot,
      sample,
    })
    for (const change of changesFrom(after + 1, ...changes)) {
      now += 60_000
      await writer.append([change], { isComplete: true })
      sample = { ...sample, time: now, revision: change.revision }
      await writer.appendSample(sample)
    }
  }
  await record(1, { 2: 'a=2' }, -1, ['b=3'])
  await record(1, { 2: 'a=2', 3: 'b=3' }, -1, ['a=4'])
  now += 60_000
  await record(1, { 3: 'b=3', 7: 'c=7' }, 7, ['c=8'])
  now += 60_000
  await record(2, {}, -1, ['x=2', 'x=3'])
  await writer.close()
}

beforeEach(async () => {
  vi.stubEnv('TZ', 'UTC')
  dir = testDir()
  folder = path.join(dir, 'b')
  now = start
  await mkdir(folder)
  await writeBackup()
})

afterEach(() => {
  vi.unstubAllEnvs()
})

/** Runs a command line in which `B` stands for the backup and `D` for a temporary directory. */
async function offline(line: string) {
  const args = line.split(' ').map((arg) => arg.replace(/^B\b/, folder).replace(/^D\b/, dir))
  const { code, stdout, stderr } = await run(args, { clock: { ...systemClock, wall: () => now } })
  const shorten = (text: unknown) =>
    String(text)
      .replaceAll(folder, 'B')
      .replace(/-2026\d{4}T\d{6}Z/g, '')
  return { code, stdout: shorten(stdout), stderr: shorten(stderr) }
}

async function fileNumber(number: number): Promise<string> {
  return path.join(folder, (await readdir(folder))[number - 1] ?? '')
}

/** Flips a bit in the byte that follows `text`. */
async function flipAfter(file: string, text: string): Promise<void> {
  const content = await readFile(file)
  const offset = content.indexOf(text, 0, 'latin1') + text.length
  content.writeUInt8(content.readUInt8(offset) ^ 1, offset)
  await writeFile(file, content)
}

/** The bytes before a value of one character in an encoded KeyValue. */
const valueTag = '\x20\x01\x2a\x01'

test('status --ranges lists every range with its state', async () => {
  expect((await offline('backup status B --ranges')).stdout.split('\n')).toEqual([
    'HISTORY  FROM                 TO                   REVISIONS  STATE',
    '1        2026-12-23 14:00:00  2026-12-23 14:02:00  1-4        restorable',
    '1        2026-12-23 14:02:00  2026-12-23 14:03:00  5-6        ' +
      'gap: compacted before being backed up',
    '1        2026-12-23 14:03:00  2026-12-23 14:04:00  7-8        restorable',
    expect.stringMatching(/^2 .* now \(0 s ago\) +1-3 +restorable; the cluster was restored or/),
    '',
  ])
  expect(JSON.parse((await offline('backup status B --ranges -w json')).stdout)[1]).toEqual({
    history: 1,
    from: '2026-12-23T14:02:00.000Z',
    to: '2026-12-23T14:03:00.000Z',
    fromRevision: 5,
    toRevision: 6,
    state: 'gap',
    cause: 'compacted before being backed up',
  })
})

test('status shows the ranges below its summary only on a terminal', async () => {
  const { stdout } = await run(['backup', 'status', folder], { terminal: { columns: 120 } })
  expect(String(stdout)).toMatch(/^cluster [\s\S]*\n\nHISTORY +FROM/)
  expect((await offline('backup status B')).stdout).not.toContain('HISTORY')
})

test.each([
  ['B', 'x\n', 'started empty; to read the data from before that, use B@h1\n'],
  ['B@h2', 'x\n', 'reading the backup B@h2 up to its end: revision 3, 2026-12-23 14:07:00\n'],
  ['B@h1', 'b\nc\n', 'reading the backup B@h1 up to its end: revision 8, 2026-12-23 14:04:00\n'],
  ['B@h1:3', 'a\nb\n', ''],
  [
    'B@3',
    'x\n',
    'reading revision 3 from after the cluster was restored or replaced; to read revision 3 from before that, use B@h1:3\n',
  ],
  ['B@8', '', 'only from before the cluster was restored or replaced; to read it, use B@h1:8\n'],
  ['B@h1:5', '', 'being backed up; the nearest restorable states are B@h1:4 and B@h1:7\n'],
  [
    'B@h3',
    '',
    'B has no history @h3, only @h1, @h2 (a backup begins a new history when its cluster is restored)\n',
  ],
  ['B@14:01', 'a\nb\n', ''],
])('ls --from %s', async (source, keys, message) => {
  const { stdout, stderr } = await offline(`ls --from ${source}`)
  expect([stdout, message === '' ? stderr : stderr.slice(-message.length)]).toEqual([keys, message])
})

test('a file whose name ends with @h1 takes precedence', async () => {
  await cp(await fileNumber(1), `${folder}@h1`)
  expect((await offline('ls --from B@h1')).stdout).toBe('a\n')
})

test('history names the gaps and the earlier history', async () => {
  expect((await offline('history a --from B@h1')).stderr).toContain(
    'B has a gap: the changes of revisions 5 to 7 are missing (compacted before being backed up)',
  )
  expect((await offline('history a --from B@h2')).stderr).toMatch(
    /after the cluster was restored .* from before that .*, use B@h1\n/,
  )
})

test('a restore says what it restored, and bumps from the highest revision of any history', async () => {
  const { stderr } = await offline(
    'snapshot restore B@2 --data-dir D/new --bump-revision 100 --mark-compacted',
  )
  expect(stderr).toContain('restored revision 2, 2026-12-23 14:06:00: 1 key\n')
  expect(stderr).toContain(
    'reading only the data from after the cluster was restored or replaced; to read the data from before that (up to 2026-12-23 14:04:00), use B@h1\n',
  )
  expect((await offline('export --from D/new')).stdout).toContain('"revision":108')
})

test('damage in the newest changes is refused, and fails the probe', async () => {
  await flipAfter(await fileNumber(8), valueTag)
  expect(await offline('get x --snapshot B')).toMatchObject({
    stdout: '',
    stderr: expect.stringMatching(
      /8.changes is damaged at byte \d+; the last restorable state is B@1 /,
    ),
  })
  expect((await offline('backup status B')).code).toBe(1)
  expect(await offline('backup verify B')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/2-\? +damage: /),
  })
})

test.each(['', ' --ranges'])(
  'status%s prints a backup without snapshots, and fails',
  async (flag) => {
    expect((await offline(`backup status B${flag}`)).code).toBe(0)
    for (const name of await readdir(folder))
      if (name.endsWith('.db')) await rm(path.join(folder, name))
    expect(await offline(`backup status B${flag}`)).toEqual({
      code: 1,
      stdout: expect.stringMatching(/^(snapshots +0|HISTORY)/m),
      stderr: expect.stringContaining('cannot be restored'),
    })
  },
)

test('the probe and verify fail if the newest time is in the future', async () => {
  const codes = async () => [
    (await offline('backup status B --max-lag 1h')).code,
    (await offline('backup verify B')).code,
  ]
  expect(await codes()).toEqual([0, 0])
  now -= 120_000
  expect(await codes()).toEqual([1, 1])
})

test('a damaged snapshot is replaced by an older one in a restore, and by nothing in an export', async () => {
  const damaged = await fileNumber(3)
  await flipAfter(damaged, valueTag)
  const { code, stderr } = await offline('snapshot save D/4.db --from B@h1:3')
  expect([code, stderr]).toEqual([0, expect.stringContaining('3.db is damaged')])
  expect((await offline('get a --snapshot D/4.db')).stdout).toBe('a\n2\n')
  for (const line of ['export', 'history a', 'snapshot save D/copy.db']) {
    const refusal = { stdout: '', stderr: expect.stringContaining('is damaged: its SHA-256') }
    expect(await offline(`${line} --from ${damaged}`), line).toMatchObject(refusal)
  }
})

test('prune keeps the snapshot before a damaged one, and history numbers stay', async () => {
  await flipAfter(await fileNumber(5), valueTag)
  expect(await offline('backup prune B --keep-for 3m')).toMatchObject({
    stdout: expect.stringMatching(/^00000001.db .*\n00000002.changes .*\n2 files removed/),
    stderr: expect.stringMatching(/^00000005.db is damaged.*looking for an earlier snapshot/),
  })
  await offline('backup prune B --keep-for 1m')
  expect((await offline('backup status B --ranges -w csv')).stdout).toMatch(
    /^history,.*\r?\n2,.*\r?\n$/,
  )
})

test('prune does not count a long pause, which may be a jump of the clock', async () => {
  now += 30 * 86_400_000
  expect(await offline('backup prune B --keep-for 14d')).toMatchObject({
    stdout: '0 files removed, 0 B\n',
    stderr: expect.stringContaining('clock jumps and backup outages'),
  })
})
