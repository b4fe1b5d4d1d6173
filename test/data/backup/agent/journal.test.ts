// Tests the journal of a backup: when changes arrive in fragments, only complete revisions count as
// written.

import { describe, expect, test } from 'vitest'
import { Journal } from '../../../../src/data/backup/agent/journal.js'
import { readChain } from '../../../../src/data/backup/chain/chain.js'
import { measurePauses } from '../../../../src/data/backup/chain/elapsed-time.js'
import { segmentsOf } from '../../../../src/data/backup/chain/ranges.js'
import { summarizeChain } from '../../../../src/data/backup/maintenance/status.js'
import { revisionAtTime } from '../../../../src/data/backup/read/timeline.js'
import { BucketStore } from '../../../../src/data/backup/store/bucket-store.js'
import { formatFileName } from '../../../../src/data/backup/store/file-names.js'
import { createFolderStore, SecondWriterError } from '../../../../src/data/backup/store/store.js'
import { silentLog } from '../../../../src/platform/log.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import type { Change } from '../../../../src/protocol/etcd/key-value-view.js'
import { createBucket, stallable } from '../../../simulation/backup/storage.js'
import { changesFrom } from '../../../support/backups/changes.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { FakeBucket } from '../../../support/s3/fake-bucket.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

test('a fragmented revision counts once it is complete or the next one arrives, and a gap is detected', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  const store = createFolderStore('/backup', files)
  const { signal } = new AbortController()
  const deps = { store, signal, clock: systemClock, random: systemRandom, log: silentLog }
  const journal = await Journal.open(deps)
  await journal.resume(
    { clusterId: 'c', revision: 4, appliedIndexOffset: 0 },
    { isSameHistory: false },
  )
  const lastWritten = async () =>
    (await readChain(store)).runs.at(-1)?.segments.at(-1)?.lastRevision
  const [five, six, seven, eight] = changesFrom(5, 'a=5', 'b=6', 'c=7', 'd=8')
  const lastAfter = async (change: Change | undefined, isWhole: boolean) => {
    await journal.write({ changes: change ? [change] : [], isComplete: isWhole })
    return [journal.position?.lastRevision, await lastWritten()]
  }
  expect(await lastAfter(five, true)).toEqual([5, 5])
  expect(await lastAfter(six, false)).toEqual([5, 5])
  expect(await lastAfter(six, true)).toEqual([6, 6])
  expect(await lastAfter(seven, false)).toEqual([6, 6])
  // No further fragment of revision 7 arrived, so revision 8 completes it.
  expect(await lastAfter(eight, true)).toEqual([8, 8])
  const [later] = changesFrom(10, 'f=10')
  await expect(lastAfter(later, true)).rejects.toThrow('expected revision 9, received 10')
  await journal.close()
})

test('the position of a backup in a bucket advances only after the upload', async () => {
  let triggerUpload = (): void => {}
  const clock: typeof systemClock = {
    ...systemClock,
    now: () => 0,
    wall: () => 0,
    after(_delayMs, callback) {
      triggerUpload = callback
      return { cancel: () => {} }
    },
  }
  const deps = { clock, signal: new AbortController().signal, log: silentLog }
  const bucket = new FakeBucket({ random: seededRandom(1) }).newClient()
  const store = new BucketStore(bucket, 'prod', { ...deps, intervalMs: 5000 })
  const journal = await Journal.open({ ...deps, store, random: systemRandom })
  await journal.resume(
    { clusterId: 'c', revision: 4, appliedIndexOffset: 0 },
    { isSameHistory: false },
  )
  for (const [at, revision] of [5, 6].entries()) {
    await journal.write({ changes: changesFrom(revision, 'a=1'), isComplete: true })
    await journal.writeSample({ sentAt: at, revision, compactRevision: 0 })
    expect(journal.progress?.lastRevision).toBe([undefined, 5][at])
    triggerUpload()
    while (journal.progress?.lastRevision !== revision) await new Promise(setImmediate)
    expect(journal.progress.reachedSample?.time).toBe(at)
  }
  await journal.close()
})

