// This module reports what the list of a plan's changes does not show: the keys that it leaves as
// they are, with one notice for each reason, and the leased keys that it takes from their owners.
// It also decides which of those keys make the command fail.

import type { KeySample } from '../../../data/keyspace/key-sample.js'
import { isSkipped, type LeaseRule, type SkipReason } from '../../../data/keyspace/plans/plan.js'
import type { KubernetesKeys, PlannedChanges } from '../../../data/keyspace/plans/plan-checks.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, CommandError } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'
import type { Destination } from '../sources/destination.js'

/** The singular and plural forms of a message about keys. */
export type PluralForms = readonly [one: string, many: string]

export const formatKeyCount = (count: number, [singular, plural]: PluralForms): string =>
  formatCount(count, `key ${singular}`, `keys ${plural}`)

interface SkipNotice {
  /** A hint is for keys that the user's own flags have left out. */
  readonly kind: 'warning' | 'hint'
  readonly forms: PluralForms
  /** Whether the keys are listed, because the user has to look at each of them. */
  readonly listsKeys?: true
}

const undeletedNotice: SkipNotice = {
  kind: 'warning',
  forms: ['has a lease and is not deleted', 'have a lease and are not deleted'],
}

const skipNotices: Readonly<Record<SkipReason, SkipNotice | undefined>> = {
  leasedWrite: {
    kind: 'warning',
    forms: ['has a lease and is skipped', 'have a lease and are skipped'],
  },
  leasedDeletion: undeletedNotice,
  leasedOmission: undeletedNotice,
  extra: {
    kind: 'hint',
    forms: [
      'is not in the source and is kept; --prune deletes it',
      'are not in the source and are kept; --prune deletes them',
    ],
  },
  // No deletion was requested, and --prune would make none.
  leasedExtra: undefined,
  there: { kind: 'hint', forms: ['already exists and is kept', 'already exist and are kept'] },
  newer: {
    kind: 'warning',
    forms: [
      'is not reverted, because it has been modified again since',
      'are not reverted, because they have been modified again since',
    ],
    listsKeys: true,
  },
  renamed: {
    kind: 'warning',
    forms: [
      'is not moved back, because the original key cannot be restored',
      'are not moved back, because the original keys cannot be restored',
    ],
    listsKeys: true,
  },
  oldNameUsed: {
    kind: 'warning',
    forms: [
      'is not moved back, because its old name was written again after the move',
      'are not moved back, because their old names were written again after the move',
    ],
    listsKeys: true,
  },
}

/** The part of a `Plan` that decides which lease rules it can follow. */
interface PlanSides extends Pick<PlannedChanges, 'changes'> {
  readonly isRollback?: boolean
  readonly source?: Source
  readonly destination: Destination
  readonly lacksTtls?: boolean
  readonly prunesLeasedKeys?: boolean
}

export async function reportSkipped(
  ctx: CommandContext,
  plan: PlanSides,
  skipped: ReadonlyMap<SkipReason, KeySample>,
): Promise<void> {
  // With --prune, a lock may also be taken before the user follows the advice.
  const risk =
    plan.prunesLeasedKeys || skipped.has('leasedDeletion')
      ? '; the command then also deletes leased keys that the source lacks, even a live lock'
      : ''
  for (const [reason, keys] of skipped) {
    const notice = skipNotices[reason]
    if (notice === undefined) continue
    const advice = reason === 'leasedWrite' ? `; ${await suggestLeaseRules(plan)}${risk}` : ''
    const list = notice.listsKeys ? `:\n  ${keys.format(displayText, '\n  ')}` : ''
    ctx[notice.kind](formatKeyCount(keys.count, notice.forms) + advice + list)
  }
}

export const skippedLeasesMessage = 'keys with a lease were skipped; --leases skip accepts that'

/** Returns the error for a plan that skips changes which the command line asks for. */
export async function describeUnwantedSkips(
  plan: PlanSides,
  reasons: readonly SkipReason[],
  { leases }: { leases?: LeaseRule | undefined },
): Promise<string | undefined> {
  // A rollback is not expected to bring back an ended lease, or to undo a program's registration.
  const isUnwanted = async (reason: SkipReason): Promise<boolean> =>
    reasons.includes(reason) &&
    !(plan.isRollback && (await haveSkippedLeasesEnded(plan, { reason, ignoresHeldKeys: true })))
  if (await isUnwanted('newer'))
    return 'some keys were not reverted; check them, or leave them out with a narrower prefix'
  if (leases !== undefined) return undefined
  const skipsLeased = reasons.includes('leasedDeletion') || (await isUnwanted('leasedWrite'))
  return skipsLeased ? skippedLeasesMessage : undefined
}

