// This module checks that a member serves a linearizable read. A member whose disk or log hangs, or
// whose messages do not reach the leader, still returns its status and names the leader.

import { isTimeout } from '../../platform/abort/context-error.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Connection } from '../connection.js'

/** A `brief` read that times out is only a suspicion, which a `full` one confirms. */
export type ReadCheck = 'brief' | 'full'

const briefTimeoutMsMax = 1000

/** This is etcdctl's default --command-timeout, and longer than an election. */
const fullTimeoutMsMin = 5000

/** A key that is not expected to exist. No check writes it. */
export const probeKey = Buffer.from('\0tsctl doctor')

/** Like `servesRead`, with the time limit that suits `check`. */
export function checkRead(
  connection: Connection,
  { check, timeoutMs, signal }: { check: ReadCheck; timeoutMs: number; signal: AbortSignal },
): Promise<boolean | undefined> {
  const deadlineMs =
    check === 'brief'
      ? Math.min(timeoutMs, briefTimeoutMsMax + (connection.roundTripMs ?? 0))
      : Math.max(timeoutMs, fullTimeoutMsMin)
  return servesRead(connection, { deadlineMs, signal })
}

/** Returns whether the read was served in time, or undefined if it was rejected. */
export async function servesRead(
  { kv }: Connection,
  { deadlineMs, signal }: { deadlineMs: number; signal: AbortSignal },
): Promise<boolean | undefined> {
  try {
    await kv.range({ key: probeKey }, { deadlineMs, signal })
    return true
  } catch (error) {
    if (signal.aborted) throw error
    // A member checks the permission only after it has caught up with the leader.
    if (isEtcdError(error, 'userEmpty') || isEtcdError(error, 'permissionDenied')) return true
    return isTimeout(error) || isEtcdError(error, 'timeout') ? false : undefined
  }
}
