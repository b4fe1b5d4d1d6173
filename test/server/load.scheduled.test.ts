// A scaled-down version of the watcher benchmark. It holds watchers and leases during a stream of
// writes, includes a client that does not read, and checks what remains in memory afterwards.
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { systemClock } from '../../src/platform/time/clock.js'
import { AdvancingClock } from '../../src/sdk/test-server/clock.js'
import { SmallWindowClient } from '../support/network/small-window-client.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'
import {
  compact,
  grantAll,
  KeepAlive,
  type KeyInterval,
  LoadClient,
  revokeAll,
  WatchCall,
  type Write,
  WriteLog,
  writeAll,
} from '../support/workloads/load.js'

const prefixCount = 20
const keysPerPrefix = 25
const inFlight = 64

const prefix = (index: number): string => `load/${String(index).padStart(2, '0')}/`
const intervalOf = (index: number): KeyInterval => ({
  key: prefix(index),
  end: prefix(index).replace(/\/$/, '0'),
})
const everything: KeyInterval = { key: 'load/', end: 'load0' }

/**
 * Returns write number `number`. The writes cycle through the keys, and every tenth one is a
 * deletion.
 */
function write(number: number): Write {
  const index = (number * 7) % (prefixCount * keysPerPrefix)
  const key = `${prefix(index % prefixCount)}${Math.floor(index / prefixCount)}`
  return { key, value: number % 10 === 9 ? undefined : `${number} ${'v'.repeat(100)}` }
}

const leaseIds = (count: number): bigint[] =>
  Array.from({ length: count }, (_, at) => BigInt(at + 1))

/**
 * Long enough that no lease expires however slow the writes are. The tests advance the clock
 * instead.
 */
const ttlSeconds = 3_600

let clock: AdvancingClock
let server: EmbeddedServer
let client: LoadClient
let account: WriteLog
beforeEach(async () => {
  clock = new AdvancingClock(systemClock)
  server = await startEmbedded({ storage: 'memory', clock })
  client = new LoadClient(server.port, 4)
  account = new WriteLog()
})
afterEach(async () => {
  await client?.close()
  await server?.[Symbol.asyncDispose]()
})

/** Opens half of the watchers on a stream each, and the other half ten per stream. */
async function openWatchers(count: number): Promise<WatchCall[]> {
  const intervals = Array.from({ length: count }, (_, at) => intervalOf(at % prefixCount))
  const calls: WatchCall[] = []
  for (let at = 0; at < count / 2; at++) {
    calls.push(await WatchCall.open(client, account, intervals.slice(at, at + 1)))
  }
  for (let at = count / 2; at < count; at += 10) {
    calls.push(await WatchCall.open(client, account, intervals.slice(at, at + 10)))
  }
  return calls
}

const faults = (calls: readonly WatchCall[]) =>
  calls.flatMap(({ watched }) => watched.map((each) => each.findMismatch())).filter(Boolean)

/**
 * Yields to the event loop until the condition holds. The test timeout ends the wait if it never
 * does.
 */
async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await new Promise((resolve) => setImmediate(resolve))
}

describe('100 watchers and 1000 leases during 5000 writes', () => {
  test('no event or lease is lost, and a client that does not read blocks no others and catches up later', async () => {
    const { hub, lessor } = server.server.service
    const ids = leaseIds(1000)
    await grantAll(client, ids, ttlSeconds)
    const keepAlive = new KeepAlive(client, ids, 4)
    const narrow = new SmallWindowClient(server.port)
    try {
      const slow = await WatchCall.open(narrow, account, [everything])
      const calls = await openWatchers(100)
      calls.push(await WatchCall.open(client, account, [everything]))
      for (const call of calls) call.read()
      const rounds: Promise<bigint[]>[] = []
      let writtenCount = 0
      await writeAll(client, account, {
        count: 5000,
        inFlight,
        write,
        onWritten: () => {
          if (++writtenCount % 1000 === 0) rounds.push(keepAlive.round())
        },
      })
      await Promise.all(calls.map((call) => call.complete(account)))

      // The reading clients have received everything; the slow client has received only `created`.
      expect(faults(calls)).toEqual([])
      expect(slow.watched[0]?.count).toBe(0)
      expect(hub.unsyncedCount).toBe(1)
      expect((await Promise.all(rounds)).flat()).toEqual([])
      expect(lessor.size).toBe(1000)

      slow.read()
      await slow.complete(account)
      expect(faults([slow])).toEqual([])
      await until(() => hub.unsyncedCount === 0)
      for (const call of [...calls, slow]) call.close()
      await until(() => hub.watcherCount === 0)
    } finally {
      keepAlive.close()
      await narrow.close()
    }
  })
})

