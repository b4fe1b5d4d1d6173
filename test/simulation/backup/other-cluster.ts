// This module mixes the files of another cluster's backup into a copy of the simulated one, and
// checks that no read passes that cluster's keys off as ours.

import assert from 'node:assert'
import { runBackupAgent } from '../../../src/data/backup/agent/backup-agent.js'
import { lastSegment } from '../../../src/data/backup/chain/chain.js'
import { openMomentRecords } from '../../../src/data/backup/read/moment.js'
import { openStore } from '../../../src/data/backup/store/open-store.js'
import { type MomentSpec, withMoment } from '../../../src/data/keyspace/backups/backup-moment.js'
import { silentLog } from '../../../src/platform/log.js'
import { VirtualTime } from '../virtual-time.js'
import { BackupCluster } from './cluster.js'
import { connectAgent } from './connection.js'
import { type Machine, SimulatedProcess } from './process.js'
import { assertState, modelHistoryOf, type Reader, readWrites, unlessRefused } from './reads.js'
import { type Contents, copyContents, createFolder } from './storage.js'

const otherClusterId = 2
const writeIntervalMs = 200

/** Backs up another cluster for a few seconds, on a time line of its own. */
export async function recordOtherBackup({ random, wall }: Machine): Promise<Contents> {
  const time = new VirtualTime()
  // The two backups must not have files of the same name, whose times are whole seconds.
  const startedAt = wall() + (random(2) === 0 ? -1 : 1) * 3_600_000
  const process = new SimulatedProcess({ time, random, wall: () => startedAt + time.now })
  const cluster = new BackupCluster(time, random)
  cluster.history.clusterId = otherClusterId
  const folder = await createFolder()
  const running = runBackupAgent({
    store: await openStore(folder.path, folder.access()),
    connection: await connectAgent(cluster, process),
    random: { below: random, bytes: () => Buffer.from('other') },
    snapshotEveryMs: 1,
    clock: process.clock,
    signal: new AbortController().signal,
    log: silentLog,
  })
  process.clock.every(writeIntervalMs, () => cluster.write())
  await Promise.race([running, time.runUntil(2000 + random(2000))])
  process.lifetime.end()
  return copyContents(folder)
}

/** A read of mixed files is refused, returns a state of our cluster, or warns. */
export async function checkMixedRead(reader: Reader, spec: MomentSpec): Promise<void> {
  const result = await unlessRefused(
    withMoment(reader, spec, async (resolved) => {
      await using records = await openMomentRecords(resolved.store, resolved.moment)
      return { ...resolved, writes: await readWrites(records) }
    }),
  )
  if (result === undefined) return
  const { history, moment, warnings, writes } = result
  if (lastSegment(history)?.header.clusterId === String(otherClusterId)) {
    assert(warnings.length > 0, "a read returns another cluster's keys without a warning")
    return
  }
  const position = { history: modelHistoryOf(history.id), revision: moment.revision }
  assertState(reader.cluster, position, writes)
}
