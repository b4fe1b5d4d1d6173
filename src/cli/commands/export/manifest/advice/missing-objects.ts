// This module names the objects that belong to a deletion, but that its export lacks. Those that
// were deleted shortly before it, as `helm uninstall` does, may have been deleted on purpose.

import { objectPrefixOf } from '../../../../../data/keyspace/kubernetes/definition.js'
import {
  type DeletedObject,
  findContainerDeletions,
  findFullestRevision,
  needsRestoring,
} from '../../../../../data/keyspace/kubernetes/deleted-objects.js'
import type { ExportScope } from '../../../../../data/keyspace/kubernetes/scope.js'
import { formatCount } from '../../../../../platform/plural.js'
import type { CommandContext } from '../../../../command.js'
import { displayText } from '../../../../output/text/display-text.js'
import type { ManifestExportOptions } from '../options.js'
import type { Candidate } from '../read/candidates.js'
import type { ExportInput } from '../read/input.js'
import { suggestExports } from './suggested-exports.js'

const namedObjectsMax = 10

type Scope = ExportScope & { readonly input: ExportInput }

export async function warnOfMissingObjects(
  ctx: CommandContext,
  scope: Scope,
  { options, candidates }: { options: ManifestExportOptions; candidates: readonly Candidate[] },
): Promise<void> {
  const { areLastStates, dependents } = scope.input
  if (!areLastStates) return warnOfContainerDeletions(ctx, scope, options)
  // Without a search for dependents, the export has every deleted key of the cluster.
  if (dependents === undefined) return
  const exports = await suggestExports(ctx, scope, options)
  for (const { groupKind, name, key } of candidates) {
    if (groupKind !== 'Namespace') continue
    ctx.warning(
      `the export lacks the contents of the namespace ${name}; this exports them`,
      exports.deletedNamespace(name, key),
    )
  }
  const earlier = newestFirst(dependents.earlier)
  for (const object of earlier.slice(0, namedObjectsMax)) {
    ctx.warning(
      `the export lacks ${formatName(object)}, which was deleted before its owner; this exports it`,
      exports.deletedObject(object.key),
    )
  }
  const rest = earlier.slice(namedObjectsMax)
  if (rest.length > 0)
    ctx.warning(
      `--deleted also exports these keys: ${rest.map(({ key }) => displayText(key)).join(', ')}`,
    )
}

const newestFirst = (objects: readonly DeletedObject[]): DeletedObject[] =>
  objects.toSorted((a, b) => b.deletion.revisionBefore - a.deletion.revisionBefore)

const formatName = ({ key, summary }: DeletedObject): string =>
  displayText(summary ? Buffer.from(`${summary.kind} ${summary.name}`) : key)

function formatNames(objects: readonly DeletedObject[]): string {
  const names = newestFirst(objects).slice(0, namedObjectsMax).map(formatName)
  const rest = objects.length > names.length ? ` and ${objects.length - names.length} more` : ''
  return `${names.join(', ')}${rest}`
}

async function warnOfContainerDeletions(
  ctx: CommandContext,
  scope: Scope,
  options: ManifestExportOptions,
): Promise<void> {
  const { namespace, definition = '' } = options
  const { earlier } = scope.input
  if (earlier === undefined) return
  const isNamespace = namespace !== undefined
  const when = `deleted before the ${isNamespace ? 'namespace' : 'definition'}`
  const found = await findContainerDeletions(ctx, scope, {
    namespace,
    revision: earlier.revision,
    time: earlier.deletionTime,
    label: `objects that were ${when}`,
    isContent: (key) =>
      isNamespace
        ? `${key}`.split('/').at(-2) === namespace
        : key.includes(objectPrefixOf('', definition)),
  })
  const isLost = (object: DeletedObject): boolean =>
    !isNamespace || (needsRestoring(object) && object.summary?.namespace !== '')
  if (found.ownerKey !== undefined && found.owned.length > 0) {
    ctx.warning(
      `the export lacks ${formatCount(found.owned.length, 'object')} that the namespace owned ` +
        `(${formatNames(found.owned)}); this exports the Namespace with what it owned`,
      (await suggestExports(ctx, scope, options)).deletedObject(found.ownerKey),
    )
  }
  const objects = found.earlier.filter(isLost)
  if (objects.length === 0) return
  const { revision, count } = findFullestRevision(objects)
  const remedy =
    count === objects.length
      ? 'this exports the state before that'
      : `this exports a state with ${count} of them, and --deleted with a key exports any other`
  ctx.warning(
    `the export lacks ${formatCount(objects.length, 'object')} ${when} ` +
      `(${formatNames(objects)}); ${remedy}`,
    (await suggestExports(ctx, scope, options)).atRevision(revision),
  )
}
