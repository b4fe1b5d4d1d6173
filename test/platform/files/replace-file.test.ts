// Tests that a replaced file is whole after a power failure at any point.
import { expect, test } from 'vitest'
import { replaceFile, replaceFileWith } from '../../../src/platform/files/replace-file.js'
import { FakeFiles, PowerFailure } from '../../support/disks/fake-files.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const [oldText, newText] = ['old', 'new'.repeat(1_000)]
const tempFile = '/state.next'

async function filesWithOldText(seed: number): Promise<FakeFiles> {
  const files = new FakeFiles({ random: seededRandom(seed) })
  await replaceFileWith('/state', Buffer.from(oldText), { files, tempFile })
  return files
}

test('a power failure leaves the old or the new content, and the new one after success', async () => {
  const outcomes = new Set<string>()
  for (let seed = 1; seed <= 100; seed++) {
    const files = await filesWithOldText(seed)
    files.powerFailsAfter(seed % 10)
    const hasSucceeded = await replaceFileWith('/state', Buffer.from(newText), { files, tempFile })
      .then(() => true)
      .catch((error) => {
        expect(error).toBeInstanceOf(PowerFailure)
        return false
      })
    files.crash()
    const text = (await files.readFile('/state')).toString()
    expect(hasSucceeded ? [newText] : [oldText, newText]).toContain(text)
    outcomes.add(text)
  }
  expect(outcomes.size).toBe(2)
})

test('a failed write keeps the old file and removes the temporary one', async () => {
  const files = await filesWithOldText(1)
  const replacing = replaceFile('/state', { files, tempFile }, async () => {
    await (await files.open(tempFile, 'create')).close()
    throw new Error('the source is damaged')
  })
  await expect(replacing).rejects.toThrow('the source is damaged')
  expect(await files.list('/')).toEqual(['state'])
  expect((await files.readFile('/state')).toString()).toBe(oldText)
})
