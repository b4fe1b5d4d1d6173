// Tests how the writer of a database overlaps with other work: it reports the failure of a write
// that runs in the background, and pauses once for each batch of items.
import { expect, test } from 'vitest'
import type { FileHandle } from '../../../src/platform/files/files.js'
import { planDatabase, writeDatabase } from '../../../src/storage/bbolt/writer.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { numberedItems } from '../../support/storage/bbolt-databases.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const createFile = () => new FakeFiles({ random: seededRandom(1) }).open('/db', 'create')

test('fails if any one write fails, although the later writes succeed', async () => {
  const buckets = [{ name: 'key', items: numberedItems(100, 3000) }]
  const ioError = new Error('input/output error')
  /** Returns the number of writes. */
  async function writeWith({ failingWrite }: { failingWrite?: number }): Promise<number> {
    await using handle = await createFile()
    let count = 0
    const write: FileHandle['write'] = (buffers, position) =>
      count++ === failingWrite ? Promise.reject(ioError) : handle.write(buffers, position)
    await writeDatabase({ ...handle, write }, buckets)
    return count
  }
  const writeCount = await writeWith({})
  // The file needs two chunks and the meta pages.
  expect(writeCount).toBeGreaterThanOrEqual(3)
  for (let failingWrite = 0; failingWrite < writeCount; failingWrite++)
    await expect(writeWith({ failingWrite }), `write ${failingWrite}`).rejects.toBe(ioError)
})

/** These items are slightly more than one batch. */
const smallItems = [{ name: 'key', items: numberedItems(1100, 1) }]

test('pauses after a batch of small items, not after each item', async () => {
  await using handle = await createFile()
  let pauseCount = 0
  await writeDatabase(handle, smallItems, { pause: async () => void pauseCount++ })
  expect(pauseCount).toBe(1)
})

test('lets the event loop run while it plans the layout', async () => {
  const events: string[] = []
  setImmediate(() => events.push('other work'))
  await planDatabase(smallItems)
  expect(events).toEqual(['other work'])
})
