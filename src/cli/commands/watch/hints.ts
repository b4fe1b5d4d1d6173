// This module explains a watch that stays silent, or that the server has canceled.

import { isAccessRefused } from '../../../connection/auth/login.js'
import type { WatchCreate } from '../../../connection/connect.js'
import { withFailedCall } from '../../../connection/errors.js'
import { isPasswordRejected } from '../../../connection/unnamed-errors.js'
import { causeChain } from '../../../platform/operating-error.js'
import { WatchCreateRequest, type WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../command.js'
import { describeEmpty } from '../../command-line/arguments/declaration.js'
import type { FailureCode } from '../../errors.js'
import { scheduleNoKeysHint } from '../../runtime/waiting-notice.js'
import { type FollowOptions, followWatch, type RunWatch } from './single-watch.js'

/** Calls `followWatch`, and prints a hint if no event arrives and the key looks mistyped. */
export async function followWithHints(
  ctx: CommandContext,
  runWatch: RunWatch,
  options: FollowOptions,
): ReturnType<typeof followWatch> {
  let hasEvents = false
  const hintOptions = {
    ...options.keyArgs,
    command: 'watch',
    isUnchecked: true,
  } as const
  await using _hint = scheduleNoKeysHint(ctx, hintOptions, () => !hasEvents)
  const onResponse = ({ events }: WatchResponse): void => {
    hasEvents ||= events.length > 0
  }
  const withPrevious = options.createRequest.prev_kv === true
  return await followWatch(ctx, runWatch, { ...options, withPrevious, onResponse })
}

/**
 * Prints a hint if `response` reports the creation of a watch that will stay silent. A reconnect
 * does not repeat that response. `request` is the user's, without the revision of --state.
 */
export function explainSilentWatch(
  ctx: CommandContext,
  request: WatchCreate,
  response: WatchResponse,
): void {
  if (!response.created || response.canceled || !ctx.audience.gets('hint')) return
  if (request.key.length === 0 && !request.range_end?.length)
    ctx.hint(`${describeEmpty('the key')} To watch every key, add --prefix`)
  const start = BigInt(request.start_revision ?? 0)
  const current = BigInt(response.header?.revision ?? 0)
  if (current === 0n || start <= current + 1n) return
  // Only another request could show whether the member lags, so the hint claims nothing more.
  const finding = `the member is at revision ${current}, so changes before ${start} will be skipped`
  ctx.hint(`${finding}; unless it is lagging, use --rev ${current + 1n} to see every new change`)
}

/** The cause has the request, so that a hint can name the permission that the user lacks. */
export function canceledError(options: FollowOptions, cancellation: Error | undefined) {
  const { createRequest, stateFile } = options
  const request = WatchCreateRequest.encode(WatchCreateRequest.fromPartial(createRequest)).finish()
  const call = { path: '/etcdserverpb.Watch/Watch', request }
  const cause = withFailedCall(call, cancellation)
  const code = stateFile === undefined ? 'interrupted' : codeWithState(cancellation)
  return new CommandError('watch is canceled by the server', { code, cause })
}

/**
 * With --state, exit code 5 tells a script to delete the state file. A refusal loses no change, so
 * it gets the code that it has in `get`.
 */
function codeWithState(cancellation: Error | undefined): FailureCode {
  if (causeChain(cancellation).some(isPasswordRejected)) return 'noConnection'
  return isAccessRefused(cancellation) ? 'failure' : 'interrupted'
}
