// Tests when a failed checkpoint is retried. Writes may be waiting for a checkpoint that found the
// disk full, so that checkpoint is retried sooner.
import { expect, test } from 'vitest'
import { createFixture } from './checkpointer-fixture.js'

test.each([
  ['ENOSPC', 500],
  ['EIO', 5000],
])('a checkpoint that fails with %s is retried after %i ms', async (code, delayMs) => {
  const fixture = await createFixture()
  const { files, clock, checkpointer } = fixture
  files.onSync = () => Promise.reject(Object.assign(new Error(code), { code }))
  fixture.put(1)
  await fixture.idleOneSecond()
  expect(clock.pending()).toEqual([delayMs])
  files.onSync = () => {}
  clock.advance(delayMs)
  await checkpointer.waitUntilIdle()
  await fixture.expectSaved()
})
