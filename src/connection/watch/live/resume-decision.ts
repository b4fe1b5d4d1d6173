// This module decides whether a `WatchSession` resumes after a failure.

import { RpcError, Status } from '../../../protocol/grpc/status.js'
import type { WatchOptions } from '../../connection.js'
import { UnsupportedError } from '../../errors.js'
import { classifyFailure } from '../../failure-rules.js'
import { StreamFailure } from '../stream/shared-stream.js'

export type ResumeDecision =
  /** The iteration throws, because this server cannot run the watch. */
  | 'throw'
  /** The watch ends with a `canceled` response. */
  | 'cancel'
  | 'resume'
  /** The watch resumes on a stream that it shares with about half as many watches. */
  | 'resumeApart'
  /** A check of the watch has failed, not its stream, so `failure-rules.ts` has yet to judge. */
  | 'resumeIfTransient'

export const causeOfFailure = (error: unknown): unknown =>
  error instanceof StreamFailure ? error.cause : error

export function decideResume(
  error: unknown,
  { waitsForLeader }: Pick<WatchOptions, 'waitsForLeader'>,
): ResumeDecision {
  const cause = causeOfFailure(error)
  if (cause instanceof UnsupportedError) return 'throw'
  if (classifyFailure(cause) === 'noLeader' && !waitsForLeader) return 'cancel'
  if (!(error instanceof StreamFailure)) return 'resumeIfTransient'
  if (error.isRecoverable) return 'resume'
  // If a message was too large, it is unknown for which watch. The watches of the stream are split
  // in two until the one that fails is alone.
  const isTooLarge = cause instanceof RpcError && cause.code === Status.resourceExhausted
  return isTooLarge && error.wasShared ? 'resumeApart' : 'cancel'
}
