// This module finds deleted objects that an export with --deleted does not select by itself: the
// dependents of a deleted object, and the objects that were deleted just before their container.

import { errorMessage } from '../../../platform/error-message.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { isEncrypted } from '../../kubernetes/envelope.js'
import { collectDependents } from '../../kubernetes/manifest/dependents.js'
import { type ObjectSummary, summarizeObject } from '../../kubernetes/manifest/selection.js'
import { tryParseObject } from '../../kubernetes/stored-object.js'
import { type DeletedKeys, type Deletion, findDeletedKeys } from '../deleted/deleted-keys.js'
import { type KeyDirectory, SourceError } from '../sources/source.js'
import { type ExportNotices, type ExportScope, possibleRoots } from './scope.js'

export interface DeletedObject {
  readonly key: Buffer
  readonly createRevision: number
  readonly deletion: Deletion
  /** It is undefined if the object cannot be decrypted. */
  readonly summary: ObjectSummary | undefined
}

/** How long before a deletion others count as a part of it. Only a backup records times. */
const relatedPeriod = '1h'

/** Returns whether an object is lost unless it is exported, even if its owner returns. */
export const needsRestoring = ({ summary }: DeletedObject): boolean =>
  summary === undefined ||
  (!summary.isGenerated && !summary.isFinished && (summary.holdsData || !summary.creator))

/** Keys with a lease are skipped: they are Events and the like, which expire by design. */
async function summarizeDeleted(
  deleted: DeletedKeys,
  { keys }: ExportScope,
  isWanted: (kv: KeyValueView) => boolean = () => true,
): Promise<DeletedObject[]> {
  const objects: DeletedObject[] = []
  for await (const batch of deleted.read()) {
    for (const { kv, deletion } of batch) {
      if (kv.lease !== 0n || !isWanted(kv)) continue
      const object = tryParseObject(kv, keys)
      if (object === undefined && !isEncrypted(kv.value)) continue
      const summary = object && summarizeObject(object)
      const createRevision = Number(kv.createRevision)
      objects.push({ key: Buffer.from(kv.key), createRevision, deletion, summary })
    }
  }
  return objects
}

interface RelatedQuery {
  readonly directory: KeyDirectory
  /** The time of the deletion to which the others may belong. */
  readonly time: Deletion['time']
  /** Names the wanted objects in a warning. */
  readonly label: string
}

/** The search only adds to an export, so a failure is a warning. */
async function searchRelated(
  notices: ExportNotices,
  { source }: ExportScope,
  { directory, time, label }: RelatedQuery,
): Promise<DeletedKeys | undefined> {
  const since = time && { time: relatedPeriod }
  try {
    return await findDeletedKeys(source, {
      directory,
      since,
      now: time?.from ?? 0,
      withValues: true,
    })
  } catch (error) {
    if (!(error instanceof SourceError || isEtcdError(error, 'permissionDenied'))) throw error
    notices.warning(
      `the export may lack ${label}, because the search failed: ${errorMessage(error)}`,
    )
    return undefined
  }
}

export interface EarlierQuery extends Omit<RelatedQuery, 'directory'> {
  /** The last revision before the deletion of the container began. */
  readonly revision: number
  isContent(key: Buffer): boolean
}

/** Returns the contents of a namespace or a definition that were deleted shortly before it. */
export async function findEarlierDeletions(
  notices: ExportNotices,
  scope: ExportScope,
  { revision, isContent, ...query }: EarlierQuery,
): Promise<DeletedObject[]> {
  const deleted = await searchRelated(notices, scope, { ...query, directory: scope.directory })
  const objects = deleted ? await summarizeDeleted(deleted, scope, ({ key }) => isContent(key)) : []
  return objects.filter(({ deletion }) => deletion.revisionBefore < revision)
}

/** Returns the latest of the revisions at which the most of `objects` existed, and their number. */
export function findFullestRevision(objects: readonly DeletedObject[]): {
  revision: number
  count: number
} {
  const steps = objects.flatMap(({ createRevision, deletion }) => [
    { revision: createRevision, change: 1 },
    { revision: deletion.revisionBefore, change: -1 },
  ])
  let fullest = { revision: 0, count: 0 }
  let count = 0
  for (const step of steps.sort((a, b) => a.revision - b.revision || b.change - a.change)) {
    if (step.change < 0 && count >= fullest.count) fullest = { revision: step.revision, count }
    count += step.change
  }
  return fullest
}

export interface DeletedDependents {
  /** The deleted keys of the whole cluster. */
  readonly deleted: DeletedKeys
  /** Those of them that the export needs. */
  readonly keys: readonly Buffer[]
}

/** Finds what the garbage collector has deleted with the objects of `deletedOwners`. */
export async function findDeletedDependents(
  notices: ExportNotices,
  scope: ExportScope,
  deletedOwners: DeletedKeys,
): Promise<DeletedDependents | undefined> {
  const { prefix } = scope.directory
  const [root = '', ...descendants] = possibleRoots(prefix)
  if (prefix.length === 0 || descendants.length === 0) return undefined
  const owners = await summarizeDeleted(deletedOwners, scope)
  const [first] = owners.toSorted((a, b) => a.deletion.revisionBefore - b.deletion.revisionBefore)
  if (first === undefined) return undefined
  const label = 'what these objects owned'
  const directory = { prefix: Buffer.from(`${root}/`), separator: Buffer.from('/') }
  const deleted = await searchRelated(notices, scope, {
    directory,
    time: first.deletion.time,
    label,
  })
  if (deleted === undefined) return undefined
  const ownKeys = new Set(owners.map(({ key }) => key.toString('latin1')))
  // An owner that was Terminating may have waited for its dependents. Others are deleted first.
  const isForeground = owners.some(({ summary }) => summary?.isTerminating)
  const others = (
    await summarizeDeleted(deleted, scope, ({ key }) => !ownKeys.has(key.toString('latin1')))
  ).filter(
    ({ deletion }) => isForeground || deletion.revisionBefore >= first.deletion.revisionBefore,
  )
  const namespaces = new Set(
    owners.flatMap(({ summary }) => (summary?.holdsData === false ? [summary.namespace] : [])),
  )
  const mayBeOwned = ({ key, summary }: DeletedObject): boolean =>
    summary === undefined &&
    (namespaces.has('') || namespaces.has(`${key}`.split('/').at(-2) ?? ''))
  if (others.some(mayBeOwned)) {
    notices.warning(
      `the export may lack ${label}, because other deleted objects cannot be decrypted; ` +
        'pass their keys with --encryption-provider-config',
    )
  }
  const candidates = others.map(toOwnedObject)
  const found = collectDependents(candidates, owners.map(toOwnedObject))
  const needed = candidates.filter((object) => found.has(object) && needsRestoring(object))
  return needed.length === 0 ? undefined : { deleted, keys: needed.map(({ key }) => key) }
}

const toOwnedObject = (object: DeletedObject) => ({
  ...object,
  uid: object.summary?.uid ?? '',
  ownerUids: object.summary?.owners.map(({ uid }) => `${uid}`) ?? [],
  isDeleted: true,
})
