// This module finds the last moment at which a Kubernetes namespace was complete. Deleting a
// namespace first sets its `deletionTimestamp`. A controller then deletes its objects one kind at a
// time, so any later moment lacks some of them.
import {
  findLastIntactState,
  type LastIntactState,
} from '../../../data/keyspace/deleted/last-intact.js'
import { searchAroundDamage } from '../../../data/keyspace/deleted/recorded-history.js'
import { type KeyDirectory, type Source, SourceError } from '../../../data/keyspace/source.js'
import { formatChangeTime } from '../../../data/keyspace/time-spec.js'
import type { EncryptionKeys } from '../../../data/kubernetes/encryption.js'
import { stringAt } from '../../../data/kubernetes/json.js'
import { wellKnownRoots } from '../../../data/kubernetes/recognize.js'
import { tryParseObject } from '../../../data/kubernetes/stored-object.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { printNotices } from '../../framework/sources.js'

/** The source of an export, and what is needed to find and read its objects. */
export interface ExportScope {
  readonly source: Source
  readonly directory: KeyDirectory
  readonly keys: EncryptionKeys
}

/**
 * Returns the keys under which the Namespace object may be stored. The API server's root is
 * `prefix` or one of its ancestors, or a well-known root if `prefix` is empty.
 */
function possibleKeys({ prefix }: KeyDirectory, namespace: string): Buffer[] {
  const segments = prefix.toString().replace(/\/$/, '').split('/')
  const ancestors = segments
    .map((_, index) => segments.slice(0, index + 1).join('/'))
    .filter(Boolean)
  const roots = ancestors.length === 0 ? wellKnownRoots : ancestors
  return roots.map((root) => Buffer.from(`${root}/namespaces/${namespace}`))
}

/** Like `get`, for keys that the user did not ask for and may not be allowed to read. */
export async function getIfPermitted(
  state: Pick<Source, 'get'>,
  keys: readonly Buffer[],
): Promise<(KeyValueView | undefined)[]> {
  try {
    return await state.get(keys)
  } catch (error) {
    if (error instanceof EtcdError && error.code === 'permissionDenied') return []
    throw error
  }
}

const isTerminating = (kv: KeyValueView, keys: EncryptionKeys): boolean =>
  stringAt(tryParseObject(kv, keys), 'metadata', 'deletionTimestamp') !== undefined

async function findNamespace({ source, directory }: ExportScope, namespace: string) {
  const kvs = await getIfPermitted(source, possibleKeys(directory, namespace))
  return kvs.find((kv) => kv !== undefined)
}

export interface DeletionSearch {
  readonly lastComplete: LastIntactState | undefined
  /** The oldest revision that was searched, or undefined if the source has no history. */
  readonly oldestRevision: number | undefined
  /** Sentences that name a part of the past that could not be searched. */
  readonly warnings: readonly string[]
}

/** Searches the source's history for the newest deletion of a namespace up to a revision. */
export async function findNamespaceDeletion(
  scope: ExportScope,
  namespace: string,
  lastRevision = Number.POSITIVE_INFINITY,
): Promise<DeletionSearch> {
  const { source, directory, keys } = scope
  const existing = await findNamespace(scope, namespace)
  const candidates = existing ? [existing.key] : possibleKeys(directory, namespace)
  const ranges = candidates.map((key) => ({ key, range_end: Buffer.alloc(0) }))
  const fullHistory = await source.recordedHistory?.(ranges)
  if (fullHistory === undefined)
    return { lastComplete: undefined, oldestRevision: undefined, warnings: [] }
  const isIntact = (kv: KeyValueView): boolean => {
    // An unreadable version may be marked for deletion, so it cannot count as intact.
    if (tryParseObject(kv, keys) !== undefined) return !isTerminating(kv, keys)
    const advice = 'if it is encrypted, use --encryption-provider-config'
    throw new CommandError(`the namespace ${namespace} cannot be read; ${advice}`, { exitCode: 1 })
  }
  return searchAroundDamage(fullHistory, async (history) => {
    let lastComplete: LastIntactState | undefined
    for (const key of candidates)
      lastComplete ??= await findLastIntactState(history, { key, isIntact, lastRevision })
    return {
      lastComplete,
      oldestRevision: history.spans[0]?.after,
      warnings: history.warnings ?? [],
    }
  })
}