test('a snapshot that is discarded while a segment starts stays discarded', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  const store = createFolderStore('/backup', files)
  const { signal } = new AbortController()
  const deps = { store, signal, clock: systemClock, random: systemRandom, log: silentLog }
  const journal = await Journal.open(deps)
  const cluster = { clusterId: 'c', revision: 4, appliedIndexOffset: 0 }
  await journal.resume(cluster, { isSameHistory: false })
  const auth = { isEnabled: false, revision: 0 }
  const snapshot = { file: 'a.db', size: 0, revision: 4, compactRevision: -1, time: 0, auth }
  await journal.addSnapshot(snapshot)
  // An incomplete revision makes `resume` start a segment, which syncs the previous one.
  await journal.write({ changes: changesFrom(5, 'a=5'), isComplete: false })
  let discarding: Promise<void> | undefined
  files.onSync = () => {
    discarding ??= journal.discardSnapshot(snapshot)
  }
  await journal.resume(cluster, { isSameHistory: true, hasAllRevisions: true, verifiedRevision: 4 })
  await discarding
  expect(journal.position).toMatchObject({ snapshot: undefined, segment: 'discarded' })
})

describe('jumps of the clock while the bucket stalls', () => {
  const startTime = Date.parse('2026-12-23T14:00:00Z')

  /** Writes revision 5 at second 1 and so on, with steps before the seconds 3 and 6. */
  async function writeDuringStall() {
    const storage = await createBucket()
    let stall = Promise.resolve()
    let endStall = (): void => {}
    const bucket = await stallable(storage.access(), () => stall).openBucket('fake')
    const time = { now: 0, offsetMs: startTime }
    const clock = { ...systemClock, now: () => time.now, wall: () => time.now + time.offsetMs }
    const deps = { clock, signal: new AbortController().signal, log: silentLog }
    const store = new BucketStore(bucket, 'prod', { ...deps, intervalMs: 3_600_000 })
    const journal = await Journal.open({ ...deps, store, random: systemRandom })
    await journal.resume(
      { clusterId: 'c', revision: 4, appliedIndexOffset: 0 },
      { isSameHistory: false },
    )
    stall = new Promise((resolve) => {
      endStall = resolve
    })
    for (let second = 1; second <= 8; second++) {
      time.now += 1000
      time.offsetMs += { 3: 3_600_000, 6: -3_600_000 }[second] ?? 0
      const revision = 4 + second
      await journal.write({ changes: changesFrom(revision, 'a=1'), isComplete: true })
      await journal.writeSample({ sentAt: time.now, revision, compactRevision: -1 })
    }
    return { storage, store, journal, endStall, deps }
  }

  test('do not stop the writes, and are placed where they were observed', async () => {
    const { store, journal, endStall } = await writeDuringStall()
    const creating = journal.createSnapshotFile()
    await journal.write({ changes: changesFrom(13, 'a=1'), isComplete: true })
    expect([journal.progress, journal.unindexedFiles]).toEqual([undefined, []])
    endStall()
    await creating
    await journal.close()
    const chain = await readChain(store)
    expect([chain.problems, chain.runs.map(({ lastRevision }) => lastRevision)]).toEqual([[], [13]])
    expect(chain.clockJumps).toMatchObject([
      { revision: 6, fromTime: startTime + 3000, toTime: startTime + 3_603_000 },
      { revision: 9, fromTime: startTime + 3_606_000, toTime: startTime + 6000 },
    ])
    const query = { time: startTime + 7500, now: startTime + 9000 }
    expect(await revisionAtTime(store, chain, query)).toMatchObject({ revision: 11 })
    expect(journal.unindexedFiles).toHaveLength(2)
  })

  test('are not uploaded if another agent has taken over', async () => {
    const { storage, journal, endStall, deps } = await writeDuringStall()
    const bucket = await storage.access().openBucket('fake')
    await new BucketStore(bucket, 'prod', { ...deps, intervalMs: 1000 }).close()
    const names = await storage.names()
    endStall()
    await expect(journal.close()).rejects.toThrow(SecondWriterError)
    expect(await storage.names()).toEqual(names)
  })

  test('are not uploaded if another agent has taken over and pruned its marker', async () => {
    const { storage, journal, endStall } = await writeDuringStall()
    await storage.write(formatFileName(50, startTime, 'changes'), Buffer.from('a later segment'))
    const segments = async () => (await storage.names()).filter((it) => it.endsWith('.changes'))
    const before = await segments()
    endStall()
    await expect(journal.close()).rejects.toThrow(SecondWriterError)
    expect(await segments()).toEqual(before)
  })
})