test('of 1000 leases, the renewed ones keep their keys and the others expire', async () => {
  const { store, lessor } = server.server.service
  const ids = leaseIds(1000)
  const [renewed, unrenewed] = [
    ids.filter((id) => id % 2n === 0n),
    ids.filter((id) => id % 2n > 0n),
  ]
  await grantAll(client, ids, ttlSeconds)
  // Attach five keys to each lease, and 500 more to the last lease that is not renewed.
  await writeAll(client, account, {
    count: 5000,
    inFlight,
    write: (number) => ({ key: `leased/${number}`, value: 'v', lease: ids[number % 1000] ?? 0n }),
  })
  const lastUnrenewed = unrenewed.at(-1) ?? 0n
  await writeAll(client, account, {
    count: 500,
    inFlight,
    write: (number) => ({ key: `many/${number}`, value: 'v', lease: lastUnrenewed }),
  })
  const call = await WatchCall.open(client, account, [{ key: 'leased/', end: 'many0' }])
  call.read()
  const keepAlive = new KeepAlive(client, renewed, 4)
  clock.shift((ttlSeconds * 1_000 * 2) / 3)
  expect(await keepAlive.round()).toEqual([])
  clock.shift((ttlSeconds * 1_000 * 2) / 3)
  clock.runDueTimers()
  await call.waitForEvents(2500 + 500)

  // Each lease deletes its keys in one revision, so there are 500 revisions in addition to those of
  // the puts.
  await until(() => lessor.size === 500)
  expect(lessor.leaseIds().toSorted()).toEqual(renewed.toSorted())
  expect(store.keyCount).toBe(2500)
  expect(store.revision).toBe(1 + 5500 + 500)
  expect(await keepAlive.round()).toEqual([])
  keepAlive.close()
  const expired = new KeepAlive(client, unrenewed, 4)
  expect((await expired.round()).length).toBe(500)
  expired.close()
  call.close()
})

test('compaction returns the store to its previous size after 3000 writes to the same keys', async () => {
  const { store, hub, lessor, size } = server.server.service
  const keyCount = prefixCount * keysPerPrefix
  const put = (number: number) => ({ ...write(number), value: 'v'.repeat(100) })
  const measure = async () => {
    await writeAll(client, account, { count: keyCount, inFlight, write: put })
    await compact(client, account)
    await until(() => store.finishedCompactRevision === store.compactRevision)
    return {
      records: store.recordCount,
      keys: store.keyCount,
      pages: size.inUseBytes,
      watchers: hub.watcherCount,
      leases: lessor.size,
    }
  }
  const baseline = await measure()
  expect(baseline).toMatchObject({ records: keyCount, keys: keyCount, watchers: 0, leases: 0 })

  const ids = leaseIds(100)
  await grantAll(client, ids, ttlSeconds)
  account = new WriteLog() // Records the events that the watchers must receive.
  const calls = await openWatchers(20)
  for (const call of calls) call.read()
  const leased = (number: number) => ({ ...write(number), lease: ids[number % 100] ?? 0n })
  await writeAll(client, account, { count: 3000, inFlight, write: leased })
  await Promise.all(calls.map((call) => call.complete(account)))
  expect(store.recordCount).toBeGreaterThan(3000)
  await revokeAll(client, ids)
  for (const call of calls) call.close()
  await until(() => hub.watcherCount === 0)
  expect(await measure()).toEqual(baseline)
})
