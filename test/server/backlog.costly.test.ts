// Tests that a member that applies many entries at once needs no more memory than it would if they
// arrived one by one. The sizes are the store's own estimates.
import { cp } from 'node:fs/promises'
import path from 'node:path'
import { expect, test, vi } from 'vitest'
import * as rpc from '../../src/protocol/etcd/gen/rpc.js'
import { requestField } from '../../src/server/proposer.js'
import type { ServiceDeps } from '../../src/server/rpc/service-deps.js'
import { Store } from '../../src/storage/mvcc/store.js'
import { testDir } from '../support/disks/test-dirs.js'
import { repetitions } from '../support/runner/repetitions.js'
import { copyLiveDataDir, startEmbedded } from '../support/servers/embedded.js'

const txnsPerRound = 40
const rounds = repetitions({ always: [0, 1, 2], all: [0, 1, 2, 3, 4] })

/** Returns the proposals that write 4,000 keys, delete them and compact. */
function roundOf({ proposer }: ServiceDeps, round: number): (() => Promise<unknown>)[] {
  const txns = Array.from({ length: txnsPerRound }, (_, txn) => {
    const success = Array.from({ length: 100 }, (_, at) => ({
      request_put: { key: Buffer.from(`/${round}/${txn}/${at}`.padEnd(40)) },
    }))
    const request = rpc.TxnRequest.encode(rpc.TxnRequest.fromPartial({ success })).finish()
    return () => proposer.propose(requestField.txn, request)
  })
  const range = { key: Buffer.from('/'), range_end: Buffer.from('0'), prev_kv: false }
  const deletion = rpc.DeleteRangeRequest.encode(range).finish()
  const revision = String(1 + (round + 1) * (txnsPerRound + 1))
  const compaction = rpc.CompactionRequest.encode({ revision, physical: true }).finish()
  const compact = async () => {
    const outcome = await proposer.propose(requestField.compaction, compaction)
    if (outcome.kind === 'compaction') await outcome.removed
  }
  return [...txns, () => proposer.propose(requestField.deleteRange, deletion), compact]
}

/** Returns the largest heap use that any store has after a write while `work` runs. */
async function peakHeapBytes(work: () => Promise<unknown>): Promise<number> {
  let peakBytes = 0
  const { begin } = Store.prototype
  const observed = new Set<Store>()
  using _spy = vi.spyOn(Store.prototype, 'begin').mockImplementation(function (this: Store) {
    if (!observed.has(this)) {
      observed.add(this)
      this.onChange(() => {
        peakBytes = Math.max(peakBytes, this.memory.heapBytes)
      })
    }
    return begin.call(this)
  })
  await work()
  return peakBytes
}

test('replaying the log needs no more memory than the running member did', async () => {
  const dataDir = testDir()
  await using live = await startEmbedded({ config: { unsafeNoFsync: true } })
  const emptyDatabase = path.join(dataDir, 'empty.db')
  await cp(live.dbFile, emptyDatabase)
  const { service } = live.server
  const liveBytes = await peakHeapBytes(async () => {
    for (const propose of rounds.flatMap((round) => roundOf(service, round))) await propose()
  })
  await copyLiveDataDir(live.dataDir, dataDir)
  await cp(emptyDatabase, path.join(dataDir, 'member/snap/db'))

  const replayBytes = await peakHeapBytes(async () => {
    await using replayed = await startEmbedded({ dataDir })
    expect(replayed.server.service.store.revision).toBe(service.store.revision)
  })
  expect(replayBytes).toBeGreaterThan(0.9 * liveBytes)
  expect(replayBytes).toBeLessThan(1.2 * liveBytes)
})

test('a burst of entries stays within the memory budget, and raises no alarm', async () => {
  await using embedded = await startEmbedded({ config: { unsafeNoFsync: true } })
  const { service } = embedded.server
  // This leaves 2.6 MB for keys, which is enough for one round.
  Object.assign(service.memory.limits, { heapBytes: (24 * 1024 * 1024 + 2.6e6) / 0.85 })
  const burst = rounds.flatMap((round) => roundOf(service, round))
  const peakBytes = await peakHeapBytes(() => Promise.all(burst.map((propose) => propose())))
  expect(peakBytes).toBeLessThan(2.6e6)
  expect(service.alarms.list()).toEqual([])
})
