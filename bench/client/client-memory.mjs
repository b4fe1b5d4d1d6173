// This script measures the memory that the client retains for finished watches and locks. It prints
// the heap size after each tenth of the run, which must stay flat.
//
//     node --expose-gc bench/client/client-memory.mjs watch|lock ENDPOINT COUNT
import { Etcd } from '../../dist/client.js'

const [, , kind, endpoints, count] = process.argv
const inFlight = 50

const etcd = new Etcd({ endpoints, timeout: '60s' })
const { signal } = new AbortController()

const jobs = {
  async watch(name) {
    const changes = etcd.watch(name, { signal })
    await changes.ready()
    await changes.return()
  },
  async lock(name) {
    await (await etcd.lock(name, { signal, timeout: '1h' })).release()
  },
}

for (let tenth = 1; tenth <= 10; tenth++) {
  let remaining = Number(count) / 10
  const work = async (_, worker) => {
    while (remaining-- > 0) await jobs[kind](`memory/${worker}`)
  }
  await Promise.all(Array.from({ length: inFlight }, work))
  globalThis.gc()
  globalThis.gc()
  const megabytes = (process.memoryUsage().heapUsed / 1e6).toFixed(1)
  console.log(`${(tenth * Number(count)) / 10} finished: ${megabytes} MB`)
}
await etcd.close()
