// This module checks that a snapshot file of a backup is intact, and that it is the one that a
// segment header describes. The size does not show that: successive snapshots of a cluster usually
// have the same size, and each has a valid digest of its own.
import type { FileHandle } from '../../../platform/files/files.js'
import { SnapshotError } from '../../snapshot/errors.js'
import { digestSize, readDigest } from '../../snapshot/file/digest.js'
import { openRecords, type Records } from '../../snapshot/keys/records.js'
import { isUnreadableError, type Store } from '../store/store.js'
import type { SnapshotInfo } from './segment-header.js'

/** Opens the records of a snapshot file without any of these checks. */
export const openSnapshotRecords = (store: Store, name: string): Promise<Records> =>
  openRecords(`${store.name}/${name}`, { files: { open: () => store.open(name) } })

/** Throws SnapshotError if a snapshot is damaged or was replaced. */
export async function checkSnapshot(store: Store, snapshot: SnapshotInfo): Promise<void> {
  const [damage] = await findSnapshotDamage(store, snapshot)
  if (damage === undefined) return
  throw new SnapshotError(`${store.name}/${damage}`, { file: `${store.name}/${snapshot.file}` })
}

/** Reads the whole snapshot, and returns the reason why it is unusable, or an empty array. */
export async function findSnapshotDamage(store: Store, snapshot: SnapshotInfo): Promise<string[]> {
  const { file } = snapshot
  await using handle = await store.open(file)
  try {
    const { stored, computed } = await readDigest(handle)
    if (!stored?.equals(computed)) return [`${file} is damaged: its SHA-256 digest is wrong`]
    return await findReplacement(store, snapshot)
  } catch (error) {
    if (!isUnreadableError(error)) throw error
    return [`${file} is damaged: the disk cannot read it`]
  }
}

/**
 * Describes the problem if an intact snapshot file is not the one that the segment header records.
 * Only a small part of the file is read.
 */
export async function findReplacement(store: Store, snapshot: SnapshotInfo): Promise<string[]> {
  const { file, digest } = snapshot
  if (digest !== undefined) {
    await using handle = await store.open(file)
    return (await readStoredDigest(handle)) === digest ? [] : [replacedText(snapshot)]
  }
  // Early tsctl releases recorded no digest.
  await using records = await openSnapshotRecords(store, file)
  return hasRecordedRevisions(records, snapshot) ? [] : [replacedText(snapshot)]
}

export const hasRecordedRevisions = (records: Records, snapshot: SnapshotInfo): boolean =>
  records.lastRevision === snapshot.revision && records.compactRevision === snapshot.compactRevision

export const replacedText = ({ file, revision }: SnapshotInfo): string =>
  `${file} is not the snapshot that was taken at revision ${revision}`

/** Returns the digest at the end of a snapshot, in hexadecimal. */
export async function readStoredDigest(handle: FileHandle): Promise<string> {
  const digest = Buffer.alloc(digestSize)
  await handle.read(digest, (await handle.size()) - digestSize)
  return digest.toString('hex')
}
