// This module implements `export --manifest`, which writes Kubernetes objects for `kubectl apply`:
// a single object, all objects of a kind, or a namespace with its contents.
//
// A first pass summarizes the objects and selects those to export. A second pass reads the values
// again, dependencies first, so only keys and summaries are held in memory.

import type { Deletion } from '../../../data/keyspace/deleted/deleted-keys.js'
import { findDeletedKeys } from '../../../data/keyspace/deleted/deleted-keys.js'
import { groupByDeletion } from '../../../data/keyspace/deleted/plan-undelete.js'
import type { KeyDirectory, Source } from '../../../data/keyspace/source.js'
import { formatChangeTime } from '../../../data/keyspace/time-spec.js'
import type { EncryptionKeys } from '../../../data/kubernetes/encryption.js'
import { getApplyRank } from '../../../data/kubernetes/kinds.js'
import { toManifest } from '../../../data/kubernetes/manifest.js'
import {
  type ObjectSummary,
  selectObjects,
  summarizeObject,
} from '../../../data/kubernetes/selection.js'
import { parseStoredObject } from '../../../data/kubernetes/stored-object.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { openDeletedKeys, type Since } from '../../framework/deleted-flags.js'
import { readEncryptionKeys } from '../../framework/encryption-config.js'
import { printNotices } from '../../framework/sources.js'
import { displayText } from '../../output/display-text.js'
import { formatYaml } from '../../output/yaml.js'
import { deletedVolumeLookup, inspectVolumes, type VolumeLookup } from './claimed-volumes.js'
import { describeSelection, describeVolumes } from './manifest-notes.js'
import { createFolderWriter, createStreamWriter, type ManifestWriter } from './manifest-writer.js'
import {
  chooseLastCompleteMoment,
  type ExportScope,
  findNamespaceDeletion,
  formatDeletionStart,
  getIfPermitted,
  warnIfTerminating,
} from './namespace-deletion.js'
import { createDeletedReader, createStateReader, type ObjectReader } from './object-reader.js'

export interface ManifestExportOptions {
  readonly directory: KeyDirectory
  readonly namespace: string | undefined
  /** Set with --deleted. */
  readonly deleted: { readonly since: Since | undefined } | undefined
  /** Whether objects are exported that would otherwise be left out. */
  readonly keepsAll: boolean
  /** The path of the API server's encryption configuration, for encrypted values. */
  readonly encryptionConfig: string | undefined
  /** The directory for one file per object, or undefined to write one stream to standard output. */
  readonly folder: string | undefined
}

interface Candidate extends ObjectSummary {
  readonly key: Buffer
  readonly isIncomplete: boolean
}

export async function exportManifests(
  ctx: CommandContext,
  source: Source,
  options: ManifestExportOptions,
): Promise<void> {
  const { directory, namespace, deleted, encryptionConfig } = options
  const keys =
    encryptionConfig === undefined ? [] : await readEncryptionKeys(ctx.files, encryptionConfig)
  const scope = { source, directory, keys }
  if (deleted === undefined) {
    const reader = createStateReader(source, options)
    return exportObjects(ctx, { ...scope, reader, earlierVolumes: async () => [] }, options)
  }
  if (namespace === undefined) {
    const query = { directory, since: deleted.since, withValues: true }
    const deletedKeys = await openDeletedKeys(ctx, source, query)
    const { groups } = await groupByDeletion(deletedKeys, { leases: 'skip' })
    const [newest] = groups
    if (newest !== undefined) {
      const when = formatDeletion(newest.deletion)
      ctx.warn(
        groups.length === 1
          ? `exporting the last state before the deletion ${when}\n`
          : `exporting several deletions, the last one ${when}; --since limits them\n`,
      )
    }
    const reader = createDeletedReader(deletedKeys)
    return exportObjects(
      ctx,
      { ...scope, reader, earlierVolumes: deletedVolumeLookup(ctx, source) },
      options,
    )
  }
  const state = await (await chooseLastCompleteMoment(ctx, scope, namespace)).open()
  try {
    const reader = createStateReader(state, options)
    const earlierVolumes: VolumeLookup = (volumeKeys) => getIfPermitted(state, volumeKeys)
    await exportObjects(ctx, { ...scope, reader, earlierVolumes }, options)
  } finally {
    await state.close()
  }
}

