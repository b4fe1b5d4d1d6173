// This module decides what a resumable watch does after a compaction or a restore has removed
// changes that it needs. It does no I/O.

import type { Loss } from '../../../connection/watch/live/follow-range.js'
import { type Checkpoint, startOfListing } from '../../../connection/watch/live/watch-checkpoint.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { CommandError } from '../../command.js'
import type { KeyCount } from './key-count.js'

export interface WatchAtLoss {
  /** Whether the watch has --initial. */
  readonly initial: boolean
  readonly only: 'put' | 'delete' | undefined
  /** Whether the watch began at a checkpoint, which a state file or --initial gives it. */
  readonly beganAtCheckpoint: boolean
  /** The checkpoint that the watch had reached. */
  readonly checkpoint: Checkpoint | undefined
  readonly keyCount: KeyCount | undefined
}

export type LossDecision =
  /** The watch prints the response and exits with 5, as a plain watch does. */
  | { readonly action: 'cancel'; readonly response: WatchResponse }
  /** The watch exits with `lossError()`. */
  | { readonly action: 'fail' }
  | { readonly action: 'listAll' }
  /**
   * The keys up to `since` may be omitted, unless the cluster has started from a snapshot. The
   * watch fails unless all `requiredKeys` still exist.
   */
  | { readonly action: 'listChanged'; readonly since: bigint; readonly requiredKeys?: KeyCount }

export function decideAfterLoss(
  { cause, response }: Loss,
  { initial, only, beganAtCheckpoint, checkpoint = startOfListing(), keyCount }: WatchAtLoss,
): LossDecision {
  if (!beganAtCheckpoint && response !== undefined) return { action: 'cancel', response }
  const { revision, list } = checkpoint
  if (cause === 'restore') return { action: initial && only === 'put' ? 'listAll' : 'fail' }
  // An unfinished listing starts again even without --initial.
  if (!initial && list === undefined) return { action: 'fail' }
  const since = list?.since ?? revision
  if (only === 'put') return { action: 'listChanged', since }
  return keyCount ? { action: 'listChanged', since, requiredKeys: keyCount } : { action: 'fail' }
}

export function describeLoss(
  { cause, evidence }: Pick<Loss, 'cause' | 'evidence'>,
  checkpoint: Checkpoint | undefined,
): string {
  if (cause === 'restore')
    return `the cluster was restored${evidence ? ` or replaced: ${evidence}` : ''}`
  return `changes after revision ${checkpoint?.revision} were compacted`
}

/** Returns the error of a watch that cannot report all deletions. `reason` describes the loss. */
export function lossError(
  reason: string,
  { only, stateFile }: Pick<WatchAtLoss, 'only'> & { stateFile: string | undefined },
): CommandError {
  const steps = stateFile === undefined ? ' and' : `, delete ${stateFile}, and`
  const reset = `reset what consumes the events${steps} watch with --initial`
  const hint =
    only === 'delete'
      ? `${reset} and without --only; that watch continues after a compaction if no key was deleted`
      : `${reset}; or, if deletions do not matter, use --initial --only put`
  const problem = `${reason}; keys that were deleted in the meantime cannot be reported`
  return new CommandError(problem, { code: 'interrupted', hint })
}
