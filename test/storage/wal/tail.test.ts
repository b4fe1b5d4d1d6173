// Tests the search for the last byte of data in a sparse file on the real file system.
import { rm } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { findDataEnd } from '../../../src/storage/wal/tail.js'
import { temporaryDir } from '../bbolt/databases.js'

test('finds a byte anywhere after the given offset, also before it is synced', async () => {
  const { dir } = await temporaryDir()
  onTestFinished(() => rm(dir, { recursive: true }))
  const file = `${dir}/segment`
  await using handle = await files.open(file, 'create')
  await handle.truncate(3_000_001)
  for (const offset of [99, 100, 2 ** 20 - 1, 2 ** 20, 2_500_000, 3_000_000]) {
    await handle.write([Buffer.of(1)], offset)
    expect(await findDataEnd(file, 100, files)).toBe(offset + 1)
    expect(await findDataEnd(file, offset + 9, files)).toBe(offset + 9)
  }
})