describe('a jump of the clock without the cluster', () => {
  const startTime = Date.parse('2026-12-23T14:00:00Z')
  const cluster = { clusterId: 'c', revision: 4, appliedIndexOffset: 0 }

  /** Writes a backup whose last sample is at `startTime`, and lets 40 seconds pass. */
  async function startBackup() {
    const files = new FakeFiles({ random: seededRandom(1) })
    await files.makeDir('/backup')
    const store = createFolderStore('/backup', files)
    const time = { now: -1000, offsetMs: startTime }
    const clock = { ...systemClock, now: () => time.now, wall: () => time.now + time.offsetMs }
    const { signal } = new AbortController()
    const open = () => Journal.open({ store, signal, clock, random: systemRandom, log: silentLog })
    const journal = await open()
    await journal.resume(cluster, { isSameHistory: false })
    time.now = 0
    await journal.writeSample({ sentAt: 0, revision: 4, compactRevision: -1 })
    time.now = 40_000
    const recordedJumps = async () =>
      (await readChain(store)).clockJumps.map(({ fromTime, toTime }) => toTime - fromTime)
    return { files, store, time, clock, journal, open, recordedJumps }
  }

  test.each([
    [-30_000, 40_000],
    [30_000, 70_000],
  ])('of %i ms is recorded, and does not make the backup current', async (stepMs, lagMs) => {
    const { store, time, clock, journal, recordedJumps } = await startBackup()
    time.offsetMs += stepMs
    await journal.recordClockJump()
    expect(await recordedJumps()).toEqual([stepMs])
    const [chain, now] = [await readChain(store), clock.wall()]
    const status = summarizeChain(chain, { path: 'backup', now, verification: undefined })
    expect(status?.reachedSample?.time).toBe(now - lagMs)
    expect(chain.histories[0]?.ranges.at(-1)?.toTime).toBe(startTime)
  })

  test.each([
    { restarts: 0, bounds: [[55_000, 55_000]] },
    { restarts: 1, bounds: [[40_000, 55_000]] },
  ])('back may correct the pause of $restarts restarts', async ({ restarts, bounds }) => {
    const { store, time, clock, journal, open } = await startBackup()
    time.now += 15_000
    const running = restarts === 0 ? journal : await journal.close().then(open)
    time.offsetMs -= 15_000
    await running.recordClockJump()
    const pauses = measurePauses(segmentsOf((await readChain(store)).runs), clock.wall())
    expect(pauses.slice(0, -1).map(({ minMs, maxMs }) => [minMs, maxMs])).toEqual(bounds)
  })

  test('is recorded at exit, even if a revision is incomplete', async () => {
    const { time, journal, recordedJumps } = await startBackup()
    await journal.write({ changes: changesFrom(5, 'a=5'), isComplete: false })
    time.offsetMs += 5000
    await journal.recordClockJump()
    expect(await recordedJumps()).toEqual([])
    await journal.recordClockJump({ isFinal: true })
    expect([await recordedJumps(), journal.position?.lastRevision]).toEqual([[5000], 4])
  })

  test('is listed once if it happened while no agent ran', async () => {
    const { time, journal, open, recordedJumps } = await startBackup()
    await journal.close()
    time.offsetMs -= 100_000
    for (let count = 0; count < 2; count++) {
      const next = await open()
      await next.resume(cluster, {
        isSameHistory: true,
        hasAllRevisions: true,
        verifiedRevision: 4,
      })
      await next.close()
    }
    expect(await recordedJumps()).toEqual([-60_000])
  })

  test('is not recorded after a damaged end until the backup is resumed', async () => {
    const { files, store, time, journal, open, recordedJumps } = await startBackup()
    await journal.close()
    // A copy of a segment under another name is damage.
    const [{ name } = { name: '' }] = await store.list()
    const file = await store.create(formatFileName(2, startTime, 'changes'))
    await file.append([await files.readFile(`/backup/${name}`)])
    await file.close()
    const next = await open()
    time.offsetMs += 5000
    await next.recordClockJump()
    expect(await recordedJumps()).toEqual([])
    await next.resume(cluster, { isSameHistory: false })
    expect(await recordedJumps()).toEqual([5000])
  })
})
