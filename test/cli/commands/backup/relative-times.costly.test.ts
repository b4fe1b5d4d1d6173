// Tests the commands that take a relative time, on a backup whose agent's clock jumped.
import { beforeEach, expect, test } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { addSnapshot, changesFrom } from '../../../support/backups/changes.js'
import { run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'

let folder: string
let now: number

beforeEach(() => {
  folder = testDir()
  now = Date.parse('2026-12-23T14:00:00Z')
})

/**
 * Writes six minutes, with a step of the clock after three. The key `a` gets its revision as its
 * value each minute: revision 2 is current from 6m ago, and revision 7 from 1m ago. A second
 * snapshot, with authentication enabled, is taken 4m ago.
 */
async function writeBackup(stepMs: number, { isRecorded } = { isRecorded: true }): Promise<void> {
  const store = createFolderStore(folder, systemFiles)
  const writer = new ChainWriter(store, await readChain(store), () => now)
  const snapshot = { ...(await addSnapshot(writer, { 2: 'a=2' }, { compacted: -1 })), time: now }
  const header = { history: 'id', historyNumber: 1, clusterId: '1' }
  let sample = { time: now, revision: 2, compactRevision: -1 }
  await writer.startSegment({ ...header, after: 2, snapshot, sample })
  for (let second = 1; second < 360; second++) {
    now += 1000
    const revision = 2 + Math.floor(second / 60)
    if (second === 180) {
      now += stepMs
      const jump = isRecorded && { clockJumpMs: stepMs }
      await writer.startSegment({ ...header, after: sample.revision, sample, ...jump })
    }
    if (revision > sample.revision) {
      await writer.append(changesFrom(revision, `a=${revision}`), { isComplete: true })
    }
    sample = { ...sample, time: now, revision }
    await writer.appendSample(sample)
    if (second === 120) {
      const auth = { isEnabled: true, revision: 2 }
      const snapshot = { ...(await addSnapshot(writer, { 4: 'a=4' }, { auth })), time: now }
      await writer.startSegment({ ...header, after: revision, sample, snapshot })
    }
  }
  await writer.close()
}

/** Runs a command line in which `B` stands for the backup. The wall clock stands still. */
async function offline(line: string) {
  const args = line.split(' ').map((arg) => arg.replace(/(?<=^|=)B\b/, folder))
  const clock = { ...systemClock, now: () => 0, wall: () => now }
  const { code, stdout, stderr } = await run(args, { clock })
  return { code, stdout: String(stdout), stderr: String(stderr).replaceAll(folder, 'B') }
}

const suggestionsIn = (stderr: string): string[] =>
  stderr.match(/(?<=^ {2}tsctl --endpoints \S+ ).*/gm) ?? []

test('a recorded step back is corrected for by every command', async () => {
  await writeBackup(-3_600_000)
  for (const [line, equivalent] of [
    ['export --from B@270s', 'export --from B@3'],
    ['history a --from B@7 --since 270s', 'history a --from B@7 --since 4'],
  ] as const) {
    const { stdout } = await offline(`${equivalent} -w json`)
    expect(await offline(`${line} -w json`), line).toEqual({ code: 0, stdout, stderr: '' })
  }
  const reportOf = async (period: string) =>
    (await offline(`top --from B -w json ${period}`)).stdout
  expect(await reportOf('--since 270s --until 30s')).toMatch(/"seconds": ?240\b/)
  expect(await reportOf('--since 4 --until 7')).toMatch(/"seconds": ?180\b/)
})

test('a restore has the users of the last snapshot before the time, across a step back', async () => {
  await writeBackup(-100_000)
  const { code, stderr } = await offline('snapshot save B/copy --from B@170s')
  expect([code, stderr]).toEqual([
    0,
    expect.stringMatching(/users and roles are as of \S+ \d+:\d2:00/),
  ])
})

test('a jump forward is refused only if the revision depends on whether it was a step', async () => {
  await writeBackup(20_000)
  const valueAt = async (age: string) => (await offline(`get a --snapshot B@${age}`)).stdout
  expect([await valueAt('90s'), await valueAt('290s')]).toEqual(['a\n6\n', 'a\n3\n'])
  const { code, stdout, stderr } = await offline('export --from=B@250s')
  expect([code === 0, stdout]).toEqual([false, ''])
  expect(stderr).toContain('suspended; use a revision instead, from @3 to @4')
  expect(suggestionsIn(stderr)).toEqual(['export --from B@h1:3', 'export --from B@h1:4'])
})

test.each([
  ['history a --from B@7 --since', ['4', '6']],
  ['find a --deleted --from B@7 --since', ['4', '6']],
  ['top --from B --until', ['3', '5']],
])('after an unrecorded step, `%s` suggests commands that work', async (line, revisions) => {
  await writeBackup(-3_600_000, { isRecorded: false })
  const { stderr } = await offline(`${line} 270s`)
  expect(suggestionsIn(stderr)).toEqual(revisions.map((revision) => `${line} ${revision}`))
  for (const command of suggestionsIn(stderr))
    expect((await offline(command)).code, command).toBe(0)
})

test('a backup that ends in the future has no known ages', async () => {
  await writeBackup(-5000)
  now -= 100_000
  const { stderr } = await offline('export --from B@90s')
  expect(stderr).toMatch(/ends in the future.* from @6 to @7\n/)
})

test('top leaves a jump forward out of the period, and says that its length is not known', async () => {
  await writeBackup(3_600_000)
  const reportOf = async (period: string) =>
    (await offline(`top --from B -w json ${period}`)).stdout
  const across = await reportOf('--since 4 --until 7')
  expect(across).toMatch(/"seconds": ?180\b/)
  expect(across.match(/length of the period is not known/g)).toHaveLength(1)
  for (const period of ['--since 3 --until 4', '--since 6 --until 7']) {
    expect(await reportOf(period)).not.toContain('not known')
  }
})

test.each(['--yes', '-y', '--yes=true'])(
  'a suggested revision is not from before the backup, and is not confirmed by %s',
  async (yes) => {
    await writeBackup(3_600_000)
    const { stderr } = await offline(`snapshot save ${yes} copy --from B@10m`)
    expect(stderr).toContain('the backup may begin after that time')
    expect(stderr.match(/snapshot save .*/g)).toEqual([
      'snapshot save copy --from B@h1:2',
      'snapshot save copy --from B@h1:5',
    ])
  },
)

test('a suggested period is not empty', async () => {
  await writeBackup(-3_600_000, { isRecorded: false })
  const { stderr } = await offline('top --from B --since 270s --until 5')
  expect(suggestionsIn(stderr)).toEqual(['top --from B --since 4 --until 5'])
})
