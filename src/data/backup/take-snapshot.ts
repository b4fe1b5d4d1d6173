// take-snapshot.ts: stores a snapshot of a member in a backup. What it is of stands in the file
// itself: members may lag, and no answer from before or after can tell.

import { openDatabase } from '../../storage/bbolt/reader.js'
import { authKey, decodeFlag, decodeUint64 } from '../../storage/schema.js'
import { openRecords } from '../snapshot/records.js'
import { receive } from '../snapshot/save.js'
import type { SnapshotNote } from './begin.js'
import type { FollowedCluster } from './cluster.js'
import type { GrowingFile, Store } from './store.js'

interface Taking {
  store: Store
  connection: Pick<FollowedCluster, 'snapshot'>
  signal: AbortSignal
  wall(): number
}

/** Fills the file and closes it. When that fails, the file is gone. */
export async function takeSnapshot(
  file: GrowingFile,
  { store, connection, signal, wall }: Taking,
): Promise<SnapshotNote> {
  try {
    try {
      const gathering = new Gathering(file)
      await receive(connection.snapshot({ signal }), gathering)
      await gathering.flush()
      await file.sync()
    } finally {
      await file.close()
    }
    const { name, size } = file
    return { file: name, size, time: wall(), ...(await contentOf(store, name)) }
  } catch (error) {
    await store.remove(file.name)
    throw error
  }
}

/** A write should be worth its call. */
const writeSize = 1024 * 1024

class Gathering {
  readonly #file: GrowingFile
  #parts: Uint8Array[] = []
  #size = 0

  constructor(file: GrowingFile) {
    this.#file = file
  }

  async write(data: Uint8Array): Promise<void> {
    this.#parts.push(data)
    this.#size += data.length
    if (this.#size >= writeSize) await this.flush()
  }

  async flush(): Promise<void> {
    await this.#file.append(this.#parts)
    this.#parts = []
    this.#size = 0
  }
}

async function contentOf(
  store: Store,
  name: string,
): Promise<Pick<SnapshotNote, 'revision' | 'compacted' | 'auth'>> {
  const files = { open: () => store.open(name) }
  const file = `${store.name}/${name}`
  const records = await openRecords(file, { files })
  await records.close()
  const { lastRevision: revision, compactRevision: compacted } = records
  await using database = await openDatabase(file, { files })
  const enabled = await database.get('auth', authKey.enabled)
  const authRevision = await database.get('auth', authKey.revision)
  const auth = {
    isEnabled: enabled !== undefined && decodeFlag(enabled) === true,
    revision: (authRevision && decodeUint64(authRevision)) ?? 0,
  }
  return { revision, compacted, auth }
}
