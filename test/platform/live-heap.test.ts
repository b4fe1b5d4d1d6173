// Tests that the measured heap includes live objects, and no longer includes them once released.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { watchLiveHeap } from '../../src/platform/live-heap.js'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

test('the measurement follows the objects that survive garbage collections', async () => {
  const liveBytes = watchLiveHeap()
  const collectUntil = async (isDone: () => boolean) => {
    while (!isDone()) {
      collectGarbage()
      await new Promise(setImmediate)
    }
  }
  await collectUntil(() => liveBytes() > 0)
  const before = liveBytes()
  const held = [Array.from({ length: 4_000_000 }, () => 0.5)]
  await collectUntil(() => liveBytes() > before + 20e6)
  held.pop()
  await collectUntil(() => liveBytes() < before + 10e6)
  expect(liveBytes()).toBeGreaterThan(0)
})
