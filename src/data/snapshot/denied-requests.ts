// refusals.ts: which requests in the log of a stopped member changed nothing, as their user was not
// permitted to. The log has them all and does not say. What users may do is known as it was at the
// end: whoever may not write a key there could not do it before either, unless something was taken
// from somebody meanwhile. So what is older than that stays open.

import type { Files } from '../../platform/files.js'
import { Permission_Type } from '../../protocol/etcd/gen/auth.js'
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { checkRequestPermissions } from '../../storage/apply/permission.js'
import { applyRequest } from '../../storage/apply/request.js'
import type { AppliedState } from '../../storage/apply/state.js'
import { openSnapshot } from './key-bucket.js'
import { findStoppedDatabase, readUnappliedRequests } from './member-records.js'
import { type LoggedRequest, loadStateWithoutKeys } from './replay.js'

/** Those that are surely refused; `requests` are all of the log, in its order. */
export async function findDeniedRequests(
  requests: readonly LoggedRequest[],
  { dataDir, files }: { dataDir: string; files: Files },
): Promise<ReadonlySet<LoggedRequest>> {
  const state = await readFinalAuthState(dataDir, files)
  const lastRevocation = requests.findLastIndex(({ request }) => mayRevokePermission(request))
  const decidable = requests.slice(lastRevocation + 1)
  return new Set(decidable.filter(({ request }) => isDenied(state, request)))
}

async function readFinalAuthState(dataDir: string, files: Files): Promise<AppliedState> {
  await using database = await openSnapshot(await findStoppedDatabase(dataDir, files), { files })
  const state = await loadStateWithoutKeys(database)
  for (const { request, index } of await readUnappliedRequests(
    `${dataDir}/member/wal`,
    database,
    files,
  ))
    if (isAuthRequest(request)) succeeds(() => applyRequest(state, request, index))
  // It may have been switched off since.
  state.auth.restore({ ...state.auth.records(), enabled: true })
  return state
}

const isAuthRequest = (request: InternalRaftRequest): boolean =>
  Object.entries(request).some(([name, value]) => name.startsWith('auth_') && value !== undefined)

function mayRevokePermission(request: InternalRaftRequest): boolean {
  const { auth_role_grant_permission: grant } = request
  // A permission takes the place of the one that the role had on the same keys.
  if (grant) return grant.perm?.permType !== Permission_Type.READWRITE
  const { auth_user_revoke_role, auth_role_revoke_permission } = request
  const { auth_user_delete, auth_role_delete } = request
  return Boolean(
    auth_user_revoke_role ?? auth_role_revoke_permission ?? auth_user_delete ?? auth_role_delete,
  )
}

/** Without a user: authentication was off. */
function isDenied(state: AppliedState, request: InternalRaftRequest): boolean {
  const user = request.header?.username ?? ''
  if (user === '') return false
  const identity = { user, revision: state.auth.revision }
  return !succeeds(() => checkRequestPermissions(state, request, identity))
}

function succeeds(action: () => unknown): boolean {
  try {
    action()
    return true
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
    return false
  }
}
