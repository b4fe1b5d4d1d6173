// This module writes a backup of a running server as the backup agent would, but with timestamps
// chosen by a test or a screenshot script.

import { ChainWriter } from '../../../src/data/backup/agent/chain-writer.js'
import { takeSnapshot } from '../../../src/data/backup/agent/take-snapshot.js'
import { readChain } from '../../../src/data/backup/chain/chain.js'
import { fetchClusterPosition } from '../../../src/data/backup/cluster/history-checks.js'
import { createFolderStore } from '../../../src/data/backup/store/store.js'
import { createClusterSource } from '../../../src/data/keyspace/sources/cluster-source.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import { open } from '../clients/connecting.js'

export interface SyntheticBackup {
  /**
   * Writes every change since the snapshot. `timeOf` returns the time of a revision in milliseconds
   * since the Unix epoch.
   */
  follow(timeOf: (revision: number) => number): Promise<void>
}

const compacted = -1
const call = { deadlineMs: 60_000 }

/** Takes the initial snapshot immediately. The folder must exist. */
export async function startSyntheticBackup(
  folder: string,
  endpoint: string,
  history = 'made up',
): Promise<SyntheticBackup> {
  const store = createFolderStore(folder, systemFiles)
  const connection = await open(endpoint)
  let now = 0
  const writer = new ChainWriter(store, await readChain(store), () => now)
  const file = await writer.createFile('db')
  const { signal } = new AbortController()
  const snapshot = await takeSnapshot(file, { store, connection, signal, wall: () => now })
  const { revision: after } = snapshot
  const followed = { connection, clock: systemClock }
  const { clusterId, appliedIndexOffset } = await fetchClusterPosition(followed, {
    revision: after,
    recorded: undefined,
  })
  return {
    async follow(timeOf) {
      const deps = { connection, clock: systemClock, call }
      const source = createClusterSource(deps, { name: endpoint })
      now = timeOf(after)
      await writer.startSegment({
        history,
        clusterId,
        appliedIndexOffset,
        after,
        snapshot,
      })
      await writer.appendSample({ time: now, revision: after, compactRevision: compacted })
      const all = { key: openEnd, range_end: openEnd }
      for await (const changes of source.changes(all)) {
        for (const change of changes.filter(({ revision }) => revision > after)) {
          const time = timeOf(change.revision)
          // Record that the change had not yet happened one second earlier.
          await writer.appendSample({
            time: Math.max(now, time - 1000),
            revision: change.revision - 1,
            compactRevision: compacted,
          })
          now = time
          await writer.append([change], { isComplete: true })
          await writer.appendSample({ time, revision: change.revision, compactRevision: compacted })
        }
      }
      await writer.close()
      await source.close()
      await connection.close()
    },
  }
}
