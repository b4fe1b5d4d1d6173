// This helper runs a `Checkpointer` on a manual clock and an in-memory file system.

import { expect } from 'vitest'
import { createLineLog, silentLog } from '../../../src/platform/log.js'
import { systemRandom } from '../../../src/platform/random.js'
import { resolveServerConfig } from '../../../src/server/config.js'
import { MemberStats } from '../../../src/server/metrics/member-stats.js'
import { captureBuckets } from '../../../src/server/recovery/checkpoint.js'
import { Checkpointer } from '../../../src/server/recovery/checkpointer.js'
import { createEmptyState } from '../../../src/server/recovery/recover.js'
import { restoreState } from '../../../src/server/recovery/restore-state.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { createDatabase } from '../../../src/storage/bbolt/writer.js'
import type { Wal } from '../../../src/storage/wal/open.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { seededRandom } from '../../support/values/seeded-random.js'

export const db = '/snap/db'
export const megabyte = 1024 * 1024
/** The data of all entries, of which a checkpointer reads only the length. */
const zeros = Buffer.alloc(32 * megabyte)

/** Creates the state, files and checkpointer of a member without running a server. */
export async function createFixture({ entriesMax = 10_000 } = {}) {
  const clock = createManualClock()
  const files = new FakeFiles({ random: seededRandom(1) })
  const tokens = new SimpleTokens({ clock, random: systemRandom }, 300)
  const newState = () =>
    createEmptyState(resolveServerConfig({}), 1n, {
      clock,
      log: silentLog,
      random: systemRandom,
      tokens,
    })
  const state = newState()
  const { store } = state
  const snapshots: number[] = []
  const wal: Wal = {
    lastIndex: 0,
    save: async () => {},
    saveSnapshot: async ({ index }) => void snapshots.push(index),
    release: async () => {},
    close: async () => {},
  }
  let index = 0
  const position = () => ({ index, term: 1 })
  await files.makeDir('/snap')
  await createDatabase(db, captureBuckets(state, position()), { files })
  const metrics = new MemberStats({ clock, log: silentLog }, 100)
  const lines: string[] = []
  const logger = createLineLog('info', (line) => lines.push(JSON.parse(line).msg), clock.wall)
  const deps = { state, snapDir: '/snap', wal, files, clock, logger, stats: metrics, position }
  const checkpointer = new Checkpointer(deps, entriesMax, { database: 0, snapshot: 0 })

  /** Applies one entry that puts `count` keys, numbered from `firstKey`. */
  function put(count: number, value = Buffer.from('value'), firstKey = 0): void {
    const txn = store.begin()
    for (let at = 0; at < count; at++) txn.put(Buffer.from(`key ${firstKey + at}`), value, 0n)
    txn.end()
    applied(count * value.length)
  }
  function applied(bytes = 0): void {
    index++
    checkpointer.onApplied([{ Type: 0, Term: 1, Index: index, Data: zeros.subarray(0, bytes) }])
  }
  async function idleOneSecond(): Promise<void> {
    // Wait first, because time that passes during a checkpoint counts as its cost.
    await checkpointer.waitUntilIdle()
    clock.advance(1000)
    await checkpointer.waitUntilIdle()
  }
  /** Checks the file and restores the state from it, as a server does at startup. */
  async function restored() {
    expect((await checkDatabase(db, { files })).findings).toEqual([])
    const restoredState = newState()
    const at = await restoreState(db, restoredState, files)
    for (const _ of restoredState.store.compactionSteps()) void _
    return { ...at, store: restoredState.store }
  }
  async function expectSaved(): Promise<void> {
    const { store: restoredStore, index: at } = await restored()
    for (const _ of store.compactionSteps()) void _
    const described = [store, restoredStore].map((eachStore) => ({
      revision: eachStore.revision,
      compactRevision: eachStore.compactRevision,
      keys: eachStore.keyCount,
      bytes: eachStore.sizeBytes,
      hash: eachStore.hashKv(0).hash,
    }))
    expect(at).toBe(index)
    expect(described[1]).toEqual(described[0])
  }
  /** Returns the number of bytes written to disk while `work` runs. */
  async function measureWrittenBytes(work: () => Promise<unknown>): Promise<number> {
    files.spaceBytes = 1e12
    await work()
    return 1e12 - files.spaceBytes
  }
  const inode = async () => (await files.stat(db))?.inode
  const size = async () => (await files.stat(db))?.size ?? 0
  return {
    state,
    store,
    files,
    clock,
    checkpointer,
    snapshots,
    position,
    lines,
    put,
    applied,
    idleOneSecond,
    restored,
    expectSaved,
    measureWrittenBytes,
    inode,
    size,
  }
}
