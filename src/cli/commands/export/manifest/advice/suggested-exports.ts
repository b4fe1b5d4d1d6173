// This module formats the exports that the notes suggest. Each names the revision that was read,
// so that it selects the same objects after the restore has begun, and after time has passed.

import type { Source } from '../../../../../data/keyspace/sources/source.js'
import { formatMoment } from '../../../../../data/keyspace/sources/source-spec.js'
import { parseS3Location } from '../../../../../data/s3/location.js'
import { absolutePath } from '../../../../../platform/files/absolute-path.js'
import type { CommandContext } from '../../../../command.js'
import { bytesToArg } from '../../../../command-line/arguments/argument.js'
import type { Location } from '../../../../runtime/sources/location.js'
import { formatSuggestedCommand } from '../../../../runtime/suggested/suggested-command.js'
import type { ManifestExportOptions } from '../options.js'
import type { ExportInput } from '../read/input.js'

export interface SuggestedExports {
  /** Returns this export again, with further flags. */
  whole(...flags: string[]): string
  /** Returns the export of the same namespace or definition at another revision. */
  atRevision(revision: number): string
  /** Returns the export of the same state of one object. */
  single(key: Buffer): string
  /** Returns the export of a deleted object, with what it owned. */
  deletedObject(key: Buffer): string
  /** Returns the export of a deleted namespace with its contents. */
  deletedNamespace(name: string, key: Buffer): string
  /** Returns the export of a deleted definition with its objects. */
  deletedDefinition(name: string, key: Buffer): string
}

export async function suggestExports(
  ctx: CommandContext,
  { source, input }: { source: Source; input: ExportInput },
  options: ManifestExportOptions,
): Promise<SuggestedExports> {
  const { directory, from, namespace, definition, deleted, keepsAll, encryptionConfig } = options
  const sourceRevision = await source.revision()
  const flag = (name: string, value: string | undefined) => (value ? [name, value] : [])
  const isLocal = from.kind === 'path' && parseS3Location(from.path) === undefined
  function format(args: readonly string[], revision = sourceRevision): string {
    const isWholeFile = from.kind === 'path' && !source.hasChangeTimes && !formatMoment(from)
    const moment = isWholeFile && revision === sourceRevision ? undefined : revision
    return formatSuggestedCommand(
      [
        ...['export', '--manifest', ...args, '--from', formatSource(source, from, moment)],
        ...flag('--encryption-provider-config', encryptionConfig && absolutePath(encryptionConfig)),
      ],
      isLocal ? undefined : ctx,
    )
  }
  const separator = bytesToArg(directory.separator)
  // A deleted namespace is simply an earlier revision. Elsewhere, --deleted also selects objects.
  const namespaceRevision = namespace === undefined ? undefined : input.earlier?.revision
  const subject = [
    ...(directory.prefix.length === 0 ? [] : [bytesToArg(directory.prefix)]),
    ...flag('--separator', separator === '/' ? undefined : separator),
    ...flag('-n', namespace),
    ...flag('--crd', definition),
  ]
  const all = keepsAll ? ['--all'] : []
  const selection = [
    ...subject,
    ...(deleted === undefined || namespaceRevision !== undefined ? [] : ['--deleted']),
    ...flag('--since', input.sinceRevision?.toString()),
    ...all,
  ]
  const isDeleted = (key: Buffer): boolean | undefined =>
    input.areLastStates && !input.dependents?.remaining.some((kv) => kv.key.equals(key))
  return {
    whole: (...flags) => format([...selection, ...flags], namespaceRevision),
    atRevision: (revision) => format([...subject, ...all], revision),
    single: (key) =>
      format([bytesToArg(key), ...(isDeleted(key) ? ['--deleted'] : [])], input.earlier?.revision),
    deletedObject: (key) => format([bytesToArg(key), '--deleted']),
    deletedNamespace(name, key) {
      const root = bytesToArg(key).replace(/\/namespaces\/[^/]*$/, '')
      return format([...(root === '/registry' ? [] : [root]), '-n', name, '--deleted'])
    },
    deletedDefinition(name, key) {
      const root = bytesToArg(key).replace(/\/apiextensions\.k8s\.io\/.*/, '')
      return format([...(root === '/registry' ? [] : [root]), '--crd', name, '--deleted'])
    },
  }
}

/** Formats the argument of --from for a revision of `source`, or for all of a file. */
function formatSource(source: Source, from: Location, revision?: number): string {
  const history = from.history ?? source.earlierHistory
  const hasRevisions = source.recordedHistory !== undefined
  const moment = formatMoment({
    ...(history && { history }),
    ...(hasRevisions && revision && { revision }),
  })
  const location =
    from.kind !== 'path'
      ? from.selector
      : parseS3Location(source.name) === undefined
        ? absolutePath(source.name)
        : source.name
  if (moment === undefined) return location
  return location === '' && history === undefined ? moment : `${location}@${moment}`
}
