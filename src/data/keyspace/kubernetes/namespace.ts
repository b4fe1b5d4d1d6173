// This module finds the Namespace objects of an export, and warns about those that are being
// deleted at the exported moment.

import type { KeyDirectory } from '../sources/source.js'
import { type Container, isTerminating, tryFindDeletionStart } from './deletion-start.js'
import { getIfPermitted } from './permissions.js'
import { type ExportNotices, type ExportScope, possibleRoots } from './scope.js'

export const namespaceContainer = ({ prefix }: KeyDirectory, name: string): Container => ({
  label: `the namespace ${name}`,
  keys: possibleRoots(prefix).map((root) => Buffer.from(`${root}/namespaces/${name}`)),
  // Applying an old state to a namespace that is in use would overwrite its objects.
  mustBeGone: true,
})

/** Warns about each of `namespaces` that is being deleted at the source's revision. */
export async function warnIfTerminating(
  notices: ExportNotices,
  scope: ExportScope,
  namespaces: readonly string[],
): Promise<void> {
  const { source, directory, keys } = scope
  const kvs = await getIfPermitted(
    source,
    namespaces.flatMap((name) => namespaceContainer(directory, name).keys),
  )
  for (const kv of kvs) {
    if (kv === undefined || !isTerminating(kv, keys)) continue
    const name = kv.key.toString().replace(/^.*\//, '')
    const search = await tryFindDeletionStart(scope, namespaceContainer(directory, name))
    const noState = search.hasFailed
      ? search.warnings.join('; ')
      : `${source.name} has no earlier state of it: use an older backup`
    const advice =
      search.lastComplete === undefined
        ? noState
        : `to export all of them, use --namespace ${name} --deleted`
    notices.warning(`the namespace ${name} was being deleted, so objects may be missing; ${advice}`)
  }
}
