// Tests, on a real etcd and on the bundled server, that a watch delivers every event once and in
// order regardless of connection failures. A proxy cuts each connection after a seeded random
// number of bytes. The history is too long for one connection, and writes continue while the watch
// catches up.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { connected, type Disposable } from '../../../support/clients/connecting.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { firstSeeds, repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

/**
 * The number of single puts, each with its own revision. The server sends at most 1000 revisions
 * per response.
 */
const putCount = repetitions({ always: 1100, all: 4000 })
/**
 * The number of multi-key transactions. Each is one revision, which must not be delivered in part.
 */
const txnCount = repetitions({ always: 100, all: 400 })
const keysPerTxn = 5
const liveCount = 50
const batchSize = 400

/**
 * The maximum number of bytes per connection, which is less than the history (about 180 or 700 kB
 * on the wire).
 */
const limitBytesMax = repetitions({ always: 140_000, all: 350_000 })

const prefix = 'watched/'
const range = { key: Buffer.from(prefix), range_end: Buffer.from('watched0') }

describeWithEtcd('a watch of a real etcd through connections that break', () => {
  defineResumeTests(startRealEtcd, firstSeeds(repetitions({ always: 1, all: 10 })))
})

describe('a watch of the bundled server through connections that break', () => {
  defineResumeTests(startEmbedded, repetitions({ always: [11], all: [11, 12, 13] }))
})

type RunningServer = { endpoint: string; port: number } & AsyncDisposable

function defineResumeTests(start: () => Promise<RunningServer>, seeds: readonly number[]): void {
  let etcd: RunningServer
  let direct: Disposable<Connection>
  /** The names of all keys that were written, in no particular order. */
  const written: string[] = []

  beforeAll(async () => {
    etcd = await start()
    direct = await connected(etcd.endpoint)
    const names = Array.from({ length: putCount }, (_, index) => `put ${index}`)
    const txns = Array.from({ length: txnCount }, (_, txn) =>
      Array.from({ length: keysPerTxn }, (_, index) => `txn ${txn} ${index}`),
    )
    // Write in batches, because a server that receives all puts at once may exceed its request
    // timeout.
    for (let at = 0; at < putCount; at += batchSize) {
      await Promise.all(names.slice(at, at + batchSize).map(put))
    }
    await Promise.all(txns.map(putInTxn))
  })
  afterAll(async () => {
    await direct?.close()
    await etcd?.[Symbol.asyncDispose]()
  })

  const keyValue = (name: string) => ({
    key: Buffer.from(prefix + name),
    value: Buffer.alloc(40, 'v'),
  })
  const put = async (name: string): Promise<void> => {
    await direct.kv.put(keyValue(name))
    written.push(name)
  }
  const putInTxn = async (names: readonly string[]): Promise<void> => {
    await direct.kv.txn({ success: names.map((name) => ({ request_put: keyValue(name) })) })
    written.push(...names)
  }

  test.each(seeds)('delivers every event exactly once and in order (seed %i)', async (seed) => {
    const random = seededRandom(seed)
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: etcd.port },
      nextLimitBytes: () => 1 + random(limitBytesMax),
    })
    await using connection = await connected(`127.0.0.1:${proxy.port}`)
    const live = Array.from({ length: liveCount }, (_, index) => `live ${seed} ${index}`)
    const last = `last ${seed}`
    let liveWrites: Promise<unknown> | undefined
    const names: string[] = []
    const revisions: bigint[] = []
    for await (const { events } of connection.watch({ ...range, start_revision: '1' })) {
      liveWrites ??= Promise.all(live.map(put)).then(() => put(last))
      for (const { kv } of events) {
        names.push(kv?.key.subarray(prefix.length).toString() ?? '')
        revisions.push(BigInt(kv?.mod_revision ?? 0))
      }
      if (names.at(-1) === last) break
    }
    await liveWrites

    expect(names.toSorted()).toEqual(written.toSorted())
    expect(revisions.every((revision, at) => revision >= (revisions[at - 1] ?? 0n))).toBe(true)
    expect(proxy.connectionCount).toBeGreaterThan(1)
  })
}
