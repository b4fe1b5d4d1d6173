// This module warns of the objects that were deleted shortly before their namespace or definition,
// as `helm uninstall` does. They are not exported, because they may have been deleted on purpose.

import { objectPrefixOf } from '../../../../../data/keyspace/kubernetes/definition.js'
import {
  type DeletedObject,
  findEarlierDeletions,
  findFullestRevision,
  needsRestoring,
} from '../../../../../data/keyspace/kubernetes/deleted-objects.js'
import type { ExportScope } from '../../../../../data/keyspace/kubernetes/scope.js'
import { formatCount } from '../../../../../platform/plural.js'
import type { CommandContext } from '../../../../framework/command.js'
import { displayText } from '../../../../output/display-text.js'
import type { ManifestExportOptions } from '../options.js'
import type { ExportInput } from '../read/input.js'
import { suggestExports } from './suggested-exports.js'

const namedObjectsMax = 10

export async function warnOfEarlierDeletions(
  ctx: CommandContext,
  scope: ExportScope & { readonly input: ExportInput },
  options: ManifestExportOptions,
): Promise<void> {
  const { namespace, definition = '' } = options
  const { earlier } = scope.input
  if (earlier === undefined) return
  const isNamespace = namespace !== undefined
  const when = `deleted before the ${isNamespace ? 'namespace' : 'definition'}`
  const found = await findEarlierDeletions(ctx, scope, {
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
  const objects = found.filter(isLost)
  if (objects.length === 0) return
  const names = objects
    .toSorted((a, b) => b.deletion.revisionBefore - a.deletion.revisionBefore)
    .slice(0, namedObjectsMax)
    .map(({ key, summary }) => (summary ? Buffer.from(`${summary.kind} ${summary.name}`) : key))
    .map((name) => displayText(name))
  const rest = objects.length > names.length ? ` and ${objects.length - names.length} more` : ''
  const { revision, count } = findFullestRevision(objects)
  const remedy =
    count === objects.length
      ? 'this exports the state before that'
      : `this exports a state with ${count} of them, and --deleted with a key exports any other`
  ctx.warning(
    `the export lacks ${formatCount(objects.length, 'object')} ${when} ` +
      `(${names.join(', ')}${rest}); ${remedy}`,
    (await suggestExports(ctx, scope, options)).atRevision(revision),
  )
}
