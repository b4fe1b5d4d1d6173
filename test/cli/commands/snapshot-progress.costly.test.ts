// Tests the progress line of `snapshot save` and `snapshot restore`, and Ctrl-C while it is shown.
// The snapshots are large, so that the commands are still running then.
import { cp, readdir } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { writeBigSnapshot } from '../../../scripts/generate/big-snapshot.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { liveRun } from '../../support/cli/live-run.js'
import { connected } from '../../support/clients/connecting.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { recordedFile } from '../../support/storage/snapshot-files.js'

let dir: string
let file: string
beforeEach(() => {
  dir = testDir()
  file = path.join(dir, 'snap.db')
})

/** On this clock, the delay before the first frame of progress passes in a few milliseconds. */
const terminalWithoutDelay = {
  isTerminal: true,
  clock: { ...systemClock, now: () => systemClock.now() * 100 },
}

test('Ctrl-C during save leaves no file', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const value = 'v'.repeat(1_000_000)
  await using connection = await connected(server.endpoint)
  for (let index = 0; index < 40; index++) {
    await connection.kv.put({ key: Buffer.from(`k${index}`), value: Buffer.from(value) })
  }
  const argv = ['snapshot', 'save', file, `--endpoints=${server.endpoint}`]
  const live = liveRun(argv, {}, terminalWithoutDelay)
  await live.waitForOutput(/MB of/)
  expect(await readdir(dir)).toEqual(['snap.db.part'])
  live.interrupt()
  expect(await live.code).toBe(5)
  expect(live.stderr()).toMatch(/Error: interrupted, nothing was saved\n$/)
  expect(await readdir(dir)).toEqual([])
})

test('restore shows progress on a terminal, and Ctrl-C removes what it created', async () => {
  await writeBigSnapshot(file, 30_000_000)
  const argv = ['snapshot', 'restore', file, `--data-dir=${path.join(dir, 'data')}`]
  const stopped = liveRun(argv, {}, terminalWithoutDelay)
  await stopped.waitForOutput(/\] .* of \d+ MB/)
  stopped.interrupt()
  expect(await stopped.code).toBe(5)
  expect(stopped.stderr()).toMatch(/Error: interrupted, nothing was restored\n$/)
  expect(await readdir(dir)).toEqual(['snap.db'])
  await cp(recordedFile, file)
  const completed = liveRun(argv, {}, { isTerminal: true })
  expect(await completed.code).toBe(0)
  expect(completed.stdout()).toBe('')
  const result = `Restored the member default to ${path.join(dir, 'data')}\n`
  expect(completed.stderr()).toContain(result)
  expect(completed.stderr()).toMatch(/bundled server:\n {2}tsctl server --data-dir .*data\n$/)
  const replaced = liveRun([...argv, '--replace'], {}, { isTerminal: true })
  expect([await replaced.code, replaced.stderr().slice(-result.length)]).toEqual([0, result])
})
