// This module plans the two kinds of restore with the rules of `rollback`: going back to a moment,
// and bringing back deleted keys. It also builds the `rollback` commands that do the same.

import type { DeletedKey } from '../../../../data/keyspace/deleted/deleted-keys.js'
import { planRestoration } from '../../../../data/keyspace/deleted/plan-undelete.js'
import { compareSources } from '../../../../data/keyspace/plans/compare.js'
import { LiveLeases, requireSameCluster } from '../../../../data/keyspace/plans/kept-leases.js'
import {
  involvesLease,
  isSkipped,
  type PlanItem,
  type PlannedChange,
  planChange,
  restoreComparison,
} from '../../../../data/keyspace/plans/plan.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../../platform/plural.js'
import { prefixRange } from '../../../../protocol/etcd/key-range.js'
import { argToBytes, bytesToArg } from '../../../command-line/arguments/argument.js'
import type { Destination } from '../../../runtime/sources/destination.js'
import { commandArgs } from '../../../runtime/suggested/command-args.js'
import { separatorFlags } from '../equivalent-command.js'
import { openDeletedKeys } from '../history/deleted-rows.js'
import type { OptionalKeys, OptionalKind, RestoreIntent } from '../protocol.js'
import { copyChange, keyCountNote, StepCollector } from './plan-steps.js'
import { includesKind } from './restore-options.js'

export interface RestorePlan {
  readonly title: string
  readonly steps: readonly PlannedChange[]
  readonly notes: readonly string[]
  readonly options: OptionalKeys[]
  /** The arguments of the commands that together make the same changes. */
  readonly commands: readonly (readonly string[])[]
}

/** Plans the return of a key or a directory from its `current` state to the `desired` one. */
export async function planRestoreToMoment(
  intent: RestoreIntent & { what: 'restore' },
  { current, desired }: Record<'current' | 'desired', Source>,
  destination: Destination,
): Promise<RestorePlan> {
  const { key, prefix } = intent
  // The command names the revision, because a time such as `20m` means another one later.
  const revision = String(await desired.revision())
  const range =
    key === undefined
      ? prefixRange(argToBytes(prefix))
      : { key: argToBytes(key), range_end: Buffer.alloc(0) }
  const collector = new RestoreCollector(intent, destination)
  const { leases } = collector
  if (leases === 'keep') await requireSameCluster(desired, destination)
  // A user who chooses a single key also asks for its deletion if it did not exist then.
  const prune = key !== undefined || includesKind(intent, 'added')
  let addedLeasedCount = 0
  const sides = { before: current, after: desired }
  for await (const batch of compareSources(sides, range, restoreComparison(leases))) {
    for (const difference of batch) {
      const isAdded = key === undefined && difference.after === undefined
      if (isAdded) collector.offer('added', difference.key)
      if (involvesLease(difference)) collector.offer('leased', difference.key)
      if (isAdded && involvesLease(difference)) addedLeasedCount++
      collector.add(planChange(difference, { prune, onlyNew: false, leases }))
    }
  }
  const { steps, notes, options } = await collector.finish()
  const hasLeasedKeys = options.some(({ kind }) => kind === 'leased')
  const flags = ['--from', revision, ...(hasLeasedKeys ? collector.leaseFlags : [])]
  let args: readonly string[]
  if (key === undefined) {
    // Without `--force`, `--prune` refuses the root, and with `--yes` any final separator.
    const pruneFlags = prune ? ['--prune', '--force'] : []
    args = commandArgs(['rollback'], [prefix], [...flags, ...pruneFlags, ...separatorFlags(prefix)])
  } else if (steps.some(({ value }) => value === undefined)) args = commandArgs(['del'], [key])
  else {
    const slashesBelow = await countSlashesBelow(key, [current, desired])
    args = commandArgs(['rollback'], [key], [...flags, ...singleKeyFlags(key, slashesBelow)])
  }
  const overlapNote = keyCountNote(prune && leases === 'keep' ? 0 : addedLeasedCount, [
    'was added and has a lease, so it is deleted only with both options',
    'were added and have a lease, so they are deleted only with both options',
  ])
  const title = `Restore ${key ?? (prefix || 'all keys')} to revision ${revision}`
  return { title, steps, notes: [...overlapNote, ...notes], options, commands: [args] }
}

/** Plans the creation of deleted keys with their last values. */
export async function planRestoreOfDeleted(
  intent: RestoreIntent & { what: 'undelete' },
  source: Source,
  destination: Destination,
): Promise<RestorePlan> {
  const { prefix, keys, since, isWholeDeletion } = intent
  const deleted = await openDeletedKeys(source, { prefix, since: keys ? undefined : since })
  const collector = new RestoreCollector(intent, destination)
  const selection = keys && new DeletedSelection(keys)
  let hasLeasedKeys = false
  for await (const batch of deleted.read()) {
    for (const deletedKey of batch) {
      const item = planRestoration(deletedKey, collector.leases)
      const isLeased = deletedKey.kv.lease !== 0n
      hasLeasedKeys ||= isLeased
      const deletedAt = deletedKey.deletion.revisionBefore + 1
      const isOffered = isLeased
        ? deletedAt >= (since ?? Infinity)
        : isWholeDeletion && deletedAt === since
      if (isOffered && !isSkipped(item)) selection?.add(deletedKey)
      selection?.observe(deletedKey, item)
      if (selection?.has(deletedKey) === false && !isOffered) continue
      if (isLeased) collector.offer('leased', item.key)
      collector.add(item)
    }
  }
  const { steps, notes, options } = await collector.finish()
  const targets = selection?.toTargets(prefix, steps) ?? [directoryTarget(prefix, since)]
  const leaseFlags = hasLeasedKeys ? collector.leaseFlags : []
  const commands = targets.map(({ path, flags }) =>
    commandArgs(['rollback'], [path], ['--deleted', ...flags, ...leaseFlags]),
  )
  const [first, second] = steps
  const subject =
    first !== undefined && second === undefined
      ? bytesToArg(first.key)
      : formatCount(steps.length, 'deleted key')
  const allNotes = [...notes, ...deleted.warnings]
  return { title: `Restore ${subject}`, steps, notes: allNotes, options, commands }
}

