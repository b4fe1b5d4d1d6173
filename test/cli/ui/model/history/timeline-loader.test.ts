// Tests that the cost of a timeline grows neither with the age of its backup nor with its own.
import path from 'node:path'
import { expect, test } from 'vitest'
import {
  mergeObservations,
  ObservationLog,
} from '../../../../../src/cli/ui/model/history/revision-times.js'
import { TimelineLoader } from '../../../../../src/cli/ui/model/history/timeline-loader.js'
import { createFolderStore } from '../../../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../../../src/platform/files/files.js'
import { writeAgedBackup } from '../../../../support/backups/aged-backup.js'
import { temporaryDir } from '../../../../support/disks/temporary-dir.js'

/** Returns a loader for which opening a file takes 20 seconds. */
async function createLoader(folder, { isBusy }) {
  await systemFiles.makeDir(folder)
  const store = createFolderStore(folder, systemFiles)
  await writeAgedBackup(store, { seconds: 300, snapshotEverySeconds: 100, isBusy, endTime: 1e6 })
  const state = { now: 0, opened: new Set() }
  const files = Object.create(systemFiles)
  files.open = (file, mode) => {
    state.now += 20_000
    state.opened.add(file)
    return systemFiles.open(file, mode)
  }
  const deps = { isCluster: false, folder, live: { observations: [] }, readablePath: () => '' }
  const loader = new TimelineLoader({ files, clock: { now: () => state.now } }, deps)
  const names = (await store.list()).map(({ name }) => path.join(folder, name))
  const load = () => loader.load({ revision: async () => (isBusy ? 303 : 4) })
  return { state, load, segments: names.filter((name) => name.endsWith('.changes')) }
}

test.each([
  { isBusy: false, count: 2, last: { revision: 4, from: 701_000, to: 1e6 } },
  { isBusy: true, count: 301, last: { revision: 303, from: 1e6, to: 1e6 } },
])('a second timeline reads only the open segment (busy: $isBusy)', async (it) => {
  await using dir = temporaryDir()
  const { state, load, segments } = await createLoader(dir.file('backup'), it)
  const first = await load()
  expect([first.observations.length, first.observations.at(-1)]).toEqual([it.count, it.last])
  state.opened.clear()
  await load()
  expect([...state.opened]).toEqual([])
  state.now += 10_001
  expect(await load()).toEqual(first)
  expect([...state.opened]).toEqual(segments.slice(-1))
})

test('a finished segment that is truncated later appears as a loss', async () => {
  await using dir = temporaryDir()
  const { state, load, segments } = await createLoader(dir.file('backup'), { isBusy: true })
  expect((await load()).backupLosses).toEqual([])
  await using handle = await systemFiles.open(segments[0], 'write')
  await handle.truncate(2000)
  state.now += 10_001
  expect((await load()).backupLosses[0].description).toContain('has 2000 bytes')
})

test('a log stays within its limit, and drops what a timeline covers', () => {
  const log = new ObservationLog(100)
  for (let revision = 1; revision <= 10_000; revision++) log.add(revision, revision)
  expect(log.observations.length).toBeLessThanOrEqual(100)
  log.dropBefore(10_000)
  const timeline = [Object.freeze({ revision: 10_000, from: 1, to: 2 })]
  expect(log.observations).toHaveLength(1)
  expect(mergeObservations(timeline, log.observations)).toEqual([{ ...timeline[0], to: 10_000 }])
})
