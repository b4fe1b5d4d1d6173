// saved-file.ts: an ordinary snapshot file of what a word names: a moment of a backup, an older
// revision of a snapshot file, the directory of a stopped member.
import path from 'node:path'
import type { Clock } from '../../platform/clock.js'
import { compactedBy, momentRecords } from '../backup/moment.js'
import type { Surroundings } from '../backup/place.js'
import { type SavedRecords, saveRecords } from '../backup/save-records.js'
import { openSnapshot } from '../snapshot/history.js'
import { openMemberRecords } from '../snapshot/member-records.js'
import { openRecords, type Records } from '../snapshot/records.js'
import { isBackup, momentIn } from './backup.js'
import { SourceError, tooNew, tooOld } from './source.js'
import { parseSource, type SourceWord } from './source-word.js'

interface Parts extends Surroundings {
  clock: Pick<Clock, 'wall'>
}

/** Undefined: the text names a file as it is, or nothing that there is. */
export async function backupWord(
  text: string,
  { files }: Pick<Parts, 'files'>,
): Promise<SourceWord | undefined> {
  const word = wordIn(text)
  if (word?.kind !== 'path') return undefined
  // Whoever opens it as a file says what is wrong with it.
  const isThere = await files.stat(text).catch(() => ({ isFile: true }))
  return !isThere?.isFile && (await isBackup(word.path, files)) ? word : undefined
}

/** Commands that take a file have errors of their own for what is none. */
function wordIn(text: string): SourceWord | undefined {
  try {
    return parseSource(text)
  } catch {
    return undefined
  }
}

/** Returns the revision. Throws SourceError, SnapshotError or CorruptionError. */
export async function saveFile(target: string, word: SourceWord, parts: Parts): Promise<number> {
  if (word.kind !== 'path') {
    throw new SourceError('name the cluster with --endpoints; its current state is saved')
  }
  const found = await opened(word, parts)
  try {
    await saveRecords(target, found, parts)
    return found.revision
  } finally {
    await found.records.close()
    await found.settings.close()
  }
}

type PathWord = SourceWord & { kind: 'path' }

async function opened(word: PathWord, parts: Parts): Promise<SavedRecords> {
  const { files } = parts
  if (await isBackup(word.path, files)) {
    const { store, moment } = await momentIn(parts, word)
    const compactRevision = await compactedBy(store, moment)
    const records = await momentRecords(store, moment)
    const open = () => store.open(moment.snapshot.file)
    const settings = await openSnapshot(records.file, { files: { open } })
    return { records, settings, revision: moment.revision, compactRevision }
  }
  if (word.time !== undefined) throw new SourceError(`${word.path} has revisions, but no times`)
  const isMember = (await files.stat(word.path))?.isDirectory === true
  const file = isMember ? path.join(word.path, 'member/snap/db') : word.path
  const records = await (isMember ? openMemberRecords : openRecords)(word.path, { files })
  const { compactRevision, lastRevision } = records
  const { revision = lastRevision } = word
  if (revision >= compactRevision && revision <= lastRevision) {
    return { records, settings: await openSnapshot(file, { files }), revision, compactRevision }
  }
  await records.close()
  const isOld = revision < compactRevision
  const name = word.path
  throw new SourceError(
    isOld ? tooOld(name, revision, compactRevision) : tooNew(name, revision, lastRevision),
  )
}

/** The records of a backup that backupWord() found. */
export async function backupRecords(word: SourceWord, parts: Parts): Promise<Records> {
  if (word.kind !== 'path') throw new SourceError('it is not a backup')
  const { store, moment } = await momentIn(parts, word)
  return momentRecords(store, moment)
}