/** The number of keys that a preview lists for each optional kind. */
const maxListedKeys = 100

/** Collects the steps of a restore, and the keys that the user may include in it. */
class RestoreCollector {
  readonly leases: 'keep' | 'skip'
  readonly #liveLeases: LiveLeases
  readonly #steps = new StepCollector()
  readonly #options: Record<OptionalKind, OptionalKeys> = {
    added: { kind: 'added', count: 0, firstKeys: [] },
    leased: { kind: 'leased', count: 0, firstKeys: [] },
  }

  constructor(intent: RestoreIntent, destination: Destination) {
    this.leases = includesKind(intent, 'leased') ? 'keep' : 'skip'
    this.#liveLeases = new LiveLeases(destination)
  }

  offer(kind: OptionalKind, key: Buffer): void {
    const option = this.#options[kind]
    if (option.count++ < maxListedKeys) option.firstKeys.push(bytesToArg(key))
  }

  add(item: PlanItem): void {
    if (!isSkipped(item)) this.#steps.add(copyChange(item))
  }

  /** Without `--leases`, `rollback` also skips leased keys, but may then exit with an error. */
  get leaseFlags(): string[] {
    return ['--leases', this.leases]
  }

  /** Returns the plan without the keys whose lease has ended, which cannot be written. */
  async finish(): Promise<Pick<RestorePlan, 'steps' | 'notes' | 'options'>> {
    const planned = this.#steps.steps
    const ended = await this.#liveLeases.findEnded(planned.map(({ lease }) => lease))
    const steps = planned.filter(({ lease }) => !ended.has(lease))
    const notes = keyCountNote(planned.length - steps.length, [
      'is skipped because its lease has ended; --leases drop in the command writes it',
      'are skipped because their leases have ended; --leases drop in the command writes them',
    ])
    return { steps, notes, options: Object.values(this.#options).filter(({ count }) => count > 0) }
  }
}

/** Finds the arguments with which `rollback --deleted` restores exactly the selected keys. */
class DeletedSelection {
  /** For each selected key, the most slashes that follow it in the name of another deleted key. */
  readonly #slashesBelow: Map<string, number>
  #oldestSelected = Infinity
  #newestOther = -1

  constructor(keys: readonly string[]) {
    this.#slashesBelow = new Map(keys.map((key) => [key, 0]))
  }

  add({ kv }: DeletedKey): void {
    this.#slashesBelow.set(bytesToArg(kv.key), 0)
  }

  has({ kv }: DeletedKey): boolean {
    return this.#slashesBelow.has(bytesToArg(kv.key))
  }

  /** Must be called for every deleted key of the directory, with its planned restoration. */
  observe(deletedKey: DeletedKey, item: PlanItem): void {
    const { revisionBefore } = deletedKey.deletion
    if (this.has(deletedKey)) this.#oldestSelected = Math.min(this.#oldestSelected, revisionBefore)
    else if (!isSkipped(item)) this.#newestOther = Math.max(this.#newestOther, revisionBefore)
    const key = bytesToArg(item.key)
    for (const { index, 1: slashes = '' } of key.matchAll(/(?=(\/+))/g)) {
      const parent = key.slice(0, index)
      const known = this.#slashesBelow.get(parent)
      if (known !== undefined) this.#slashesBelow.set(parent, Math.max(known, slashes.length))
    }
  }

  /**
   * One command suffices if the selection is everything that was deleted from some revision on.
   * Otherwise each of `steps` needs its own, and one for another key would end the chain.
   */
  toTargets(prefix: string, steps: RestorePlan['steps']): { path: string; flags: string[] }[] {
    if (this.#newestOther < this.#oldestSelected && this.#oldestSelected !== Infinity)
      return [directoryTarget(prefix, this.#oldestSelected + 1)]
    const written = new Set(steps.map(({ key }) => bytesToArg(key)))
    const selected = [...this.#slashesBelow].filter(([path]) => written.has(path) || !written.size)
    return selected.map(([path, slashes]) => ({
      path,
      flags: singleKeyFlags(path, slashes),
    }))
  }
}

const directoryTarget = (path: string, since: number | undefined) => ({
  path,
  flags: [...(since === undefined ? [] : ['--since', String(since)]), ...separatorFlags(path)],
})

/**
 * `rollback KEY` also restores the keys below `KEY/`, and treats a key that ends with the separator
 * as a directory. These flags choose a separator that is too long for either to happen.
 */
function singleKeyFlags(key: string, slashesBelow: number): string[] {
  let slashes = slashesBelow
  while (key.endsWith('/'.repeat(slashes + 1))) slashes++
  return slashes === 0 ? [] : ['--separator', '/'.repeat(slashes + 1)]
}

/** Returns the most slashes that follow `key` in the name of another key of `sources`. */
async function countSlashesBelow(key: string, sources: readonly Source[]): Promise<number> {
  for (let slashes = 0; ; slashes++) {
    const range = prefixRange(argToBytes(key + '/'.repeat(slashes + 1)))
    const counts = await Promise.all(sources.map((source) => source.countKeys([range])))
    if (!counts.flat().some(Boolean)) return slashes
  }
}