async function exportObjects(
  ctx: CommandContext,
  scope: ExportScope & { reader: ObjectReader; earlierVolumes: VolumeLookup },
  options: ManifestExportOptions,
): Promise<void> {
  const { directory, namespace, deleted, keepsAll, folder } = options
  const { candidates, problems } = await readCandidates(scope, namespace)
  const fail = (message: string): CommandError => new CommandError(message, { exitCode: 1 })
  if (deleted === undefined) {
    const namespaces =
      namespace === undefined ? candidates.map((object) => object.namespace) : [namespace]
    await warnIfTerminating(ctx, scope, [...new Set(namespaces)].filter(Boolean))
  }
  if (candidates.length + problems.length === 0)
    throw fail(await explainAbsence(ctx, scope, options))
  if (deleted !== undefined && problems.length > 0) {
    // In a pipe, kubectl would apply the rest, and an operator would replace a missing password.
    printNotices(ctx, problems)
    const advice = 'to export the others, replace --deleted with --from and a revision'
    throw fail(`nothing exported, because some objects cannot be read; ${advice}`)
  }
  const isNamedByKey = candidates.length === 1 && candidates[0]?.key.equals(directory.prefix)
  const selection =
    keepsAll || isNamedByKey
      ? { exported: candidates, recreated: [], finished: [] }
      : selectObjects(candidates)
  const { exported, finished } = selection
  const volumes = await inspectVolumes(scope, exported)
  // The notes come first, so that they are seen even if the reader of the manifests fails.
  const areLastStates = deleted !== undefined && namespace === undefined
  printNotices(ctx, describeSelection(selection, { areLastStates }))
  printNotices(ctx, describeVolumes(volumes, { areClaimsDeleted: deleted !== undefined }))
  const write =
    folder === undefined ? createStreamWriter(ctx) : await createFolderWriter(ctx, folder)
  await writeInApplyOrder(scope, exported, write)
  if (folder !== undefined) await ctx.write(`${exported.length} objects in ${folder}\n`)
  for (const { kind, name, isIncomplete } of exported) {
    if (isIncomplete)
      problems.push(`${kind} ${name}: it has fields that this version does not recognize`)
  }
  printNotices(ctx, problems)
  if (problems.length > 0) {
    const countText = problems.length === 1 ? '1 object is' : `${problems.length} objects are`
    throw fail(`${countText} missing or incomplete`)
  }
  if (exported.length + finished.length === 0) throw fail('all objects are left out')
}

async function readCandidates(
  { reader, keys }: { reader: ObjectReader; keys: EncryptionKeys },
  namespace: string | undefined,
): Promise<{ candidates: Candidate[]; problems: string[] }> {
  const problems: string[] = []
  const candidates: Candidate[] = []
  for await (const kv of reader.scan()) {
    try {
      const { object, isIncomplete } = parseStoredObject(kv, keys)
      const summary = summarizeObject(object)
      const ownNamespace = summary.groupKind === 'Namespace' ? summary.name : summary.namespace
      if (namespace !== undefined && ownNamespace !== namespace) continue
      candidates.push({ ...summary, key: Buffer.from(kv.key), isIncomplete })
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      problems.push(`${displayText(kv.key)}: ${error.message}`)
    }
  }
  return { candidates, problems }
}

async function writeInApplyOrder(
  { reader, keys }: { reader: ObjectReader; keys: EncryptionKeys },
  objects: readonly Candidate[],
  write: ManifestWriter,
): Promise<void> {
  const ranks = objects.map(({ groupKind }) => getApplyRank(groupKind))
  for (const rank of [...new Set(ranks)].sort((a, b) => a - b)) {
    const objectKeys = objects.filter((_, index) => ranks[index] === rank).map(({ key }) => key)
    for await (const kv of reader.read(objectKeys)) {
      const { object } = parseStoredObject(kv, keys)
      await write(summarizeObject(object), formatYaml(toManifest(object)))
    }
  }
}

/** Returns the error message for an export without objects, with their deletion if it is known. */
async function explainAbsence(
  ctx: CommandContext,
  scope: ExportScope,
  { directory, namespace, deleted }: ManifestExportOptions,
): Promise<string> {
  const { source } = scope
  const place = directory.prefix.length === 0 ? '' : ` at or below ${displayText(directory.prefix)}`
  const objects = `${deleted ? 'deleted ' : ''}Kubernetes objects`
  const noObjects = `there are no ${objects}${place} in ${source.name}`
  if (deleted !== undefined || source.recordedHistory === undefined) return noObjects
  if (namespace !== undefined) {
    const { lastComplete, warnings } = await findNamespaceDeletion(scope, namespace)
    printNotices(ctx, warnings)
    if (lastComplete === undefined) return noObjects
    const deletion = `the namespace ${namespace} was deleted ${formatDeletionStart(lastComplete)}`
    return `${deletion}; --deleted exports its last complete state`
  }
  if (directory.prefix.length === 0) return noObjects
  const deletedKeys = await findDeletedKeys(source, {
    directory,
    now: ctx.clock.wall(),
    withValues: false,
  })
  const { groups, keyCount } = await groupByDeletion(deletedKeys, { leases: 'skip' })
  const [newest] = groups
  if (newest === undefined) return noObjects
  const when = formatDeletion(newest.deletion)
  if (keyCount === 1) {
    const key = newest.firstKeys.map(displayText).join()
    return `${key} was deleted ${when}; --deleted exports its last state`
  }
  const subject = `${keyCount} objects below ${displayText(directory.prefix)} were deleted`
  return `${subject}, the last one ${when}; --deleted exports their last states`
}

function formatDeletion({ revision, revisionBefore, time }: Deletion): string {
  if (revision === undefined) return `after revision ${revisionBefore}`
  return `at revision ${revision}${time === undefined ? '' : ` (${formatChangeTime(time)})`}`
}
