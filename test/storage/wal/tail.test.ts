// Tests the search for the last byte of data in a sparse file on the real file system.
import { rm } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { findDataEnd } from '../../../src/storage/wal/tail.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'

test('finds a byte anywhere, also before it is synced', async () => {
  const { dir } = temporaryDir()
  onTestFinished(() => rm(dir, { recursive: true }))
  const file = `${dir}/segment`
  await using handle = await files.open(file, 'create')
  await handle.truncate(9_000_001)
  expect(await findDataEnd(file, files)).toBe(0)
  for (const offset of [0, 100, 2 ** 22 - 1, 2 ** 22, 8_500_000, 9_000_000]) {
    await handle.write([Buffer.of(1)], offset)
    expect(await findDataEnd(file, files)).toBe(offset + 1)
  }
})
