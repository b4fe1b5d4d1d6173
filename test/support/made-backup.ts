// made-backup.ts: a backup of a running server as a follower would have written it, but with the
// times that a test or a picture wants.

import { openEnd } from '../../src/connection/key-range.js'
import { readChain } from '../../src/data/backup/chain.js'
import { positionOf } from '../../src/data/backup/cluster.js'
import { folderStore } from '../../src/data/backup/store.js'
import { takeSnapshot } from '../../src/data/backup/take-snapshot.js'
import { ChainWriter } from '../../src/data/backup/writer.js'
import { clusterSource } from '../../src/data/keyspace/cluster.js'
import { systemClock } from '../../src/platform/clock.js'
import { systemFiles } from '../../src/platform/files.js'
import { open } from '../data/keyspace/stores.js'

export interface MadeBackup {
  /** Writes every change since then; each came at its time, in milliseconds since 1970. */
  follow(timeOf: (revision: number) => number): Promise<void>
}

const compacted = -1
const call = { deadlineMs: 60_000 }

/** Takes the snapshot that it begins with, now; the folder has to be there. */
export async function madeBackup(folder: string, endpoint: string): Promise<MadeBackup> {
  const store = folderStore(folder, systemFiles)
  const connection = await open(endpoint)
  let now = 0
  const writer = new ChainWriter(store, await readChain(store), () => now)
  const file = await writer.create('db')
  const { signal } = new AbortController()
  const snapshot = await takeSnapshot(file, { store, connection, signal, wall: () => now })
  const { revision: after } = snapshot
  const followed = { connection, clock: systemClock }
  const { cluster, slack } = await positionOf(followed, { revision: after, known: undefined })
  return {
    async follow(timeOf) {
      const parts = { connection, clock: systemClock, call }
      const source = clusterSource(parts, { name: endpoint })
      now = timeOf(after)
      await writer.begin({ history: 'made up', cluster, slack, after, snapshot })
      await writer.heard({ time: now, revision: after, compacted })
      const all = { key: openEnd, range_end: openEnd }
      for await (const changes of source.changes(all)) {
        for (const change of changes.filter(({ revision }) => revision > after)) {
          const time = timeOf(change.revision)
          // The second before, nothing had happened yet.
          await writer.heard({ time: time - 1000, revision: change.revision - 1, compacted })
          now = time
          await writer.append([change], { isWhole: true })
          await writer.heard({ time, revision: change.revision, compacted })
        }
      }
      await writer.close()
      await source.close()
      await connection.close()
    },
  }
}
