// This module stores a member's snapshot in a backup. The snapshot's revision is read from the file
// itself, because members may lag and no response from before or after the transfer identifies it
// reliably.

import { openDatabase } from '../../../storage/bbolt/reader.js'
import { receiveSnapshot } from '../../snapshot/file/save.js'
import { openRecords } from '../../snapshot/keys/records.js'
import type { BackupConnection } from '../cluster/cluster-queries.js'
import { readAuthState } from '../format/auth-state.js'
import type { SnapshotInfo } from '../format/segment-header.js'
import { readStoredDigest } from '../format/snapshot-checks.js'
import { type AppendOnlyFile, removeIfAllowed, type Store } from '../store/store.js'

interface TakeSnapshotDeps {
  store: Store
  connection: Pick<BackupConnection, 'snapshot'>
  signal: AbortSignal
  wall(): number
}

/** Streams a snapshot into `file` and closes it. The file is removed on failure. */
export async function takeSnapshot(
  file: AppendOnlyFile,
  { store, connection, signal, wall }: TakeSnapshotDeps,
): Promise<SnapshotInfo> {
  try {
    try {
      const writer = new BufferedWriter(file)
      await receiveSnapshot(connection.snapshot({ signal }), writer)
      await writer.flush()
      await file.sync()
    } finally {
      await file.close()
    }
    const { name, size } = file
    return { file: name, size, time: wall(), ...(await readSnapshotMetadata(store, name)) }
  } catch (error) {
    await removeIfAllowed(store, file.name)
    throw error
  }
}

/** Chunks are buffered up to this size to reduce the number of writes. */
const writeBufferBytes = 1024 * 1024

class BufferedWriter {
  readonly #file: AppendOnlyFile
  #chunks: Uint8Array[] = []
  #size = 0

  constructor(file: AppendOnlyFile) {
    this.#file = file
  }

  async write(data: Uint8Array): Promise<void> {
    this.#chunks.push(data)
    this.#size += data.length
    if (this.#size >= writeBufferBytes) await this.flush()
  }

  async flush(): Promise<void> {
    await this.#file.append(this.#chunks)
    this.#chunks = []
    this.#size = 0
  }
}

/** Reads only a few pages of the file. Throws SnapshotError or CorruptionError. */
export async function readSnapshotMetadata(
  store: Store,
  name: string,
): Promise<Pick<SnapshotInfo, 'revision' | 'compactRevision' | 'auth' | 'digest'>> {
  const files = { open: () => store.open(name) }
  const file = `${store.name}/${name}`
  const records = await openRecords(file, { files })
  await records.close()
  const { lastRevision: revision, compactRevision: compacted } = records
  await using database = await openDatabase(file, { files })
  const auth = await readAuthState(database)
  await using handle = await store.open(name)
  return { revision, compactRevision: compacted, auth, digest: await readStoredDigest(handle) }
}
