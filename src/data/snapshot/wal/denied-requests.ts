// This module finds the requests in a stopped member's WAL that had no effect because permission
// was denied. The WAL contains such requests, but does not record their outcome, and only the
// permissions at the end of the WAL are known. A user who may not write a key at the end could not
// write it earlier either, unless a permission was revoked in between. Only the requests after the
// last revocation can therefore be identified as denied.
//
// A request may name a user although authentication is disabled, because etcd takes the name from
// the client's certificate. Such a request is never denied.

import type { Files } from '../../../platform/files/files.js'
import { Permission_Type } from '../../../protocol/etcd/gen/auth.js'
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { checkRequestPermissions } from '../../../storage/apply/permission.js'
import type { AppliedState } from '../../../storage/apply/state.js'
import { openSnapshot } from '../keys/key-bucket.js'
import { findStoppedDatabase, readUnappliedRequests } from './member-records.js'
import { applyLoggedRequest, type LoggedRequest, loadStateWithoutKeys } from './replay.js'

/**
 * Returns the requests that were certainly denied. `requests` must be all requests of the WAL, in
 * order.
 */
export async function findDeniedRequests(
  requests: readonly LoggedRequest[],
  { dataDir, files }: { dataDir: string; files: Files },
): Promise<ReadonlySet<LoggedRequest>> {
  const state = await readFinalAuthState(dataDir, files)
  const lastRevocation = requests.findLastIndex(({ request }) => mayRevokePermission(request))
  const decidable = selectAuthenticated(requests.slice(lastRevocation + 1), state)
  // Enable authentication in this copy of the state, because it may have been disabled after the
  // requests were made.
  state.auth.restore({ ...state.auth.records(), enabled: true })
  return new Set(decidable.filter(({ request }) => isDenied(state, request)))
}

/** Returns the requests that were made while authentication was enabled, newest first. */
function selectAuthenticated(
  requests: readonly LoggedRequest[],
  { auth: finalAuth }: AppliedState,
): LoggedRequest[] {
  // Authentication cannot be enabled without root, so disabling it then changed nothing.
  const hasRoot = finalAuth.user('root') !== undefined
  let isEnabled = finalAuth.isEnabled
  return requests.toReversed().filter(({ request }) => {
    if (request.auth_enable) isEnabled = false
    if (request.auth_disable) isEnabled = hasRoot
    return isEnabled
  })
}

async function readFinalAuthState(dataDir: string, files: Files): Promise<AppliedState> {
  await using database = await openSnapshot(await findStoppedDatabase(dataDir, files), { files })
  const state = await loadStateWithoutKeys(database)
  const { committed } = await readUnappliedRequests(`${dataDir}/member/wal`, database, files)
  for (const logged of committed) if (isAuthRequest(logged)) applyLoggedRequest(state, logged)
  return state
}

export const isAuthRequest = ({ request }: LoggedRequest): boolean =>
  Object.entries(request).some(([name, value]) => name.startsWith('auth_') && value !== undefined)

function mayRevokePermission(request: InternalRaftRequest): boolean {
  const { auth_role_grant_permission: grant } = request
  // A grant replaces the role's previous permission on the same keys, so it can reduce access.
  if (grant) return grant.perm?.permType !== Permission_Type.READWRITE
  const { auth_user_revoke_role, auth_role_revoke_permission } = request
  const { auth_user_delete, auth_role_delete } = request
  return Boolean(
    auth_user_revoke_role ?? auth_role_revoke_permission ?? auth_user_delete ?? auth_role_delete,
  )
}

/**
 * Returns whether `state` denies the request. A request without a user was made while
 * authentication was disabled.
 */
function isDenied(state: AppliedState, request: InternalRaftRequest): boolean {
  const user = request.header?.username ?? ''
  if (user === '') return false
  const identity = { user, revision: state.auth.revision }
  try {
    checkRequestPermissions(state, request, identity)
    return false
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
    return true
  }
}
