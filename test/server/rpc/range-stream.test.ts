// Tests how much of the store a streamed range reads: each key once, regardless of later writes.
import { afterEach, expect, test, vi } from 'vitest'
import { RangeRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import { rangeChunks } from '../../../src/server/rpc/range-stream.js'
import { KeyIndex } from '../../../src/storage/mvcc/key-index.js'
import { Store } from '../../../src/storage/mvcc/store.js'
import { bytes } from '../../support/bytes.js'

const keyCount = 5000

/** Returns a store that has all keys at revision 2 and half of them at revision 3. */
function filledStore(): Store {
  const store = new Store()
  const filling = store.begin()
  for (let i = 0; i < keyCount; i++) filling.put(bytes(String(i + keyCount)), bytes('v'), 0n)
  filling.end()
  const deleting = store.begin()
  deleting.deleteRange(bytes('5'), bytes('75'))
  deleting.end()
  return store
}

afterEach(() => void vi.restoreAllMocks())

test.each([
  ['an old revision', 2, keyCount],
  ['the newest one, which is soon an old one', 3, keyCount / 2],
])('a stream of %s visits each key once and counts the keys once', (_name, revision, count) => {
  const store = filledStore()
  const lookups = vi.spyOn(KeyIndex.prototype, 'at')
  const key = Buffer.alloc(1)
  const request = RangeRequest.fromPartial({ key, range_end: key, revision: String(revision) })
  const sizes: number[] = []
  for (const { result } of rangeChunks(store, request, 100_000)) {
    sizes.push(result.items.length)
    if (sizes.length === 1) {
      const writing = store.begin()
      writing.put(bytes('x'), bytes('v'), 0n)
      writing.end()
    }
    if (sizes.length > 1 && result.count > 0) expect(result.count).toBe(count)
  }
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBe(count)
  expect(sizes.length).toBeGreaterThan(5)
  expect(lookups.mock.calls.length).toBeLessThanOrEqual(2 * keyCount + sizes.length)
})
