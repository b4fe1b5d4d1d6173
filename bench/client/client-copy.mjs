// This script measures the client's key cache in a separate process: its memory use relative to the
// size of the data, and its read time relative to a `Map` of the same strings. It prints one line
// of JSON.
//
//     node --expose-gc client-copy.mjs ENDPOINT PREFIX
import { performance } from 'node:perf_hooks'
import { Etcd } from '../../dist/client.js'

const [, , endpoint, prefix] = process.argv
const readCount = 200_000

function memory() {
  // Collect twice, because objects freed by the first pass may have kept others alive.
  globalThis.gc()
  globalThis.gc()
  const { heapUsed, external, rss } = process.memoryUsage()
  return { used: heapUsed + external, rss }
}

/**
 * Returns the nanoseconds per read, as the best of three rounds. The keys are read in an order that
 * the CPU cannot predict.
 */
function nanosecondsOf(read, keys) {
  const times = [1, 2, 3].map(() => {
    const started = performance.now()
    for (let at = 0; at < readCount; at++) read(keys[(at * 7919) % keys.length])
    return ((performance.now() - started) * 1e6) / readCount
  })
  return Math.min(...times)
}

const etcd = new Etcd({ endpoints: endpoint, timeout: '60s' })
await etcd.put('bench/first', '')
const before = memory()
const cache = await etcd.cache(prefix)
const after = memory()
const map = new Map(cache)
const keys = [...map.keys()]
let data = 0
for (const [key, value] of map) data += key.length + value.length
const result = {
  data,
  used: after.used - before.used,
  rss: after.rss - before.rss,
  copyNs: nanosecondsOf((key) => cache.get(key), keys),
  mapNs: nanosecondsOf((key) => map.get(key), keys),
}
await etcd.close()
console.log(JSON.stringify(result))
