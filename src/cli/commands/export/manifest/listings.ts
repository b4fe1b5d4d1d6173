// This module implements --list-left-out and --field-managers, which print something else about
// the selected objects in place of their manifests.
import { toManagersPatch } from '../../../../data/kubernetes/manifest/field-ownership.js'
import { type Selection, summarizeObject } from '../../../../data/kubernetes/manifest/selection.js'
import { parseStoredObject } from '../../../../data/kubernetes/stored-object.js'
import type { CommandContext } from '../../../command.js'
import { localShell, quoteForLocalShell } from '../../../runtime/suggested/suggested-command.js'
import { formatKubectl, patchArgs } from './advice/kubectl-commands.js'
import { formatObjectName } from './advice/notes.js'
import type { Candidate, ManifestDeps } from './read/candidates.js'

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
  await ctx.out.write(lines.join(''))
}

/** A script that runs all its patches, and fails at the end if one of them has failed. */
interface PatchScript {
  readonly start: string
  formatPatch(args: readonly string[], patch: string): string
  readonly end: string
}

const patchScripts: Readonly<Record<'posix' | 'windows', PatchScript>> = {
  posix: {
    start: 'failed=0',
    // The patch may hold the data of a Secret, and be longer than an argument can be. printf is
    // built into the shell, so the patch is in no list of processes and has no such limit.
    formatPatch: (args, patch) =>
      `printf %s ${quoteForLocalShell(patch)} | ` +
      `${formatKubectl([...args, '--patch-file', '/dev/stdin'])} || failed=1`,
    end: '[ $failed = 0 ]',
  },
  windows: {
    start: '$failed = $false',
    formatPatch: (args, patch) =>
      `${formatKubectl([...args, '-p', patch])}; if ($LASTEXITCODE) { $failed = $true }`,
    end: "if ($failed) { throw 'a patch has failed' }",
  },
}

/** Prints a script with a `kubectl patch` for each object that was written with an apply. */
export async function printManagerPatches(
  ctx: CommandContext,
  { reader, keys }: ManifestDeps,
  objects: readonly Candidate[],
): Promise<void> {
  const applied = objects.filter((one) => one.appliers.length > 0 || one.hasLastApplied)
  if (applied.length === 0) return
  const script = patchScripts[localShell() === 'windows' ? 'windows' : 'posix']
  await ctx.out.write(`${script.start}\n`)
  for await (const kv of reader.read(applied.map(({ key }) => key))) {
    const { object } = parseStoredObject(kv, keys)
    const { patch, flags } = toManagersPatch(object)
    const args = [...patchArgs(summarizeObject(object)), ...flags]
    await ctx.out.write(`${script.formatPatch(args, JSON.stringify(patch))}\n`)
  }
  await ctx.out.write(`${script.end}\n`)
}
