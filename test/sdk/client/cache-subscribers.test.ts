// This test checks that a subscriber of a cache drains a large backlog in linear time.
import { expect, onTestFinished, test, vi } from 'vitest'
import { CacheSubscribers } from '../../../src/sdk/client/cache-subscribers.js'

test('a backlog is drained in order and in one pass, also if it grows meanwhile', async () => {
  const subscribers = new CacheSubscribers<string>()
  const changes = subscribers.subscribe(undefined)
  const publish = (key: string) => subscribers.publish({ key, value: '', previous: undefined })
  const keys = Array.from({ length: 1000 }, (_, index) => String(index))
  keys.forEach(publish)
  // Each new iterator of a Map skips all deleted entries again, which takes quadratic time.
  const iterations = (['keys', 'values', 'entries'] as const).map((method) =>
    vi.spyOn(Map.prototype, method),
  )
  onTestFinished(() => void vi.restoreAllMocks())
  const reads = keys.map(() => changes.next())
  publish('0')
  reads.push(changes.next())
  expect(iterations.flatMap(({ mock }) => mock.calls)).toHaveLength(1)
  expect((await Promise.all(reads)).map(({ value }) => value?.key)).toEqual([...keys, '0'])
})
