// This module implements --list-left-out and --field-managers, which print something else about
// the selected objects in place of their manifests.
import { restoreManagersArgs } from '../../../../data/kubernetes/manifest/field-ownership.js'
import type { Selection } from '../../../../data/kubernetes/manifest/selection.js'
import { parseStoredObject } from '../../../../data/kubernetes/stored-object.js'
import type { CommandContext } from '../../../framework/command.js'
import type { Candidate, ManifestDeps } from './candidates.js'
import { formatKubectl, formatObjectName } from './notes.js'

/** Prints a line for each object, with tabs between its kind, name, reason and owner. */
export async function printLeftOut(
  ctx: CommandContext,
  { recreated, operated, finished }: Selection<Candidate>,
): Promise<void> {
  const groups = { kubernetes: recreated, operator: operated, finished }
  const lines = Object.entries(groups).flatMap(([reason, objects]) =>
    objects.map((object) => {
      const { groupKind, controller } = object
      const owner = controller === undefined ? '-' : `${controller.groupKind}/${controller.name}`
      return `${[groupKind, formatObjectName(object), reason, owner].join('\t')}\n`
    }),
  )
  if (lines.length === 0) ctx.warn('no object is left out\n')
  await ctx.write(lines.join(''))
}

/** Prints a `kubectl patch` for each object that was written with server-side apply. */
export async function printManagerPatches(
  ctx: CommandContext,
  { reader, keys }: ManifestDeps,
  objects: readonly Candidate[],
): Promise<void> {
  const applied = objects.filter(({ appliers }) => appliers.length > 0)
  if (applied.length === 0) ctx.warn('no object was written with server-side apply\n')
  for await (const kv of reader.read(applied.map(({ key }) => key))) {
    await ctx.write(`${formatKubectl(restoreManagersArgs(parseStoredObject(kv, keys).object))}\n`)
  }
}
