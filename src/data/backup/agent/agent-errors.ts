// This module decides which errors end the backup agent: those that a retry cannot fix. An operator
// then has to intervene, for example by granting permissions or stopping a second agent.

import {
  isAccessRefused,
  isAwaitingPassword,
  isPermissionDenied,
} from '../../../connection/auth/login.js'
import { UnsupportedError } from '../../../connection/errors.js'
import { GeneralError } from '../../../platform/operating-error.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { BucketError } from '../../s3/errors.js'
import type { BackupConnection } from '../cluster/cluster-queries.js'
import { NewerFormatError } from '../format/segment-header.js'
import { SecondWriterError } from '../store/store.js'

function isFatalStoreError(error: unknown): boolean {
  if (error instanceof BucketError) return !error.isTransient
  return error instanceof SecondWriterError || error instanceof NewerFormatError
}

/** Returns whether a task must not retry after `error`, but leave it to `throwIfFatal`. */
export const mayBeFatal = (error: unknown): boolean =>
  isAccessRefused(error) || isFatalStoreError(error)

/**
 * The deadline of the request that tests the agent's access. It passes before the connection runs
 * out of attempts, so roles that change continuously cause a timeout instead of an access error.
 */
const accessTestTimeoutMs = 2000

/**
 * Throws if a retry cannot fix `error`. An access error alone does not show that: every change of a
 * role invalidates all JWTs, and etcd 3.4 rejects a watch with such a token as "permission denied".
 * A request that needs the root role decides, because the connection logs in again for it.
 */
export async function throwIfFatal(
  error: unknown,
  { connection, signal }: { connection: Pick<BackupConnection, 'auth'>; signal: AbortSignal },
): Promise<void> {
  if (isFatalStoreError(error) || error instanceof UnsupportedError) throw error
  if (isEtcdError(error, 'revisionTooLarge')) throw error
  if (!isAccessRefused(error) || isAwaitingPassword(error)) return
  try {
    await connection.auth.roleList({ signal, deadlineMs: accessTestTimeoutMs })
  } catch (cause) {
    if (!isAccessRefused(cause) || isAwaitingPassword(cause)) return
    if (!isPermissionDenied(cause)) throw cause
    const problem = 'a backup reads the whole cluster, so it needs a user with the root role'
    throw new GeneralError(problem, { cause })
  }
}
