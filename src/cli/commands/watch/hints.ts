// This module explains a watch that stays silent, or that the server has canceled.

import { withFailedCall } from '../../../connection/errors.js'
import { WatchCreateRequest, type WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { scheduleNoKeysHint } from '../../framework/hints/waiting-notice.js'
import type { ResumableWatchOptions } from './resumable.js'
import { type FollowOptions, followWatch, type RunWatch } from './single-watch.js'

/** Calls `followWatch`, and prints a hint if no event arrives and the key looks mistyped. */
export async function followWithHints(
  ctx: CommandContext,
  runWatch: RunWatch,
  options: FollowOptions & Partial<Pick<ResumableWatchOptions, 'initial' | 'stateFile'>>,
): ReturnType<typeof followWatch> {
  let hasEvents = false
  const hintOptions = {
    ...options.keyArgs,
    command: 'watch',
    isUnchecked: true,
  } as const
  await using hint = scheduleNoKeysHint(ctx, hintOptions, () => !hasEvents)
  // A watch that begins in the past may print its key at once, and then needs no lookup.
  const { initial, stateFile, createRequest } = options
  const startsNow =
    !initial && stateFile === undefined && BigInt(createRequest.start_revision ?? 0) === 0n
  if (startsNow) hint.checkDirectoryNow()
  const onResponse = ({ events }: WatchResponse): void => {
    hasEvents ||= events.length > 0
  }
  const withPrevious = createRequest.prev_kv === true
  return await followWatch(ctx, runWatch, { ...options, withPrevious, onResponse })
}

/** The cause has the request, so that a hint can name the permission that the user lacks. */
export function canceledError({ createRequest }: FollowOptions, cancellation: Error | undefined) {
  const request = WatchCreateRequest.encode(WatchCreateRequest.fromPartial(createRequest)).finish()
  const call = { path: '/etcdserverpb.Watch/Watch', request }
  const cause = withFailedCall(call, cancellation)
  return new CommandError('watch is canceled by the server', { code: 'interrupted', cause })
}
