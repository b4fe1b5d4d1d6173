// Tests --since with a time before the restore of a cluster.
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

const puts = ['/a=1', '/b=1', '/c=1', '/d=1']

/**
 * The first history deletes /a, /b and /c, at revisions 6 to 8, 45, 35 and 25 s before the end. The
 * second one begins 20 s before the end with the changes `restored`, and then deletes /d.
 */
async function writeBackup(restored: string[], { pauseMs = 0, stepMs = 0 } = {}): Promise<void> {
  const store = createFolderStore(folder, systemFiles)
  const writer = new ChainWriter(store, await readChain(store), () => now)
  async function writeHistory(historyNumber: number, initial: string[], changes: string[]) {
    const texts = Object.fromEntries(initial.map((text, index) => [index + 2, text]))
    const snapshot = { ...(await addSnapshot(writer, texts)), time: now }
    const header = { history: `id${historyNumber}`, historyNumber, clusterId: '1' }
    let sample = { time: now, revision: snapshot.revision, compactRevision: -1 }
    await writer.startSegment({ ...header, after: sample.revision, snapshot, sample })
    for (let second = 1; second <= 10 * changes.length; second++) {
      now += 1000
      let { revision } = sample
      if (second % 10 === 5) {
        const text = changes[(second - 5) / 10] ?? ''
        await writer.append(changesFrom(++revision, text), { isComplete: true })
      }
      sample = { ...sample, time: now, revision }
      await writer.appendSample(sample)
    }
    if (historyNumber > 1 || stepMs === 0) return
    now += 1000 + stepMs
    await writer.startSegment({ ...header, after: sample.revision, sample, clockJumpMs: stepMs })
  }
  await writeHistory(1, puts, ['/a', '/b', '/c'])
  now += pauseMs
  await writeHistory(2, restored, ['/d', '/e=1'])
  await writer.close()
}

/** Runs a command line on the backup, for which `B` stands. The clock stands still. */
async function offline(line: string) {
  const args = line.split(' ').map((arg) => arg.replace(/^B\b/, folder))
  const clock = { ...systemClock, now: () => 0, wall: () => now }
  const { code, stdout, stderr } = await run(args, { clock })
  return { code, stdout: String(stdout), stderr: String(stderr).replaceAll(folder, 'B') }
}

const findDeleted = 'find / --deleted --from B --since'
const history = 'history / --from B --since'
const suggestionsIn = (stderr: string): string[] =>
  stderr.match(/(?<=^ {2}tsctl --endpoints \S+ ).*/gm) ?? []

test.each([
  ['before the snapshot', [...puts, '/a', '/b'], '40s', 7, '/b\n/d\n'],
  [
    'before the snapshot and an unrecorded write',
    [...puts, '/a', '/b', '/x=1'],
    '40s',
    7,
    '/b\n/d\n',
  ],
  ['after the snapshot', [...puts, '/a'], '22s', 7, '/d\n'],
])('a time %s selects the later changes', async (_, restored, age, revision, keys) => {
  await writeBackup(restored)
  expect((await offline(`${findDeleted} ${age}`)).stdout).toBe(keys)
  const { stdout } = await offline(`${history} ${revision}`)
  expect(await offline(`${history} ${age}`)).toMatchObject({ code: 0, stdout })
})

test('a time is refused if the cluster was restored from other data', async () => {
  await writeBackup(['/a=1', '/b=1', '/c=2', '/d=1', '/a', '/b'])
  for (const line of [findDeleted, history]) {
    const { code, stdout, stderr } = await offline(`${line} 40s`)
    expect([code === 0, stdout]).toEqual([false, ''])
    expect(stderr).toContain('use a revision instead, from 2 to 8')
    expect(suggestionsIn(stderr)).toEqual([`${line} 2`, `${line} 8`])
  }
  // /a and /b may have been deleted after the restore, before the agent had reconnected.
  expect((await offline(`${findDeleted} 2`)).stdout).toBe('/a\n/b\n/d\n')
  expect((await offline(`${findDeleted} 8`)).stdout).toBe('/d\n')
})

test('top begins at the restore, even if the clock was set back before it', async () => {
  await writeBackup([...puts, '/a'], { pauseMs: -3_600_000 })
  const { stdout } = await offline('top --from B -w json --since 2026-12-23T14:00:10Z')
  expect(stdout).toContain('restored or replaced; only the writes since')
  expect(stdout).toMatch(/"seconds": ?20\b/)
})

test.each([findDeleted, history, 'top --from B --since'])(
  'across a jump forward, `%s` suggests the revisions between which the restore lies',
  async (line) => {
    await writeBackup([...puts, '/a'], { stepMs: 3_600_000 })
    const { stderr } = await offline(`${line} 40s`)
    expect(stderr).toContain('suspended; use a revision instead, from 2 to 7\n')
    expect(suggestionsIn(stderr)).toEqual([`${line} 2`, `${line} 7`])
    for (const since of [2, 7]) expect((await offline(`${line} ${since}`)).code).toBe(0)
  },
)

test('a pause across a step back is not shown as ending before it begins', async () => {
  await writeBackup([...puts, '/a'], { pauseMs: 10_000, stepMs: -3_600_000 })
  const { stderr } = await offline('export --from B@25s')
  expect(stderr).toMatch(/: after \S+ \d+:\d0:30 the .*; the nearest restorable states are @h1:8/)
})