/** With `ignoresHeldKeys`, the keys that have a lease on both sides do not count. */
async function haveSkippedLeasesEnded(
  plan: PlanSides,
  { reason, ignoresHeldKeys = false }: { reason: SkipReason; ignoresHeldKeys?: boolean },
): Promise<boolean> {
  const { destination } = plan
  // The lease of a key in a file can be alive only in the destination.
  const { connection } = plan.source?.liveCluster ?? destination
  const { LiveLeases } = await import('../../../data/keyspace/plans/kept-leases.js')
  const liveLeases = new LiveLeases({ connection, call: destination.call })
  for await (const batch of plan.changes()) {
    const leases = batch
      .flatMap((item) => (isSkipped(item) && item.skipReason === reason && item.leases) || [])
      .filter(({ source, target }) => !ignoresHeldKeys || source === 0n || target === 0n)
      .map(({ source }) => source)
    // kine cannot look up a lease.
    const ended = await liveLeases.findEnded(leases).catch(() => undefined)
    if (!leases.every((lease) => ended?.has(lease))) return false
  }
  return true
}

/** Suggests only the rules that would be accepted, and would write a key. */
async function suggestLeaseRules(plan: PlanSides): Promise<string> {
  const { source, destination, lacksTtls } = plan
  const onlyDrop = 'to write such keys without a lease, use --leases drop'
  if (lacksTtls) return onlyDrop
  const { isSameCluster } = await import('../../../data/keyspace/plans/kept-leases.js')
  const canKeep =
    source !== undefined &&
    (await isSameCluster(source, destination).catch(() => false)) &&
    (await destination.connection.abilities.has('leases', destination.call))
  const haveEnded = canKeep && (await haveSkippedLeasesEnded(plan, { reason: 'leasedWrite' }))
  // Unlike a backup, a cluster no longer knows the TTL of a lease that has ended.
  if (haveEnded && source.liveCluster !== undefined) return onlyDrop
  const keep = canKeep && !haveEnded ? '--leases keep (same lease), ' : ''
  return `to write such keys, use ${keep}--leases renew (new lease) or --leases drop (no lease)`
}

export function reportLostLeases(ctx: CommandContext, keys: KeySample): void {
  if (keys.count === 0) return
  const message = formatKeyCount(keys.count, [
    'is deleted or taken off its lease, which a running program may hold',
    'are deleted or taken off their leases, which running programs may hold',
  ])
  ctx.warning(`Warning: ${message}: ${keys.format(displayText)}`)
}

export function reportEndedLeases(ctx: CommandContext, keys: KeySample): void {
  if (keys.count === 0) return
  const message = formatKeyCount(keys.count, [
    'is skipped because its lease has ended',
    'are skipped because their leases have ended',
  ])
  const advice = 'to write such keys without a lease, use --leases drop'
  ctx.warning(`${message}: ${keys.format(displayText)}; ${advice}`)
}

export function formatKubernetesWarning({ firstKey, count }: KubernetesKeys): string {
  const others = count === 2 ? '1 other key' : `${count - 1} other keys`
  const subject = `${displayText(firstKey)} ${count === 1 ? 'belongs' : `and ${others} belong`}`
  return (
    `${subject} to Kubernetes, and writing to etcd bypasses the API server's checks; ` +
    'to restore objects safely, use `export --manifest`, which prints the kubectl commands'
  )
}

/** The API server fails to list a kind of object if it cannot decode one of them. */
export function refuseLostObjects(keys: KeySample): void {
  if (keys.count === 0) return
  const problem = formatCount(
    keys.count,
    'Kubernetes object would be replaced with a value that is none',
    'Kubernetes objects would be replaced with values that are none',
  )
  const advice = 'change objects with kubectl, or add --force'
  throw new CommandError(`nothing written: ${problem}: ${keys.format(displayText)}; ${advice}`)
}
