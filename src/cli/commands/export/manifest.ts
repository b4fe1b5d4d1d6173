// This module implements `export --manifest`, which writes Kubernetes objects for kubectl: a single
// object, all objects of a kind, a namespace with its contents, or a CustomResourceDefinition with
// its objects.
//
// A first pass summarizes the objects and selects those to export. A second pass reads the values
// again, dependencies first, so only keys and summaries are held in memory.

import { warnIfTerminating } from '../../../data/keyspace/kubernetes/namespace.js'
import { choosePermittedDirectory } from '../../../data/keyspace/kubernetes/permissions.js'
import type { ExportScope } from '../../../data/keyspace/kubernetes/scope.js'
import { createManifestBuilder } from '../../../data/keyspace/kubernetes/served-versions.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { type Selection, selectObjects } from '../../../data/kubernetes/manifest/selection.js'
import type { CommandContext } from '../../command.js'
import { CommandError } from '../../command.js'
import { readEncryptionKeys } from '../../command-line/flags/encryption-config.js'
import { printNotices } from '../../runtime/sources/sources.js'
import { explainAbsence } from './manifest/advice/absence.js'
import { warnOfMissingObjects } from './manifest/advice/missing-objects.js'
import { describeNextSteps } from './manifest/advice/next-steps.js'
import { countObjects, describeSelection, describeVolumes } from './manifest/advice/notes.js'
import { suggestExports } from './manifest/advice/suggested-exports.js'
import { printLeftOut, printManagerPatches } from './manifest/listings.js'
import type { ManifestExportOptions } from './manifest/options.js'
import { type Candidate, type ManifestDeps, readCandidates } from './manifest/read/candidates.js'
import { inspectVolumes } from './manifest/read/claimed-volumes.js'
import { type ExportInput, withInput } from './manifest/read/input.js'
import {
  compareWithPresent,
  findDifferences,
  openPresentState,
  type Presence,
} from './manifest/read/present-state.js'
import { findRestrictedNamespaces, writeManifests } from './manifest/writer.js'

interface ExportDeps extends ExportScope, ManifestDeps {
  readonly input: ExportInput
}

export async function exportManifests(
  ctx: CommandContext,
  source: Source,
  givenOptions: ManifestExportOptions,
): Promise<void> {
  const { from } = givenOptions
  const directory =
    from.kind === 'path'
      ? givenOptions.directory
      : await choosePermittedDirectory(ctx, source, givenOptions.directory)
  const options = { ...givenOptions, directory }
  const { encryptionConfig } = options
  const keys = encryptionConfig === undefined ? [] : await readEncryptionKeys(ctx, encryptionConfig)
  const present = await openPresentState(ctx, { source, directory }, from)
  const scope = { source, present, directory, keys }
  try {
    await withInput(ctx, { scope, options }, (input) => {
      const states = new Set([present ?? source, source, input.earlier?.state ?? source])
      const buildManifest = createManifestBuilder([...states], keys)
      const { reader } = input
      return exportObjects(ctx, { ...scope, input, reader, buildManifest }, options)
    })
  } finally {
    if (present !== source) await present?.close()
  }
}

