// Tests what a running backup agent does without an operator, on simulated time.
import { expect, test, vi } from 'vitest'
import { createBucket, createFolder } from '../../../simulation/backup/storage.js'
import { simulateAgent } from '../simulated-agent.js'

test.each([
  ['its snapshot is removed', '.db', () => undefined, 10],
  ['its open segment is removed', '.changes', () => undefined, 10],
  ['its open segment is damaged', '.changes', (content: Buffer) => content.fill(1, 400, 404), 70],
])('the agent takes a new snapshot when %s', async (_, kind, damage, seconds) => {
  const storage = await createFolder()
  const { start, run, readNewest, lastFile, cluster, logLines } = simulateAgent(storage)
  start()
  await run(8)
  const name = await lastFile(kind)
  await storage.write(name, damage((await storage.read(name)) ?? Buffer.alloc(0)))
  await run(seconds)
  expect((await readNewest())?.revision).toBe(cluster.position.revision)
  expect(logLines.filter((line) => line.startsWith('took a snapshot'))).toHaveLength(2)
  expect(logLines).toContainEqual(expect.stringContaining('the backup is damaged'))
})

test('the agent verifies each new snapshot, and prunes with a retention period', async () => {
  const storage = await createFolder()
  const { start, run, logLines } = simulateAgent(storage)
  start({ snapshotEveryMs: 5000, keepForMs: 8000 })
  await run(40)
  const count = (text: string) => logLines.filter((line) => line.startsWith(text)).length
  expect(count('verified ')).toBeGreaterThanOrEqual(count('took a snapshot') - 2)
  expect(count('took a snapshot')).toBeGreaterThan(6)
  expect((await storage.names()).filter((name) => name.endsWith('.db'))).toHaveLength(3)
})

test('the agent reports a snapshot that the recorded changes do not lead to', async () => {
  const { start, run, cluster, logLines } = simulateAgent(await createFolder())
  start({ snapshotEveryMs: 5000 })
  await run(3)
  cluster.corruptLastWrite()
  await run(6)
  expect(logLines).toContainEqual(expect.stringMatching(/backup is damaged .* does not reproduce /))
})

test.each([
  ['a folder, from another container', createFolder],
  ['a bucket, with a shorter upload interval', createBucket],
])('a second agent is refused in %s', async (_, create) => {
  const { start, run, logLines } = simulateAgent(await create())
  start({ intervalMs: 10_000 })
  await run(3)
  start({ intervalMs: 100 })
  await run(25)
  const endings = logLines.filter((line) => line.startsWith('ends'))
  expect(endings).toEqual([expect.stringContaining('another `backup follow` is writing to')])
})

test('merges and checks in a bucket add at most one request to 16 uploads', async () => {
  const storage = await createBucket()
  const { files, openBucket } = storage.access()
  const bucket = await openBucket('fake')
  const { start, run } = simulateAgent({ ...storage, access: () => ({ files, openBucket }) })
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
  const { start, run, logLines } = simulateAgent(storage)
  start()
  await run(2)
  await storage.access().files.remove(storage.path)
  await run(6)
  expect(logLines.at(-1)).toBe('ends: /backup was removed')
})
