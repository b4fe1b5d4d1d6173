// Tests that a linked controller follows its sources, and leaves nothing attached to them.
import { getEventListeners } from 'node:events'
import { expect, test } from 'vitest'
import { LinkedAbortController } from '../../../src/platform/abort/linked-abort.js'

test('a source aborts the controllers that follow it, with its reason', () => {
  const [source, other] = [new AbortController(), new AbortController()]
  const earlier = new LinkedAbortController(other.signal, undefined, source.signal)
  source.abort('why')
  const later = new LinkedAbortController(other.signal, source.signal)
  expect([earlier.signal.reason, later.signal.reason]).toEqual(['why', 'why'])
  expect(getEventListeners(other.signal, 'abort')).toEqual([])
})

test('controllers share one listener, which the last one removes', () => {
  const { signal } = new AbortController()
  const links = Array.from({ length: 20 }, () => new LinkedAbortController(signal))
  for (const link of links) {
    expect(getEventListeners(signal, 'abort')).toHaveLength(1)
    link.abort()
  }
  expect([signal.aborted, getEventListeners(signal, 'abort')]).toEqual([false, []])
})