/** Says when a deletion began, as in `at revision 1756 (2026-12-25 14:05:01)`. */
export function formatDeletionStart({
  revision,
  deletionTime,
  isBeforeGap,
}: LastIntactState): string {
  if (isBeforeGap) return `in a gap of the history after revision ${revision}`
  const time = deletionTime === undefined ? '' : ` (${formatChangeTime(deletionTime)})`
  return `at revision ${revision + 1}${time}`
}

/** Implements --deleted for a namespace: returns its last complete moment, and reports it. */
export async function chooseLastCompleteMoment(
  ctx: CommandContext,
  scope: ExportScope,
  namespace: string,
): Promise<LastIntactState> {
  const { source, keys } = scope
  const fail = (message: string): CommandError => new CommandError(message, { exitCode: 1 })
  const { lastComplete, oldestRevision, warnings } = await findNamespaceDeletion(scope, namespace)
  if (oldestRevision === undefined) throw fail(`${source.name} is an export: it has no history`)
  printNotices(ctx, warnings)
  const current = await findNamespace(scope, namespace)
  // Applying an old state to a namespace that is in use would overwrite its objects.
  if (current !== undefined && !isTerminating(current, keys)) {
    const exists = `the namespace ${namespace} exists in ${source.name}`
    if (lastComplete === undefined) throw fail(`${exists}: leave out --deleted to export it`)
    const deletion = `it was deleted ${formatDeletionStart(lastComplete)} and created again`
    const advice = `replace --deleted with --from and revision ${lastComplete.revision}`
    throw fail(`${exists}: ${deletion}; to export its earlier objects, ${advice}`)
  }
  if (lastComplete === undefined) {
    const searched = `${source.name} has no complete state of the namespace ${namespace}`
    throw fail(
      `${searched} from revision ${oldestRevision} on; ` +
        'check the name, or name an older backup with --from',
    )
  }
  const { revision, isBeforeGap } = lastComplete
  const deletion = `the deletion of the namespace ${namespace} began`
  printNotices(ctx, [
    `${deletion} ${formatDeletionStart(lastComplete)}; exporting revision ${revision}`,
    ...(isBeforeGap ? ['changes between that revision and the deletion are missing'] : []),
    ...(await describeEarlierDeletion(scope, namespace, revision)),
    ...(current
      ? ['the namespace is still Terminating: apply the export after it has disappeared']
      : []),
  ])
  return lastComplete
}

/**
 * Returns a notice if the namespace was also deleted before `revision`. A deployment tool may have
 * created it again without its data, in which case the user needs the earlier state.
 */
async function describeEarlierDeletion(
  scope: ExportScope,
  namespace: string,
  revision: number,
): Promise<string[]> {
  try {
    const { lastComplete } = await findNamespaceDeletion(scope, namespace, revision)
    if (lastComplete === undefined) return []
    return [
      `it was also deleted ${formatDeletionStart(lastComplete)}; for the objects that it had ` +
        `then, replace --deleted with --from and revision ${lastComplete.revision}`,
    ]
  } catch (error) {
    // The export does not need the older history.
    if (!(error instanceof CommandError || error instanceof SourceError)) throw error
    return [`the search for an earlier deletion failed: ${error.message}`]
  }
}

/** Warns about each of `namespaces` that is being deleted at the source's revision. */
export async function warnIfTerminating(
  ctx: CommandContext,
  scope: ExportScope,
  namespaces: readonly string[],
): Promise<void> {
  const { source, directory, keys } = scope
  const kvs = await getIfPermitted(
    source,
    namespaces.flatMap((name) => possibleKeys(directory, name)),
  )
  for (const kv of kvs) {
    if (kv === undefined || !isTerminating(kv, keys)) continue
    const namespace = kv.key.toString().replace(/^.*\//, '')
    const { lastComplete } = await findNamespaceDeletion(scope, namespace)
    const advice =
      lastComplete === undefined
        ? `${source.name} has no earlier state of it: use an older backup`
        : `its last complete moment is revision ${lastComplete.revision}, ` +
          `which --namespace ${namespace} --deleted exports`
    ctx.warn(`the namespace ${namespace} was being deleted, so objects may be missing; ${advice}\n`)
  }
}
