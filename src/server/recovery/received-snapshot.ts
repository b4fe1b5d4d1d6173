// This module receives a database snapshot from the leader and installs it, in three steps. INDEX
// is the Raft index of the snapshot:
//
//     1. the request body is written to INDEX.snap.db.part, which is renamed to INDEX.snap.db
//     2. Raft accepts the snapshot: the .snap file and a snapshot record in the WAL are written
//     3. the state is loaded from INDEX.snap.db, and that file is renamed to db
//
// A crash between the last two steps leaves a log that starts after the last entry in db. Recovery
// then finds INDEX.snap.db and renames it to db.

import type { Files } from '../../platform/files/files.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { Message, Snapshot } from '../../protocol/etcd/gen/raft.js'
import { fromRaftSnapshot, writeRaftSnapshot } from '../../storage/snap-file.js'
import { reconcileMembers } from '../membership/reconcile-members.js'
import type { Platform } from '../platform.js'
import type { LogPosition } from './checkpoint.js'
import type { RecoveredMember } from './recover.js'
import { adoptDatabase, receivedDbName, receivedDbSuffix, restoreState } from './restore-state.js'

const partialSuffix = '.part'

/**
 * Durably saves the body of a MsgSnap.
 * @throws if the body is cut off or cannot be saved
 */
type ReceiveDatabase = (message: Message, body: AsyncIterable<Buffer>) => Promise<void>

/**
 * Returns the function that saves received databases. A leader that has lost contact with this
 * member may send the same database again while the first copy is still being written. Both would
 * have the same file name, and a partial copy could be mistaken for a complete one. The second
 * transfer is therefore rejected, and the leader retries soon.
 */
export function createDatabaseReceiver(snapDir: string, files: Files): ReceiveDatabase {
  const filesInProgress = new Set<string>()
  return async ({ snapshot }, body) => {
    const file = `${snapDir}/${receivedDbName(snapshotIndexOf(snapshot))}`
    if (filesInProgress.has(file))
      throw new GeneralError('another copy of this snapshot is already being received')
    filesInProgress.add(file)
    try {
      await writeReceivedFile(file, body, files)
      await files.syncDir(snapDir)
    } finally {
      filesInProgress.delete(file)
    }
  }
}

async function writeReceivedFile(
  file: string,
  body: AsyncIterable<Buffer>,
  files: Files,
): Promise<void> {
  const partialFile = `${file}${partialSuffix}`
  await files.remove(partialFile)
  const handle = await files.open(partialFile, 'create')
  try {
    let position = 0
    for await (const chunk of body) {
      await handle.write([chunk], position)
      position += chunk.length
    }
    await handle.sync()
  } finally {
    await handle.close()
  }
  await files.rename(partialFile, file)
}

/**
 * Writes the .snap file, and then the snapshot record. The WAL may refer to a snapshot only after
 * its .snap file and its database are on disk.
 */
export async function saveSnapshot(
  snapshot: Snapshot,
  { snapDir, wal }: RecoveredMember,
  { files }: Platform,
): Promise<void> {
  if (snapDir === undefined || snapshot.metadata === undefined) return
  const { index, term, conf_state } = snapshot.metadata
  await writeRaftSnapshot(snapDir, snapshot, { files })
  await wal.saveSnapshot({ index, term, ...(conf_state ? { confState: conf_state } : {}) })
}

/**
 * Replaces the state and the database with a saved snapshot, and returns their new log position.
 */
export async function installSnapshot(
  snapshot: Snapshot,
  { snapDir, state, wal }: RecoveredMember,
  { files, log }: Platform,
): Promise<LogPosition> {
  if (snapDir === undefined)
    throw new GeneralError('cannot install a snapshot on a member without a data directory')
  const index = snapshotIndexOf(snapshot)
  // Take the term from the snapshot rather than from the database, because etcd 3.4 does not store
  // the term in its database.
  const term = snapshot.metadata?.term ?? 0
  await restoreState(`${snapDir}/${receivedDbName(index)}`, state, files)
  reconcileMembers(state.membership, fromRaftSnapshot(snapshot), [])
  await adoptDatabase(snapDir, index, files)
  await removeStaleDatabases(snapDir, index, files)
  await wal.release(index)
  log.info('applied snapshot', { 'snapshot-index': index })
  return { index, term }
}

/**
 * Removes unused and partial received databases up to `index`, because each can be as large as the
 * whole state.
 */
async function removeStaleDatabases(snapDir: string, index: number, files: Files): Promise<void> {
  const newestName = receivedDbName(index)
  for (const name of await files.list(snapDir)) {
    const [baseName] = name.split(partialSuffix)
    if (baseName?.endsWith(receivedDbSuffix) && baseName <= newestName) {
      await files.remove(`${snapDir}/${name}`)
    }
  }
}

const snapshotIndexOf = (snapshot: Snapshot | undefined): number => snapshot?.metadata?.index ?? 0
