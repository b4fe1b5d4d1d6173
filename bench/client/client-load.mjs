// This script measures one client library in a separate process: its import time, memory use and
// throughput. It prints one line of JSON.
//
//     client-load.mjs tsctl|etcd3 ENDPOINT PREFIX COUNT
//
// The server must have COUNT keys under PREFIX, each written once. The watch measurement replays
// their events.
import { performance } from 'node:perf_hooks'

const [, , name, endpoint, prefix, count] = process.argv
const seconds = 1
const inFlight = 128
const value = 'v'.repeat(100)

/** Adapters that give both client libraries the same interface. */
const clients = {
  async tsctl() {
    const { Etcd } = await import('../../dist/client.js')
    return () => {
      const etcd = new Etcd(endpoint)
      return {
        get: (key) => etcd.get(key),
        put: (key) => etcd.put(key, value),
        async watch(onEvent) {
          for await (const change of etcd.watch(prefix, { fromRevision: 1 })) {
            if (onEvent(change.key)) return
          }
        },
        close: () => etcd.close(),
      }
    }
  },
  async etcd3() {
    const { Etcd3 } = await import('etcd3')
    return () => {
      const client = new Etcd3({ hosts: endpoint })
      return {
        get: (key) => client.get(key).string(),
        put: (key) => client.put(key).value(value).exec(),
        async watch(onEvent) {
          const watcher = await client.watch().prefix(prefix).startRevision(1).create()
          await new Promise((resolve) => {
            watcher.on('put', ({ key }) => onEvent(key.toString()) && resolve())
          })
          await watcher.cancel()
        },
        close: () => client.close(),
      }
    }
  },
}

/** Returns the calls per second with a fixed number of calls in flight. */
async function rate(call, atOnce) {
  const started = performance.now()
  const ended = started + seconds * 1000
  let calls = 0
  const work = async () => {
    while (performance.now() < ended) {
      await call(`bench/${calls++ % 1000}`)
    }
  }
  await Promise.all(Array.from({ length: atOnce }, work))
  return (calls * 1000) / (performance.now() - started)
}

const started = performance.now()
const open = await clients[name]()
const client = open()
await client.put('bench/first')
const firstMs = performance.now() - started

const result = { firstMs }
for (const kind of ['put', 'get']) {
  await rate(client[kind], inFlight) // warm-up
  result[`${kind}One`] = await rate(client[kind], 1)
  result[`${kind}Many`] = await rate(client[kind], inFlight)
}

const watched = performance.now()
let seen = 0
await client.watch(() => ++seen === Number(count))
result.events = (seen * 1000) / (performance.now() - watched)
result.megabytes = process.memoryUsage().rss / 2 ** 20
await client.close()
console.log(JSON.stringify(result))
