// Tests what a backup agent uploads and reports when it is stopped, on simulated time.
import { expect, test } from 'vitest'
import { runBackupAgent } from '../../../../src/data/backup/agent/backup-agent.js'
import { lastSegment, readChain } from '../../../../src/data/backup/chain/chain.js'
import { lockStore } from '../../../../src/data/backup/store/lock.js'
import { openStore } from '../../../../src/data/backup/store/open-store.js'
import { BucketError } from '../../../../src/data/s3/errors.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { BackupCluster } from '../../../simulation/backup/cluster.js'
import { connectAgent } from '../../../simulation/backup/connection.js'
import { SimulatedProcess } from '../../../simulation/backup/process.js'
import { createBucket, stallable } from '../../../simulation/backup/storage.js'
import { VirtualTime } from '../../../simulation/virtual-time.js'
import { captureLog } from '../../../support/capture-log.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const outage = new BucketError('the bucket is down', { code: 'EAGAIN', isTransient: true })

/** Runs an agent, makes five more changes with the bucket in the given state, and stops it. */
async function stopAgent({ isDown }: { isDown: boolean }) {
  const [time, random] = [new VirtualTime(), seededRandom(1)]
  const process = new SimulatedProcess({ time, random, wall: () => 1_800_000_000_000 + time.now })
  const cluster = new BackupCluster(time, random)
  const storage = await createBucket()
  const stop = new AbortController()
  const logLines: string[] = []
  const log = captureLog((line) => void logLines.push(line))
  let isFailing = false
  let failuresAfterStop = 0
  const access = stallable(storage.access(process), async () => {
    if (isFailing && stop.signal.aborted) failuresAfterStop++
    if (isFailing) throw outage
  })
  async function follow(): Promise<void> {
    const deps = { clock: process.clock, signal: stop.signal, log }
    const { store, unlock } = await lockStore(storage.path, access, { ...deps, intervalMs: 5000 })
    const connection = await connectAgent(cluster, process)
    const options = { store, connection, random: systemRandom, snapshotEveryMs: 86_400_000 }
    await runBackupAgent({ ...deps, ...options }).finally(unlock)
  }
  async function advance(ticks: number, { isWriting }: { isWriting: boolean }): Promise<void> {
    for (let tick = 0; tick < ticks; tick++) {
      time.after(20, () => isWriting && cluster.write())
      await time.runUntil(time.now + 20)
    }
  }
  const ending = follow().catch((error: unknown) => error)
  await advance(400, { isWriting: true })
  isFailing = isDown
  await advance(5, { isWriting: true })
  await advance(25, { isWriting: false })
  stop.abort()
  await advance(250, { isWriting: false })
  const chain = await readChain(await openStore(storage.path, storage.access()))
  return {
    error: await ending,
    reports: logLines.filter((line) => line.startsWith('stopping')),
    failuresAfterStop,
    stored: lastSegment(chain)?.lastRevision ?? 0,
    newest: cluster.position.revision,
  }
}

test('an agent uploads its last changes, and reports nothing', async () => {
  const { error, reports, stored, newest } = await stopAgent({ isDown: false })
  expect([error, reports, stored]).toEqual([undefined, [], newest])
})

test('if the bucket is down, an agent tries once and names the revisions that it lacks', async () => {
  const { error, reports, failuresAfterStop, stored, newest } = await stopAgent({ isDown: true })
  expect([error, failuresAfterStop]).toEqual([outage, 1])
  expect(stored).toBeLessThan(newest)
  const revisions = `uploaded-revision=${stored} received-revision=${newest}`
  expect(reports).toEqual([expect.stringContaining(revisions)])
})
