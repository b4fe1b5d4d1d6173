// received-snapshot.ts: a database that a leader sent, from its arrival to its place.
//
//     body ──► INDEX.snap.db.part ──► INDEX.snap.db      before raft hears of the snapshot
//     raft takes it: .snap file, snapshot record in the log
//     state read from INDEX.snap.db, then the file becomes db
//
// A crash between the last two steps leaves a log that starts after the database: recovery finds
// INDEX.snap.db and puts it in its place.

import type { Files } from '../../platform/files.js'
import type { Message, Snapshot } from '../../protocol/etcd/gen/raft.js'
import { fromRaftSnapshot, writeRaftSnapshot } from '../../storage/snap-file.js'
import { reconcileMembers } from '../membership/reconcile-members.js'
import type { Platform } from '../platform.js'
import type { LogPosition } from './checkpoint.js'
import type { RecoveredMember } from './recover.js'
import { adoptDatabase, receivedDbName, receivedDbSuffix, restoreState } from './restore-state.js'

const partialSuffix = '.part'

/** Saves the body of a MsgSnap, lastingly. @throws when it broke off or cannot be saved */
type ReceiveDatabase = (message: Message, body: AsyncIterable<Buffer>) => Promise<void>

/**
 * A leader that has lost sight of this member may send the same database again while the first one
 * still goes to the disk. They would have the same name, and the half of one could pass for the
 * whole of the other; so the second is refused, and the leader asks again soon.
 */
export function databaseReceiver(snapDir: string, files: Files): ReceiveDatabase {
  const filesInProgress = new Set<string>()
  return async ({ snapshot }, body) => {
    const file = `${snapDir}/${receivedDbName(snapshotIndexOf(snapshot))}`
    if (filesInProgress.has(file)) throw new Error('this snapshot is being received already')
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

/** The log names a snapshot only after its file and its database are on disk. */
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

/** Replaces state and database by a snapshot that was saved; says where they stand now. */
export async function installSnapshot(
  snapshot: Snapshot,
  { snapDir, state, wal }: RecoveredMember,
  { files, log }: Platform,
): Promise<LogPosition> {
  if (snapDir === undefined) throw new Error('a snapshot came to a member without a directory')
  const index = snapshotIndexOf(snapshot)
  // Not the term that the database names: etcd 3.4 writes none.
  const term = snapshot.metadata?.term ?? 0
  await restoreState(`${snapDir}/${receivedDbName(index)}`, state, files)
  reconcileMembers(state.membership, fromRaftSnapshot(snapshot), [])
  await adoptDatabase(snapDir, index, files)
  await removeStaleDatabases(snapDir, index, files)
  await wal.release(index)
  log.info('applied snapshot', { 'snapshot-index': index })
  return { index, term }
}

/** Databases that raft had no use for, and parts of some: each is as large as the whole state. */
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
