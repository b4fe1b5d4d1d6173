// This module determines whether the cluster's users and roles are still those of a snapshot. No
// watch reports them, so the backup agent polls.
import { isAuthEnabled } from '../../../connection/auth/auth-status.js'
import { errorMessage } from '../../../platform/error-message.js'
import { readClusterAccess } from '../../access/cluster-access.js'
import {
  type BackupConnection,
  fetchAuthState,
  requestTimeoutMs,
} from '../cluster/cluster-queries.js'
import { digestOfAccess, isSameAuth } from '../format/auth-state.js'
import type { SnapshotInfo } from '../format/segment-header.js'
import type { Store } from '../store/store.js'
import { readSnapshotMetadata } from './take-snapshot.js'

interface AuthCheckDeps {
  readonly connection: BackupConnection
  readonly store: Store
  readonly signal: AbortSignal
}

const changedReason = 'users or roles have changed'

interface AuthObservation {
  /** Undefined if the cluster did not report it. */
  readonly isEnabled: boolean | undefined
  /** The reason for a new snapshot, if there is one. */
  readonly reason: string | undefined
}

/** Compares the cluster's AuthStatus with a snapshot. */
export async function findAuthChange(
  { connection, signal }: AuthCheckDeps,
  { auth }: SnapshotInfo,
): Promise<AuthObservation> {
  const current = await fetchAuthState(connection, signal)
  if (current !== undefined) {
    const reason = isSameAuth(current, auth) ? undefined : changedReason
    return { isEnabled: current.isEnabled, reason }
  }
  // etcd 3.4 has no AuthStatus, so a login is attempted instead. With authentication enabled, each
  // attempt would leave a warning in the member's log.
  const isEnabled = auth.isEnabled
    ? undefined
    : await isAuthEnabled(connection.auth, { signal, deadlineMs: requestTimeoutMs })
  return { isEnabled, reason: isEnabled ? 'authentication was enabled' : undefined }
}

/**
 * Like `findAuthChange`, but compares every user and role, with one request for each. This is
 * needed after a reconnect, because the cluster may have been restored.
 */
export async function findAccessChange(
  { connection, store, signal }: AuthCheckDeps,
  { file, auth }: SnapshotInfo,
): Promise<string | undefined> {
  try {
    const digest = auth.digest ?? (await readSnapshotMetadata(store, file)).auth.digest
    const access = await readClusterAccess(connection.auth, {
      signal,
      deadlineMs: requestTimeoutMs,
    })
    const isSame = access.isEnabled === auth.isEnabled && digestOfAccess(access) === digest
    return isSame ? undefined : changedReason
  } catch (error) {
    if (signal.aborted) throw error
    return `users and roles could not be compared (${errorMessage(error)})`
  }
}
