// `copy <prefix> <new-prefix>` copies keys within a cluster or to another cluster. With --move,
// it renames them within a cluster.

import {
  childPrefix,
  coveredDirectory,
  destinationPrefix,
  directoryRanges,
  type KeyDirectory,
} from '../../data/keyspace/key-directory.js'
import { planSync, withReplacedPrefix } from '../../data/keyspace/plans/plan.js'
import { pinRevision, requireNonEmptySource } from '../../data/keyspace/plans/plan-checks.js'
import { isOverlapping, planMove } from '../../data/keyspace/plans/plan-move.js'
import { reachSameCluster } from '../../data/keyspace/sources/cluster-identity.js'
import type { Source } from '../../data/keyspace/sources/source.js'
import { formatMoment, type SourceSpec } from '../../data/keyspace/sources/source-spec.js'
import { findUrlLogins } from '../../platform/user-info.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import {
  argToBytes,
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../command.js'
import { parseClusterFlag, separatorFlag } from '../command-line/flags/source-flag.js'
import { displayText } from '../output/text/display-text.js'
import { checkHasKeys } from '../runtime/guards/empty-sources.js'
import { checkPrunedDestination } from '../runtime/guards/pruned-destination.js'
import {
  declarePlanFlags,
  executePlan,
  type Plan,
  type PlanFlags,
  planFormats,
  planRows,
} from '../runtime/plans/execute-plan.js'
import { type Destination, openDestination } from '../runtime/sources/destination.js'
import { folderPrefixFlag, parseFolder } from '../runtime/sources/folder-flags.js'
import { type Location, resolveLocation } from '../runtime/sources/location.js'
import { fromFlag, withSource } from '../runtime/sources/sources.js'

export interface CopyOptions extends PlanFlags {
  /** The prefix whose keys are copied. */
  source: KeyDirectory
  /** The prefix under which the copies are written. */
  destination: KeyDirectory
  /** The cluster, revision or file to read (--from), or undefined for the current cluster. */
  from: SourceSpec | undefined
  /** The cluster to write to (--to), or undefined for the current cluster. */
  to: SourceSpec | undefined
  /** Whether to skip keys that already exist (--if-absent). */
  onlyNew: boolean
  /**
   * Whether to delete the keys under `destination` that have no counterpart under `source`
   * (--prune).
   */
  prune: boolean
  force: boolean
  /** Whether each key is deleted together with the write of its copy (--move). */
  move: boolean
  /** Whether only the new prefix was written with a trailing separator, as in `mv file dir/`. */
  namesDirectory: boolean
}

export const copyCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<prefix>', 'prefix')
      .argument('[new-prefix]', 'prefix')
      .option(...fromFlag)
      .option('--to <cluster>', 'copy into this cluster (URL or context)', parseClusterFlag)
      .option('--move', 'rename the keys: delete each one as its copy is written', false)
      .option('--if-absent', 'skip keys that already exist', false)
      .option('--prune', 'delete keys under the new prefix that are not in the source', false)
      .option(
        '--force',
        'prune any new prefix, and replace Kubernetes objects with other values',
        false,
      )
      .option(...folderPrefixFlag)
      .option(...separatorFlag)
      .add(declarePlanFlags),
  options(flags, args): CopyOptions {
    const { from, to, ifAbsent: onlyNew, prune, move, ...plan } = flags
    const [prefix, newPrefix = prefix, ...rest] = args
    if (prefix === undefined || newPrefix === undefined || rest.length > 0) {
      throw new UsageError('copy needs the old prefix and the new one')
    }
    if (to === undefined && /^http/i.test(newPrefix) && findUrlLogins(newPrefix).length > 0)
      throw new UsageError('the new prefix is a URL with a password; give a cluster with --to')
    const source = parseFolder(prefix, flags)
    const { separator } = source
    const typedPrefix = argToBytes(newPrefix)
    const destination = {
      prefix: destinationPrefix(source.prefix, typedPrefix, separator),
      separator,
    }
    const namesDirectory = destination.prefix.length < typedPrefix.length
    const prefixes = { source, destination, namesDirectory }
    const options = { ...plan, ...prefixes, from, to, onlyNew, prune, move }
    if (move) checkMoveOptions(options)
    const typed = { prefix: typedPrefix, separator }
    if (prune && !plan.force)
      checkPrunedDestination({
        typed,
        name: 'the new prefix',
        yes: plan.yes,
        isSource: args.length === 1,
      })
    return options
  },
  formats: planFormats,
  outcome: planRows,
  async run(ctx, options) {
    if (options.move) return moveKeys(ctx, options)
    const { onlyNew, prune, leases = 'skip' } = options
    const from = await resolveLocation(ctx, options.from)
    const to = await openDestination(ctx, options.to)
    await rejectOverlap({ from, to }, options)
    await withSource(ctx, from, (origin) =>
      withSource(ctx, to, async (target) => {
        const { source, destination } = narrowToSource(origin, options)
        await Promise.all([
          pinRevision(origin, directoryRanges(source)),
          pinRevision(target, directoryRanges(destination)),
        ])
        await refuseAmbiguousDestination(origin, options)
        if (prune) {
          await checkHasKeys(ctx, [{ source: origin, directory: source }], sourceRules)
          await requireNonEmptySource(origin, source)
        }
        const desired = withReplacedPrefix(origin, { from: source.prefix, to: destination.prefix })
        const rules = { prune, onlyNew, leases }
        const changes = () =>
          planSync({ current: target, desired }, directoryRanges(destination), rules)
        const plan: Plan = {
          destination: to,
          changes,
          fetchLeaseTtl: (lease) => origin.ttlOf(lease),
          source: origin,
          sourceDirectory: source,
          prunesLeasedKeys: prune,
          keepsKubernetesObjects: !options.force,
        }
        await executePlan(ctx, plan, options)
      }),
    )
  },
})

