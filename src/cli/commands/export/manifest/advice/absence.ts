// This module explains why an export of Kubernetes objects is empty.

import {
  type Deletion,
  findDeletedKeys,
} from '../../../../../data/keyspace/deleted/deleted-keys.js'
import { groupByDeletion } from '../../../../../data/keyspace/deleted/plan-undelete.js'
import {
  formatDeletionStart,
  isTerminating,
  tryFindDeletionStart,
} from '../../../../../data/keyspace/kubernetes/deletion-start.js'
import { namespaceContainer } from '../../../../../data/keyspace/kubernetes/namespace.js'
import { createStateReader } from '../../../../../data/keyspace/kubernetes/object-reader.js'
import type { ExportScope } from '../../../../../data/keyspace/kubernetes/scope.js'
import { formatChangeTime } from '../../../../../data/keyspace/sources/time-spec.js'
import type { CommandContext } from '../../../../command.js'
import { displayText } from '../../../../output/text/display-text.js'
import { printNotices } from '../../../../runtime/sources/sources.js'
import type { ManifestExportOptions } from '../options.js'
import { findSimilarKeys } from './similar-keys.js'

/** Returns the error message for an export without objects, with their deletion if it is known. */
export async function explainAbsence(
  ctx: CommandContext,
  scope: ExportScope,
  options: ManifestExportOptions,
): Promise<string> {
  const { directory, namespace, deleted } = options
  const { source } = scope
  const place = directory.prefix.length === 0 ? '' : ` at or below ${displayText(directory.prefix)}`
  const objects = `${deleted ? 'deleted ' : ''}Kubernetes objects`
  const noObjects = `there are no ${objects}${place} in ${source.name}`
  async function withSimilarKeys(): Promise<string> {
    const similar = await findSimilarKeys(scope, { options, now: ctx.clock.wall() })
    if (similar.length === 0) return noObjects
    return `${noObjects}; did you mean ${similar.map(displayText).join(' or ')}?`
  }
  if (deleted !== undefined && namespace === undefined) {
    for await (const kv of createStateReader(source, { directory, namespace }).scan()) {
      if (!isTerminating(kv, scope.keys)) continue
      return (
        `${noObjects}; ${displayText(kv.key)} is still Terminating (waiting for a finalizer ` +
        'or for dependent objects); repeat the export when it is gone'
      )
    }
  }
  if (deleted !== undefined || source.recordedHistory === undefined) return withSimilarKeys()
  if (namespace !== undefined) {
    const { lastComplete, warnings } = await tryFindDeletionStart(
      scope,
      namespaceContainer(directory, namespace),
    )
    printNotices(ctx, warnings)
    if (lastComplete === undefined) return noObjects
    const deletion = `the namespace ${namespace} was deleted ${formatDeletionStart(lastComplete)}`
    return `${deletion}; add --deleted to export it as it was before the deletion`
  }
  if (directory.prefix.length === 0) return noObjects
  const deletedKeys = await findDeletedKeys(source, {
    directory,
    now: ctx.clock.wall(),
    withValues: false,
  })
  const { groups, keyCount } = await groupByDeletion(deletedKeys, { leases: 'skip' })
  const [newest] = groups
  if (newest === undefined) return withSimilarKeys()
  const when = formatDeletion(newest.deletion)
  if (keyCount === 1) {
    const key = newest.firstKeys.map(displayText).join()
    return `nothing to export: ${key} was deleted ${when}; --deleted exports its last state`
  }
  const subject = `${keyCount} objects below ${displayText(directory.prefix)} were deleted`
  return `nothing to export: ${subject}, the last one ${when}; --deleted exports their last states`
}

function formatDeletion({ revision, revisionBefore, time }: Deletion): string {
  if (revision === undefined) return `after revision ${revisionBefore}`
  return `at revision ${revision}${time === undefined ? '' : ` (${formatChangeTime(time)})`}`
}
