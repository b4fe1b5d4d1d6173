// `tsctl rollback` restores earlier values of keys. With `<prefix> --from <source>`, it restores
// the keys that were changed or deleted since that source (an older revision, a backup or a file).
// With `--changes <revisions>`, it reverts those revisions for the keys that have not changed again
// since; --moved-from pairs the two names of each key that they moved. With `<prefix> --deleted`,
// it restores only keys that no longer exist.

import type { RevisionSpan } from '../../data/keyspace/history/touched-keys.js'
import {
  childPrefix,
  coveredDirectory,
  directoryRanges,
  type KeyDirectory,
} from '../../data/keyspace/key-directory.js'
import { verifyFingerprint } from '../../data/keyspace/plans/fingerprint.js'
import { requireSameCluster } from '../../data/keyspace/plans/kept-leases.js'
import { planSync } from '../../data/keyspace/plans/plan.js'
import { pinRevision, requireNonEmptySource } from '../../data/keyspace/plans/plan-checks.js'
import { isOverlapping, type Move, planMoveBack } from '../../data/keyspace/plans/plan-move.js'
import {
  type RecordedChanges,
  type RevertRequest,
  readRecordedChanges,
} from '../../data/keyspace/plans/revert.js'
import { requireIntendedSource, type Source } from '../../data/keyspace/sources/source.js'
import { onceForEach } from '../../platform/once.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { argToBytes, type CommandContext, defineCommand, UsageError } from '../command.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import { checkPrunedDestination } from '../runtime/guards/pruned-destination.js'
import {
  declarePlanFlags,
  executePlan,
  type PlanFlags,
  planFormats,
  planRows,
} from '../runtime/plans/execute-plan.js'
import { parseRevisionRanges, undoLocation } from '../runtime/plans/undo.js'
import { checkDeletedFlags, sinceFlag } from '../runtime/sources/deleted-flags.js'
import { type Destination, openDestination } from '../runtime/sources/destination.js'
import { folderPrefixFlag, parseFolder } from '../runtime/sources/folder-flags.js'
import { resolveLocation } from '../runtime/sources/location.js'
import { fromFlag, openCommandSource, withSource } from '../runtime/sources/sources.js'

export const rollbackCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .option(...fromFlag)
      .option('--changes <revisions>', 'undo these revisions, e.g. 1835-1841', parseRevisionRanges)
      .option(
        '--fingerprint <hash>',
        'with --changes: fail unless the changes match this hash from a printed undo command',
      )
      .needs('fingerprint', 'changes')
      .option(
        '--moved-from <prefix>',
        'with --changes: undo a `copy --move`; give the prefix that the keys had before the move',
      )
      .needs('moved-from', 'changes')
      .option('--deleted', 'restore only the keys that no longer exist', false)
      .conflicts('deleted', ['changes', 'prune'])
      .option(...sinceFlag)
      .option('--prune', 'delete keys that do not exist in the source', false)
      .option('--force', 'prune even if the prefix is empty or ends with the separator', false)
      .option(...folderPrefixFlag)
      .option(...separatorFlag)
      .add(declarePlanFlags),
  options(flags, args) {
    const { from, changes, deleted, since, prune, movedFrom, fingerprint } = flags
    const planFlags: PlanFlags = flags
    const [prefix = ''] = args
    const directory = parseFolder(prefix, flags)
    checkDeletedFlags(flags)
    const move = movedFrom === undefined ? undefined : parseMove(movedFrom, directory)
    if (deleted) {
      if (args.length === 0) throw new UsageError(needsPrefixMessage('--deleted'))
      return { ...planFlags, directory, to: { deleted: { from, since } } }
    }
    if (changes !== undefined && from === undefined && !prune)
      return { ...planFlags, directory, to: { changes, move, fingerprint } }
    if (from === undefined && !prune && prefix !== '')
      return { ...planFlags, directory, to: undefined }
    if (from === undefined || changes !== undefined) throw new UsageError(needsMomentMessage)
    if (args.length === 0) throw new UsageError(needsPrefixMessage('--from'))
    if (prune && !flags.force)
      checkPrunedDestination({
        typed: directory,
        name: 'the prefix',
        yes: flags.yes,
        isSource: true,
      })
    return { ...planFlags, directory, to: { from, prune } }
  },
  formats: (options) => (options.to === undefined ? 'any' : planFormats(options)),
  outcome: planRows,
  async run(ctx, options) {
    const { directory, to, leases = 'skip' } = options
    if (to === undefined) return refuseWithoutMoment(ctx, directory.prefix)
    const destination = await openDestination(ctx)
    const ranges = directoryRanges(directory)
    await withSource(ctx, destination, async (current) => {
      await pinRevision(current, ranges)
      if ('deleted' in to) {
        const { from, since } = to.deleted
        const { restoreDeletedKeys } = await import('./rollback/deleted.js')
        const restoreFrom = (source: Source) =>
          restoreDeletedKeys(ctx, { source, cluster: current, destination }, { ...options, since })
        return from === undefined ? restoreFrom(current) : withSource(ctx, from, restoreFrom)
      }
      if ('changes' in to) {
        const { move, fingerprint } = to
        const allRanges = [...ranges, ...(move === undefined ? [] : directoryRanges(move.from))]
        allRanges.sort((a, b) => a.key.compare(b.key))
        const request = { revisions: to.changes, ranges: allRanges }
        const recorded =
          (await loadCompactedChanges(destination, directory, to.changes)) ??
          (await readChanges(destination, request, options))
        if (fingerprint !== undefined) {
          const cluster = recorded.isFromCluster ? undefined : current
          await verifyFingerprint(recorded.list(allRanges), { fingerprint, cluster })
        }
        const revertIn = (reverted: KeyDirectory) =>
          recorded.planRevert(current, directoryRanges(reverted), leases)
        const plan = {
          destination,
          fetchLeaseTtl: (lease: bigint) => current.ttlOf(lease),
          source: current,
          isRollback: true,
          changes: () => (move === undefined ? revertIn(directory) : planMoveBack(move, revertIn)),
          move: move && { from: move.to, to: move.from },
        }
        return executePlan(ctx, plan, options)
      }
      const from = await resolveLocation(ctx, to.from)
      await withSource(ctx, from, async (source) => {
        const restorableDirectory = coveredDirectory(source, directory)
        // Pruning against an empty source would delete every key, so reject that if the source is a
        // file or another cluster. An older revision of this cluster may legitimately have no keys.
        const isExternalSource = from.kind === 'path' || from.selector !== ''
        if (to.prune && isExternalSource) await requireNonEmptySource(source, restorableDirectory)
        const rules = { prune: to.prune, onlyNew: false, leases, isRestore: true }
        const changes = () =>
          planSync({ current, desired: source }, directoryRanges(restorableDirectory), rules)
        const ttlOf = (lease: bigint) => source.ttlOf(lease)
        const plan = {
          destination,
          fetchLeaseTtl: ttlOf,
          source,
          changes,
          prunesLeasedKeys: to.prune,
          sourceDirectory: to.prune ? undefined : restorableDirectory,
          isRollback: true,
        }
        await executePlan(ctx, { ...plan, overwrites: 'confirm' }, options)
      })
    })
  },
})

