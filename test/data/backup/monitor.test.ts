// Tests what a running backup agent does without an operator, on simulated time.
import { expect, test, vi } from 'vitest'
import { type BackupAgentDeps, runBackupAgent } from '../../../src/data/backup/backup-agent.js'
import { readChain } from '../../../src/data/backup/chain.js'
import { lockStore } from '../../../src/data/backup/lock.js'
import { newestMoment } from '../../../src/data/backup/moment.js'
import { openStore } from '../../../src/data/backup/open-store.js'
import { systemRandom } from '../../../src/platform/random.js'
import { ModelCluster } from '../../simulation/backup/model-cluster.js'
import { SimulatedProcess } from '../../simulation/backup/process.js'
import { createBucket, createFolder, type Storage } from '../../simulation/backup/storage.js'
import { VirtualTime } from '../../simulation/virtual-time.js'
import { seededRandom } from '../../support/fake-files.js'

function setUp(storage: Storage) {
  const [time, random] = [new VirtualTime(), seededRandom(1)]
  const machine = { time, random, wall: () => 1_800_000_000_000 + time.now }
  const cluster = new ModelCluster(time, random)
  const logLines: string[] = []
  const log = (text: string): void => void logLines.push(text)
  const { signal } = new AbortController()
  async function follow(
    options: Partial<BackupAgentDeps> & { intervalMs?: number },
  ): Promise<void> {
    const process = new SimulatedProcess(machine)
    const { intervalMs = 1000 } = options
    const deps = { clock: process.clock, signal, log }
    const { store } = await lockStore(storage.path, storage.access(process), {
      ...deps,
      intervalMs,
    })
    const connection = cluster.connect(process)
    await runBackupAgent({
      ...deps,
      store,
      connection,
      random: systemRandom,
      snapshotEveryMs: 86_400_000,
      ...options,
    })
  }
  return {
    cluster,
    logLines,
    start: (options = {}) => void follow(options).catch((error) => log(`ends: ${error.message}`)),
    /** Writes one change a second. */
    async run(seconds: number): Promise<void> {
      for (let tick = 0; tick < seconds * 50; tick++) {
        time.after(20, () => tick % 50 === 0 && cluster.write())
        await time.runUntil(time.now + 20)
      }
    },
    readNewest: async () =>
      newestMoment(await readChain(await openStore(storage.path, storage.access()))),
    lastFile: async (kind: string) =>
      (await storage.names()).findLast((name) => name.endsWith(kind)) ?? '',
  }
}

test.each([
  ['its snapshot is removed', '.db', () => undefined, 10],
  ['its open segment is removed', '.changes', () => undefined, 10],
  ['its open segment is damaged', '.changes', (content: Buffer) => content.fill(1, 400, 404), 70],
])('the agent takes a new snapshot when %s', async (_, kind, damage, seconds) => {
  const storage = await createFolder()
  const { start, run, readNewest, lastFile, cluster, logLines } = setUp(storage)
  start()
  await run(8)
  const name = await lastFile(kind)
  await storage.write(name, damage((await storage.read(name)) ?? Buffer.alloc(0)))
  await run(seconds)
  expect((await readNewest())?.revision).toBe(cluster.position.revision)
  expect(logLines.filter((line) => line.startsWith('took a snapshot'))).toHaveLength(2)
  expect(logLines).toContainEqual(expect.stringContaining('found a damaged backup'))
})

test('the agent verifies each new snapshot, and prunes with a retention period', async () => {
  const storage = await createFolder()
  const { start, run, logLines } = setUp(storage)
  start({ snapshotEveryMs: 5000, keepForMs: 8000 })
  await run(40)
  const count = (text: string) => logLines.filter((line) => line.startsWith(text)).length
  expect(count('verified ')).toBeGreaterThanOrEqual(count('took a snapshot') - 2)
  expect(count('took a snapshot')).toBeGreaterThan(6)
  expect((await storage.names()).filter((name) => name.endsWith('.db'))).toHaveLength(3)
})

test('the agent reports a snapshot that the recorded changes do not lead to', async () => {
  const { start, run, cluster, logLines } = setUp(await createFolder())
  start({ snapshotEveryMs: 5000 })
  await run(3)
  cluster.corruptLastWrite()
  await run(6)
  expect(logLines).toContainEqual(expect.stringMatching(/damaged backup: .* do not lead to /))
})

test.each([
  ['a folder, from another container', createFolder],
  ['a bucket, with a shorter upload interval', createBucket],
])('a second agent is refused in %s', async (_, create) => {
  const { start, run, logLines } = setUp(await create())
  start({ intervalMs: 10_000 })
  await run(3)
  start({ intervalMs: 100 })
  await run(25)
  const endings = logLines.filter((line) => line.startsWith('ends'))
  expect(endings).toEqual([expect.stringContaining('is written by another follower already')])
})

test('merges and checks in a bucket add at most one request to 16 uploads', async () => {
  const storage = await createBucket()
  const { files, openBucket } = storage.access()
  const bucket = await openBucket('fake')
  const { start, run } = setUp({ ...storage, access: () => ({ files, openBucket }) })
  start()
  // The second listing finds the first snapshot, which causes one read of the chain.
  await run(125)
  const uploads = vi.spyOn(bucket, 'write')
  const others = (['createUpload', 'list', 'read', 'stat'] as const).map((method) =>
    vi.spyOn(bucket, method),
  )
  await run(130)
  const uploadCount = uploads.mock.calls.filter(([, , options]) => options?.ifAbsent).length
  expect(uploadCount).toBeGreaterThan(100)
  const otherCount = others.reduce((sum, spy) => sum + spy.mock.calls.length, 0)
  expect(otherCount).toBeLessThanOrEqual(uploadCount / 16)
})

test('the agent ends when its folder is removed', async () => {
  const storage = await createFolder(new Map([['lost+found', Buffer.alloc(0)]]))
  const { start, run, logLines } = setUp(storage)
  start()
  await run(2)
  await storage.access().files.remove(storage.path)
  await run(6)
  expect(logLines.at(-1)).toBe('ends: /backup was removed')
})
