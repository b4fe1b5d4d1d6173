// This program repeatedly acquires one lock and writes keys while it holds it. It may be killed or
// suspended at any point. `LockHolders` parses the lines that it prints:
//
//     held SESSION FROM TO   lock.lost was not aborted at some time between FROM and TO
//     wrote KEY              etcd acknowledged the write
//
// Times are milliseconds on the monotonic clock, which all processes share. The program exits when
// its standard input closes, because an orphan would write to the next server on that port.
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd } from 'tsctl/client'

const [endpoints = '', name = ''] = process.argv.slice(2)
const now = () => Number(process.hrtime.bigint()) / 1e6
const say = (line) => process.stdout.write(`${line}\n`)
/** Ignores failures, because members are killed during these calls and the caller retries. */
const tolerate = async (work) => {
  try {
    return await work()
  } catch {
    await sleep(50)
    return undefined
  }
}

process.stdin.on('end', () => process.exit()).resume()
const etcd = new Etcd({ endpoints: endpoints.split(','), timeout: '2s' })
for (let session = 1; ; session++) {
  const lock = await tolerate(() => etcd.lock('job', { ttl: '2s' }))
  if (lock === undefined) continue
  // This timer is almost always due, so it is among the first callbacks to run after a suspension.
  const looking = setInterval(() => {
    const from = now()
    if (!lock.lost.aborted) say(`held ${session} ${from} ${now()}`)
  }, 5)
  for (let step = 0; step < 20 && !lock.lost.aborted; step++) {
    const key = `by/${name}/${session}/${step}`
    const answer = await tolerate(() => etcd.put(key, 'kept'))
    if (answer !== undefined) say(`wrote ${key}`)
    await sleep(10)
  }
  clearInterval(looking)
  await tolerate(() => lock.release())
}