/** Both callers have their own error for an empty source. */
const sourceRules = { mayBeEmpty: true, getsNewPrefix: true }

/** Throws if the copy would change what it reads. A file, the past and another cluster are safe. */
async function rejectOverlap(
  { from, to }: { from: Location; to: Destination },
  { source, destination, prune }: CopyOptions,
): Promise<void> {
  const overlaps = prune
    ? isOverlapping({ from: source, to: destination })
    : source.prefix.equals(destination.prefix)
  if (!overlaps || from.kind === 'path' || formatMoment(from) !== undefined) return
  if (await reachSameCluster([await from.ctx.connect(), to.connection], to.call)) {
    throw new UsageError('the prefixes overlap: the copy would modify its own source')
  }
}

/** Throws UsageError for a move that cannot be one plan. */
function checkMoveOptions({ source, destination, from, to, prune }: CopyOptions): void {
  if (from !== undefined || to !== undefined) {
    const problem = '--move renames the current keys of one cluster, so it cannot be used with'
    const flag = from === undefined ? '--to' : '--from'
    throw new UsageError(`${problem} ${flag}; copy the keys first, and then delete them`)
  }
  if (prune) {
    const reason = 'repeating an interrupted move would delete the keys that were already moved'
    throw new UsageError(`--move cannot be used with --prune: ${reason}`)
  }
  if (isOverlapping({ from: source, to: destination })) {
    const advice = 'move the keys to a temporary prefix first'
    throw new UsageError(`--move cannot be used if one prefix contains the other; ${advice}`)
  }
}

async function moveKeys(ctx: CommandContext, options: CopyOptions): Promise<void> {
  const { source, destination, onlyNew, leases = 'skip' } = options
  const to = await openDestination(ctx)
  await withSource(ctx, to, async (cluster) => {
    // This first read also pins the revision for every pass over the plan.
    if (await checkHasKeys(ctx, [{ source: cluster, directory: source }], sourceRules)) {
      const message = `there are no keys to move at or under ${displayText(source.prefix)}`
      throw new CommandError(message, { code: 'conditionNotMet' })
    }
    await checkOwnKey(ctx, source)
    await refuseAmbiguousDestination(cluster, options)
    const move = { from: source, to: destination }
    const plan: Plan = {
      move,
      destination: to,
      overwrites: 'confirm',
      changes: () => planMove(cluster, move, { onlyNew, leases }),
      fetchLeaseTtl: (lease) => cluster.ttlOf(lease),
      source: cluster,
      keepsKubernetesObjects: !options.force,
    }
    await executePlan(ctx, plan, options)
  })
}

/** Checks the key that equals the old prefix, which a move renames too. */
async function checkOwnKey(ctx: CommandContext, source: KeyDirectory): Promise<void> {
  const { prefix: key } = source
  if (childPrefix(source).equals(key)) return
  const { kv } = await ctx.connect()
  await kv.range({ key, count_only: true }, ctx.commandTimeout()).catch((error) => {
    if (!isEtcdError(error, 'permissionDenied')) throw error
    ctx.mistake(`only the keys under ${displayText(key)} are moved: the user may not read that key`)
  })
}

/** `cp file dir/` writes into the folder, but the copy of a key would get the folder's own name. */
async function refuseAmbiguousDestination(
  origin: Source,
  { source: { prefix: key }, destination, namesDirectory }: CopyOptions,
): Promise<void> {
  if (!namesDirectory) return
  const [count] = await origin.countKeys([{ key, range_end: Buffer.alloc(0) }])
  if (count === 0) return
  const name = displayText(destination.prefix)
  const directory = displayText(childPrefix(destination))
  throw new UsageError(
    `nothing written: ${displayText(key)} is itself a key, ` +
      `so the destination ${directory} is ambiguous; ` +
      `give the full new key, such as ${name} or ${directory}NAME`,
  )
}

/**
 * Narrows both prefixes to the keys that `origin` covers. If `origin` is an export of a longer
 * prefix, destination keys outside that prefix are left unchanged.
 */
function narrowToSource(
  origin: Source,
  { source, destination }: Pick<CopyOptions, 'source' | 'destination'>,
) {
  const { prefix, separator } = coveredDirectory(origin, source)
  const suffix = prefix.subarray(source.prefix.length)
  return {
    source: { prefix, separator },
    destination: { prefix: Buffer.concat([destination.prefix, suffix]), separator },
  }
}
