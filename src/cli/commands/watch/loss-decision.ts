// This module decides what a resumable watch does after a compaction or a restore has removed
// changes that it needs. It does no I/O.

import type { Loss } from '../../../connection/watch/live/follow-range.js'
import { type Checkpoint, startOfListing } from '../../../connection/watch/live/watch-checkpoint.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'

export interface WatchAtLoss {
  /** Whether the watch has --initial. */
  readonly initial: boolean
  /** Whether the watch began at a checkpoint, which a state file or --initial gives it. */
  readonly beganAtCheckpoint: boolean
  /** The checkpoint that the watch had reached. */
  readonly checkpoint: Checkpoint | undefined
  /** Whether the watch knows the counters of its cluster, which the origin file stores. */
  readonly hasOrigin: boolean
}

export type LossDecision =
  /** The watch prints the response and exits with 5, as a plain watch does. */
  | { readonly action: 'cancel'; readonly response: WatchResponse }
  /** The watch exits with 1. */
  | { readonly action: 'fail'; readonly message: string }
  | { readonly action: 'listAll'; readonly warning: string }
  /** The keys up to `since` may be omitted, unless the cluster has started from a snapshot. */
  | { readonly action: 'listChanged'; readonly warning: string; readonly since: bigint }

export function decideAfterLoss(
  loss: Loss,
  { initial, beganAtCheckpoint, checkpoint = startOfListing(), hasOrigin }: WatchAtLoss,
): LossDecision {
  const { cause, response } = loss
  if (!beganAtCheckpoint && response !== undefined) return { action: 'cancel', response }
  const { revision, list } = checkpoint
  const reason = describeLoss(loss, checkpoint)
  // An unfinished listing starts again without --initial, unless its origin shows a restore.
  const restartsListing = list !== undefined && (cause === 'compaction' || !hasOrigin)
  if (!initial && !restartsListing) {
    const advice = 'use --initial to print the existing keys and watch from there'
    return { action: 'fail', message: `${reason}; ${advice}` }
  }
  const warning = `${reason}; keys that were deleted in the meantime may not be reported`
  if (cause === 'restore') return { action: 'listAll', warning }
  return { action: 'listChanged', warning, since: list?.since ?? revision }
}

function describeLoss({ cause, evidence }: Loss, { revision, list }: Checkpoint): string {
  if (cause === 'restore')
    return `the cluster was restored${evidence ? ` or replaced: ${evidence}` : ''}`
  if (list === undefined) return `changes after revision ${revision} were compacted`
  return `revision ${revision} was compacted, so the existing keys are listed again`
}
