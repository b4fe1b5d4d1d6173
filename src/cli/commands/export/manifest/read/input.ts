// This module chooses the moment and the keys that `export --manifest` reads.

import type { LastIntactState } from '../../../../../data/keyspace/deleted/last-intact.js'
import { groupByDeletion } from '../../../../../data/keyspace/deleted/plan-undelete.js'
import {
  definitionContainer,
  findDefinitionKeys,
} from '../../../../../data/keyspace/kubernetes/definition.js'
import {
  type DeletedDependents,
  findDeletedDependents,
} from '../../../../../data/keyspace/kubernetes/deleted-objects.js'
import {
  type Container,
  chooseLastCompleteMoment,
  formatDeletionTime,
} from '../../../../../data/keyspace/kubernetes/deletion-start.js'
import { namespaceContainer } from '../../../../../data/keyspace/kubernetes/namespace.js'
import {
  createDeletedReader,
  createKeyListReader,
  createStateReader,
  type ObjectReader,
} from '../../../../../data/keyspace/kubernetes/object-reader.js'
import { getIfPermitted } from '../../../../../data/keyspace/kubernetes/permissions.js'
import type { ExportScope } from '../../../../../data/keyspace/kubernetes/scope.js'
import type { PastState } from '../../../../../data/keyspace/sources/source.js'
import type { CommandContext } from '../../../../command.js'
import {
  openDeletedKeys,
  requireCompletePeriod,
} from '../../../../runtime/sources/deleted-flags.js'
import type { ManifestExportOptions } from '../options.js'
import { deletedVolumeLookup, type VolumeLookup } from './claimed-volumes.js'

export interface ExportInput {
  readonly reader: ObjectReader
  /** The moment before the deletion of a namespace or a definition, if that is exported. */
  readonly earlier?: { readonly state: PastState } & Pick<
    LastIntactState,
    'revision' | 'deletionTime'
  >
  /** Whether each object is the last state of a deleted key, from a moment of its own. */
  readonly areLastStates?: boolean
  /** With --since: the first revision whose deletions are exported. */
  readonly sinceRevision?: number | undefined
  /** With `areLastStates`: what the deleted objects owned. */
  readonly dependents?: DeletedDependents
  readonly earlierVolumes?: VolumeLookup
  /** Returns whether the user has requested the object of a key, so that it is never left out. */
  isRequested?(key: Buffer): boolean
}

/** Calls `action` with the input that `options` select, and closes it. */
export async function withInput(
  ctx: CommandContext,
  { scope, options }: { scope: ExportScope; options: ManifestExportOptions },
  action: (input: ExportInput) => Promise<void>,
): Promise<void> {
  const { source, directory } = scope
  const { definition, deleted } = options
  async function readState(state: PastState): Promise<ExportInput> {
    if (definition === undefined) return { reader: createStateReader(state, options) }
    const { keys, isRequested } = await findDefinitionKeys(ctx, scope, { state, name: definition })
    return { reader: createKeyListReader(state, keys), isRequested }
  }
  if (deleted === undefined) return action(await readState(source))
  const container = findContainer(options)
  if (container === undefined) {
    const query = { directory, since: deleted.since, withValues: true }
    const deletedKeys = await openDeletedKeys(ctx, source, query)
    const { groups } = await groupByDeletion(deletedKeys, { leases: 'skip' })
    const [newest] = groups
    if (newest !== undefined) {
      const { time, revisionBefore, revision = revisionBefore + 1 } = newest.deletion
      if (groups.length > 1) {
        ctx.warning(
          `found ${groups.length} separate deletions; ` +
            `to export only the objects of the latest one, add --since ${revision}`,
        )
      } else if (time !== undefined) {
        ctx.hint(`exporting the last state before the deletion${formatDeletionTime(time)}`)
      }
    }
    const dependents = await findDeletedDependents(ctx, scope, deletedKeys)
    await action({
      reader: createDeletedReader(deletedKeys, dependents),
      ...(dependents && { dependents, isRequested: (key) => key.equals(directory.prefix) }),
      areLastStates: true,
      sinceRevision: deleted.since && deletedKeys.afterRevision + 1,
      earlierVolumes: deletedVolumeLookup(ctx, source),
    })
    return requireCompletePeriod(deletedKeys)
  }
  const { revision, deletionTime, open } = await chooseLastCompleteMoment(ctx, scope, container)
  const state = await open()
  try {
    const earlierVolumes: VolumeLookup = (volumeKeys) => getIfPermitted(state, volumeKeys)
    const earlier = { state, revision, deletionTime }
    await action({ ...(await readState(state)), earlier, earlierVolumes })
  } finally {
    await state.close()
  }
}

function findContainer(options: ManifestExportOptions): Container | undefined {
  const { directory, namespace, definition } = options
  if (namespace !== undefined) return namespaceContainer(directory, namespace)
  return definition === undefined ? undefined : definitionContainer(directory, definition)
}