const needsMomentMessage =
  'specify one of --deleted, --from TIME|REVISION [--prune] or --changes REVISIONS'

async function refuseWithoutMoment(ctx: CommandContext, key: Buffer): Promise<never> {
  const { suggestPreviousValue } = await import('./rollback/previous-value.js')
  // The command line is wrong whether or not the cluster can be read.
  await suggestPreviousValue(ctx, key).catch(() => undefined)
  throw new UsageError(needsMomentMessage)
}

function parseMove(oldPrefix: string, to: KeyDirectory): Move {
  const from = { ...to, prefix: argToBytes(oldPrefix) }
  const isDirectory = (one: KeyDirectory): boolean => childPrefix(one).equals(one.prefix)
  if (isOverlapping({ from, to })) {
    throw new UsageError(
      to.prefix.length === 0
        ? 'to undo a move, name both prefixes: rollback NEW --moved-from OLD'
        : 'the two prefixes of a move must not contain each other',
    )
  }
  if (isDirectory(from) !== isDirectory(to)) {
    throw new UsageError(
      'with --moved-from, write both prefixes with a trailing separator (such as /), ' +
        'or both without',
    )
  }
  return { from, to }
}

const needsPrefixMessage = (flag: string): string =>
  `rollback ${flag} needs a key or prefix; use "" for all keys`

/** Reads the changes from the cluster, or from its backup. The sources stay open until the end. */
function readChanges(
  destination: Destination,
  request: RevertRequest,
  { leases, dryRun }: PlanFlags,
): Promise<RecordedChanges> {
  const { ctx } = destination
  const warn = onceForEach((notice: string) => ctx.warning(notice))
  const openAt = onceForEach(async (revision: number): Promise<Source> => {
    const source = await openCommandSource(ctx, { kind: 'cluster', revision })
    for (const notice of source.notices ?? []) warn(notice)
    if (!dryRun) requireIntendedSource(source)
    if (leases === 'keep') await requireSameCluster(source, destination)
    return source
  })
  return readRecordedChanges({ ...destination, openAt }, request)
}

/**
 * Loads the changes of compacted revisions from the undo log, in which tsctl saves old values on
 * this machine. Returns undefined if the cluster still has the revisions, or if the undo log does
 * not contain them.
 */
async function loadCompactedChanges(
  { ctx, connection, call }: Destination,
  { prefix }: KeyDirectory,
  revisions: readonly RevisionSpan[],
): Promise<RecordedChanges | undefined> {
  const folder = undoLocation(ctx)
  if (folder === undefined) return undefined
  const { kv } = connection
  // Test whether the revision is compacted by reading a key in the prefix, because the user may
  // have no permission to read any other.
  const key = prefix.length === 0 ? Buffer.of(0) : prefix
  const oldestRevision = Math.min(...revisions.map(({ first }) => first)) - 1
  try {
    await kv.range({ key, revision: String(oldestRevision) }, call)
    return undefined
  } catch (error) {
    // Leave any other error to the normal code path, which reads from the cluster and will report
    // it.
    if (!isEtcdError(error, 'compacted')) return undefined
  }
  const { header } = await kv.range({ key }, call)
  const cluster = {
    clusterId: hexId(header?.cluster_id ?? '0'),
    endpoints: await ctx.endpoints(),
    revision: toRevisionNumber(header?.revision),
  }
  const { findUndoLog } = await import('../../data/keyspace/plans/undo-log.js')
  return findUndoLog(folder, cluster, revisions)
}
