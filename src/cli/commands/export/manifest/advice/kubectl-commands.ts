// This module formats the kubectl commands that `export --manifest` prints.
import type { JsonObject } from '../../../../../data/kubernetes/json.js'
import type { ObjectSummary } from '../../../../../data/kubernetes/manifest/selection.js'
import { quoteForLocalShell } from '../../../../runtime/suggested/suggested-command.js'

export const formatKubectl = (args: readonly string[]): string =>
  ['kubectl', ...args].map(quoteForLocalShell).join(' ')

/** Returns the arguments of a merge patch of `object`, without the patch. */
export const patchArgs = ({ groupKind, name, namespace }: ObjectSummary): string[] => [
  ...['patch', `${groupKind}/${name}`],
  ...(namespace === '' ? [] : ['-n', namespace]),
  ...['--type', 'merge'],
]

/** Returns the line of a note that patches the metadata of `object`. */
export const patchLine = (object: ObjectSummary, metadata: JsonObject): string =>
  `  ${formatKubectl([...patchArgs(object), '-p', JSON.stringify({ metadata })])}`

/** Returns the line of a note that pipes an export into kubectl. */
export const pipeLine = (command: string, args: string): string =>
  `  ${command} | kubectl ${args} -f -`