async function exportObjects(
  ctx: CommandContext,
  deps: ExportDeps,
  options: ManifestExportOptions,
): Promise<void> {
  const { directory, namespace, deleted, keepsAll, output } = options
  const { input } = deps
  const { candidates, unreadable } = await readCandidates(deps, namespace)
  if (deleted === undefined) {
    const namespaces =
      namespace === undefined ? candidates.map((object) => object.namespace) : [namespace]
    await warnIfTerminating(ctx, deps, [...new Set(namespaces)].filter(Boolean))
  }
  await warnOfMissingObjects(ctx, deps, { options, candidates })
  if (candidates.length + unreadable.length === 0) {
    throw new CommandError(await explainAbsence(ctx, deps, options))
  }
  if (deleted !== undefined && unreadable.length > 0) {
    // In a pipe, kubectl would apply the rest, and an operator would replace a missing password.
    printNotices(ctx, unreadable)
    await suggestPartialExport(ctx, deps, options)
    throw new CommandError(
      'nothing exported, because the restore would lack the unreadable objects above',
    )
  }
  const isNamedByKey = candidates.length === 1 && candidates[0]?.key.equals(directory.prefix)
  const selection = selectObjects(
    candidates,
    ({ key }) => keepsAll || isNamedByKey || (input.isRequested?.(key) ?? false),
  )
  let written: readonly Candidate[] = []
  if (output === 'left-out') await printLeftOut(ctx, selection)
  else if (output === 'field-managers') await printManagerPatches(ctx, deps, selection.exported)
  else written = await writeSelection(ctx, deps, { selection, options })
  const defective = written.flatMap(({ kind, name, problem }) =>
    problem ? `${kind} ${name}: ${problem}` : [],
  )
  printNotices(ctx, [...unreadable, ...defective])
  const failures = [
    unreadable.length > 0 && `${countObjects(unreadable.length)} unreadable and not exported`,
    defective.length > 0 &&
      `${countObjects(defective.length)} exported, but may not be restored correctly`,
  ].filter(Boolean)
  if (failures.length > 0) throw new CommandError(`${failures.join('; ')} (see above)`)
  if (output === 'manifests' && written.length + selection.finished.length === 0) {
    const reason =
      selection.exported.length === 0
        ? 'Kubernetes or an operator creates them (--all exports them)'
        : 'they exist in the cluster'
    throw new CommandError(`all objects are left out, because ${reason}`)
  }
}

/** Prints the ways to export the other objects when --deleted has found unreadable ones. */
async function suggestPartialExport(
  ctx: CommandContext,
  deps: ExportDeps,
  options: ManifestExportOptions,
): Promise<void> {
  const purpose = 'to export the readable objects anyway'
  const { earlier } = deps.input
  if (earlier !== undefined) {
    const exports = await suggestExports(ctx, deps, options)
    ctx.hint(`${purpose}, run`, exports.atRevision(earlier.revision))
    return
  }
  ctx.hint(
    'if the unreadable objects were deleted before the ones that you need, ' +
      'add --since with a time or revision between the two deletions',
  )
  ctx.hint(`${purpose}, remove --deleted, and set --from to a moment at which they still existed`)
}

/** Prints the notices and writes the manifests. Returns the objects that were written. */
async function writeSelection(
  ctx: CommandContext,
  deps: ExportDeps,
  { selection, options }: { selection: Selection<Candidate>; options: ManifestExportOptions },
): Promise<readonly Candidate[]> {
  const { source, present, input } = deps
  const { definition, deleted, folder, from } = options
  const objects = selection.exported
  const isPresentState = present === source && deleted === undefined
  // After the definition has returned, its operator may have created objects that are in use.
  const omitsExisting = definition !== undefined && deleted !== undefined
  const presentDeps = present === undefined || isPresentState ? undefined : { ...deps, present }
  const comparisons = presentDeps && (await compareWithPresent(presentDeps, objects))
  const differences =
    presentDeps && comparisons ? await findDifferences(presentDeps, comparisons) : new Map()
  const select = (...wanted: Presence[]): Candidate[] =>
    objects.filter((object) => wanted.includes(comparisons?.get(object)?.presence ?? 'missing'))
  const exported = omitsExisting ? select('missing') : objects
  const toCreate = omitsExisting ? exported : select('missing', 'terminating')
  const volumes = await inspectVolumes({ ...deps, earlierVolumes: input.earlierVolumes }, toCreate)
  const restricted = findRestrictedNamespaces(toCreate)
  const exports = await suggestExports(ctx, deps, options)
  const notices = [
    ...describeSelection(
      { ...selection, exported },
      {
        areLastStates: input.areLastStates ?? false,
        restricted,
        comparisons,
      },
    ),
    ...describeNextSteps({
      objects,
      comparisons,
      differences,
      isPresentState,
      omitsExisting,
      exports,
      options,
      volumes: describeVolumes(volumes, { areClaimsDeleted: deleted !== undefined }),
    }),
  ]
  // The notices come first, so that they are seen even if the reader of the manifests fails.
  for (const { kind, text } of notices) ctx[kind](text)
  await writeManifests(ctx, deps, { objects: exported, restricted, folder, from })
  return exported
}
