// This module finds the last moment before the deletion of a namespace or of a
// CustomResourceDefinition began. Kubernetes first sets the object's `deletionTimestamp`, and a
// controller then deletes its contents, so any later moment lacks some of them.

import { isInvalidData } from '../../../platform/operating-error.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { EncryptionKeys } from '../../kubernetes/encryption.js'
import { stringAt } from '../../kubernetes/json.js'
import { parseStoredObject, tryParseObject } from '../../kubernetes/stored-object.js'
import { findLastIntactState, type LastIntactState } from '../deleted/last-intact.js'
import { searchAroundDamage } from '../deleted/recorded-history.js'
import { SourceError } from '../sources/source.js'
import { formatChangeTime } from '../sources/time-spec.js'
import { getFirst, requirePermittedKeys } from './permissions.js'
import type { ExportNotices, ExportScope } from './scope.js'

/** An object whose deletion also deletes others. */
export interface Container {
  /** How messages name it, as in `the namespace shop`. */
  readonly label: string
  /** The keys under which it may be stored. */
  readonly keys: readonly Buffer[]
  /** Whether --deleted is refused if it exists again. */
  readonly mustBeGone: boolean
}

export const isTerminating = (kv: KeyValueView, keys: EncryptionKeys): boolean =>
  stringAt(tryParseObject(kv, keys), 'metadata', 'deletionTimestamp') !== undefined

export interface DeletionSearch {
  readonly lastComplete: LastIntactState | undefined
  /** The oldest revision that was searched, or undefined if the source has no history. */
  readonly oldestRevision: number | undefined
  /** Sentences that name a part of the past that could not be searched. */
  readonly warnings: readonly string[]
}

/** Searches the source's history for the newest deletion of `container` up to a revision. */
async function findDeletionStart(
  { source, keys }: ExportScope,
  container: Container,
  lastRevision = Number.POSITIVE_INFINITY,
): Promise<DeletionSearch> {
  const existing = await getFirst(source, container.keys)
  const candidates = existing ? [existing.key] : await requirePermittedKeys(source, container)
  const ranges = candidates.map((key) => ({ key, range_end: Buffer.alloc(0) }))
  const fullHistory = await source.recordedHistory?.(ranges)
  if (fullHistory === undefined)
    return { lastComplete: undefined, oldestRevision: undefined, warnings: [] }
  // An unreadable version may be marked for deletion. It counts as intact during the search, and
  // is an error only if it is the result or the present version.
  const problemsByRevision = new Map<number, string | undefined>()
  const isIntact = (kv: KeyValueView): boolean => {
    problemsByRevision.set(Number(kv.modRevision), findReadProblem(kv, keys))
    return !isTerminating(kv, keys)
  }
  const search = await searchAroundDamage(fullHistory, async (history) => {
    let lastComplete: LastIntactState | undefined
    for (const key of candidates)
      lastComplete ??= await findLastIntactState(history, { key, isIntact, lastRevision })
    return {
      lastComplete,
      oldestRevision: history.spans[0]?.after,
      warnings: history.warnings ?? [],
    }
  })
  const [lastVersion] = [...problemsByRevision]
    .filter(([revision]) => revision <= (search.lastComplete?.revision ?? 0))
    .sort(([a], [b]) => b - a)
  const problem = (existing && findReadProblem(existing, keys)) ?? lastVersion?.[1]
  if (problem !== undefined) throw new SourceError(`${container.label} cannot be read: ${problem}`)
  return search
}

function findReadProblem(kv: KeyValueView, keys: EncryptionKeys): string | undefined {
  try {
    parseStoredObject(kv, keys)
    return undefined
  } catch (error) {
    if (isInvalidData(error)) return error.message
    throw error
  }
}

/** Like `findDeletionStart`, for a search that only adds to a message. A failure is a warning. */
export async function tryFindDeletionStart(
  ...args: Parameters<typeof findDeletionStart>
): Promise<Omit<DeletionSearch, 'oldestRevision'> & { hasFailed?: true }> {
  try {
    return await findDeletionStart(...args)
  } catch (error) {
    if (!(error instanceof SourceError)) throw error
    const warnings = [`the search for an earlier deletion failed: ${error.message}`]
    return { lastComplete: undefined, warnings, hasFailed: true }
  }
}

export const formatDeletionTime = (time: LastIntactState['deletionTime']): string =>
  time === undefined ? '' : ` (${formatChangeTime(time)})`

/** Says when a deletion began, as in `at revision 1756 (2026-12-25 14:05:01)`. */
export function formatDeletionStart({
  revision,
  deletionTime,
  isBeforeGap,
}: LastIntactState): string {
  if (isBeforeGap) return `in a gap of the history after revision ${revision}`
  return `at revision ${revision + 1}${formatDeletionTime(deletionTime)}`
}

/** Implements --deleted for `container`: returns its last complete moment. */
export async function chooseLastCompleteMoment(
  notices: ExportNotices,
  scope: ExportScope,
  container: Container,
): Promise<LastIntactState> {
  const { source, keys } = scope
  const { label } = container
  const { lastComplete, oldestRevision, warnings } = await findDeletionStart(scope, container)
  if (oldestRevision === undefined) {
    throw new SourceError(`${source.name} is an export: it has no history`)
  }
  for (const text of warnings) notices.warning(text)
  const current = await getFirst(source, container.keys)
  const isInUse = current !== undefined && !isTerminating(current, keys)
  const exists = `${label} exists in ${source.name}`
  if (lastComplete === undefined) {
    if (isInUse) throw new SourceError(`${exists}: leave out --deleted to export it`)
    throw new SourceError(
      `cannot find ${label} as it was before its deletion: ` +
        `the history in ${source.name} begins at revision ${oldestRevision}; ` +
        'check the name, or use --from with a backup that goes back further',
    )
  }
  const { revision, isBeforeGap } = lastComplete
  const time = formatDeletionTime(lastComplete.deletionTime)
  if (isInUse && container.mustBeGone) {
    const advice = `leave out --deleted and set --from to revision ${revision}`
    throw new SourceError(
      `${exists}: it was deleted${time} and created again; ` +
        `to export its earlier objects, ${advice}`,
    )
  }
  // The time shows whether this is the deletion that the user means.
  if (time !== '') notices.hint(`exporting ${label} as it was just before its deletion${time}`)
  if (isBeforeGap)
    notices.warning(
      'the history has a gap before the deletion, so the export may lack the last changes',
    )
  for (const text of await describeEarlierDeletion(scope, container, revision))
    notices.warning(text)
  if (current !== undefined && !isInUse)
    notices.warning(
      `${label} is still Terminating: wait until it is gone before you apply the export`,
    )
  return lastComplete
}

/**
 * Returns a notice if `container` was also deleted before `revision`. A deployment tool may have
 * created it again without its data, in which case the user needs the earlier state.
 */
async function describeEarlierDeletion(
  scope: ExportScope,
  container: Container,
  revision: number,
): Promise<readonly string[]> {
  const search = await tryFindDeletionStart(scope, container, revision)
  const { lastComplete } = search
  if (lastComplete === undefined) return search.hasFailed ? search.warnings : []
  return [
    `${container.label} was also deleted ` +
      `earlier${formatDeletionTime(lastComplete.deletionTime)}; ` +
      'to export the state before that, ' +
      `leave out --deleted and set --from to revision ${lastComplete.revision}`,
  ]
}
