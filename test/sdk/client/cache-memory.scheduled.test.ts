// These tests measure the memory of a cache. They need full garbage collections, and many keys, so
// that their size exceeds the variation of the heap.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { PackedMap } from '../../../src/sdk/client/packed-map.js'
import { onBothServers } from './on-both-servers.js'

onBothServers((on) => {
  test('the cache uses at most twice the size of its keys and values in memory', async () => {
    const value = 'v'.repeat(100)
    const names = Array.from({ length: 20_000 }, (_, at) => `large/${at}`)
    for (let at = 0; at < names.length; at += 100) {
      const txn = on.etcd.txn()
      txn.then((t) => names.slice(at, at + 100).map((name) => t.put(name, value)))
      await txn.commit()
    }
    const before = usedMemoryBytes()
    await using cache = await on.etcd.cache('large/')
    expect(cache.size).toBe(names.length)
    expect(usedMemoryBytes() - before).toBeLessThan(
      2 * names.length * ('large/12345'.length + value.length),
    )
  })
})

test('`PackedMap` does not leak memory when keys are appended at the end and deleted at the front', () => {
  const packed = new PackedMap<string>()
  const text = Buffer.from('x')
  const bytesAfter = (count: number): number => {
    for (let left = count; left > 0; left--) {
      const at = packed.revisionOf('at') + 1
      packed.set('at', at, { text })
      packed.set(`job/${100_000 + at}`, at, { text })
      packed.delete(`job/${100_000 + at - 100}`)
    }
    // The first collection is still freeing memory on another thread when it returns; the second
    // waits for it.
    collectGarbage()
    collectGarbage()
    return process.memoryUsage().arrayBuffers
  }
  const before = bytesAfter(1000)
  expect(bytesAfter(40_000) - before).toBeLessThan(20_000)
})

setFlagsFromString('--expose-gc')
const collectGarbage: () => void = runInNewContext('gc')

function usedMemoryBytes(): number {
  // Objects that the first collection frees may still hold other memory.
  collectGarbage()
  collectGarbage()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}
