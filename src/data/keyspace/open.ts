// open.ts: the source that a word names. Only the code of that kind of source is loaded.

import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connection.js'
import type { KeyRange } from '../../connection/key-range.js'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import type { Surroundings } from '../backup/place.js'
import { bucketPlace } from '../s3/place.js'
import type { ClusterBackup } from './older-changes.js'
import { type Source, SourceError } from './source.js'
import { type OtherCluster, otherClusterIn, type SourceWord } from './source-word.js'

export interface OpenParts extends Surroundings {
  /** To the cluster that the flags name, or to another one. */
  connect(place?: OtherCluster): Promise<Connection>
  /** Of the cluster that the flags name. */
  endpoints(): Promise<readonly string[]>
  /** The context that they come from. */
  context?: string | undefined
  /** That of the cluster, if it has one. */
  backup?: ClusterBackup | undefined
  call: CallOptions
  clock: Clock
}

/** Throws SourceError for what is not there. A cluster is not asked before its first reading. */
export async function openSource(word: SourceWord, parts: OpenParts): Promise<Source> {
  if (word.kind === 'path') return pathSource(parts, word)
  if (word.time !== undefined) throw new SourceError(noTimes(word))
  const place = otherClusterIn(word)
  const connection = await parts.connect(place)
  const name = place === undefined ? await ownName(parts) : nameOf(place)
  const { clusterSource } = await import('./cluster.js')
  const { backup } = parts
  const olderChanges =
    backup &&
    (async (range: KeyRange, revision: number) => {
      const older = await import('./older-changes.js')
      return older.olderChanges({ ...parts, ...backup, connection }, range, revision)
    })
  const { revision } = word
  return clusterSource({ ...parts, connection }, { name, revision, olderChanges })
}

const nameOf = (place: OtherCluster): string =>
  'context' in place ? place.context : place.endpoints.join(',')

const ownName = async ({ context, endpoints }: OpenParts): Promise<string> =>
  context ?? (await endpoints()).join(',')

interface PathWord {
  path: string
  revision?: number
  time?: string
}

async function pathSource(parts: Surroundings & Pick<OpenParts, 'clock'>, word: PathWord) {
  const { files } = parts
  const { path, revision, time } = (await wholeName(word, files)) ?? word
  const { backupSource, isBackup } = await import('./backup.js')
  if (await isBackup(path, files)) return backupSource(parts, { path, revision, time })
  if (bucketPlace(path) !== undefined && (await files.stat(path))?.isDirectory) {
    throw new SourceError(`${path} is a folder without a backup: name a snapshot in it, or another`)
  }
  if (time === undefined) return fileSource(files, { path, revision })
  const problem = (await files.exists(path))
    ? `${path} has no times, only a backup made by \`backup follow\` has`
    : `${path}: no such file or directory`
  throw new SourceError(problem)
}

/** A file that is called like this, `@` included, is meant first. */
async function wholeName(word: PathWord, files: Files): Promise<PathWord | undefined> {
  const moment = word.time ?? word.revision
  const path = `${word.path}@${moment}`
  return moment !== undefined && (await files.exists(path)) ? { path } : undefined
}

async function fileSource(
  files: Files,
  { path, revision }: { path: string; revision: number | undefined },
): Promise<Source> {
  const { openExport } = await import('./open-export.js')
  const exported = await openExport(path, { files, mayLackFiles: false })
  if (exported === undefined)
    return (await import('./file.js')).fileSource({ files }, { path, revision })
  if (revision === undefined) return exported
  await exported.close()
  const problem = `${path} is an export, which has one revision`
  throw new SourceError(`${problem} (${await exported.revision()}): leave out @${revision}`)
}

/** A cluster knows revisions only. */
function noTimes(word: SourceWord): string {
  const place = otherClusterIn(word)
  const name = place === undefined ? 'this cluster' : nameOf(place)
  const advice = 'name its backup, as in --from FOLDER@14:05, or tie it to a context'
  return `${name} cannot say what there was at a time: ${advice}: context set NAME --backup FOLDER`
}
