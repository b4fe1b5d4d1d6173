// These tests cover when `resetBeforeEach: 'idle'` resets the server, without a test runner.
import { expect, test } from 'vitest'
import { resetWhenIdle } from '../../../src/sdk/test-server/reset-hooks.js'

test('tests that begin together wait for one reset, and fail with it', async () => {
  let resetCount = 0
  const { onBegin, onEnd } = resetWhenIdle({
    findRestorers: () => new Set(),
    async reset() {
      if (++resetCount === 1) throw new Error('the first reset fails')
    },
  })
  const tests = [{}, {}]
  const results = await Promise.allSettled(tests.map(onBegin))
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  for (const ended of tests) onEnd(ended)
  await Promise.all(tests.map(onBegin))
  expect(resetCount).toBe(2)
})
