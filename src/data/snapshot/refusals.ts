// refusals.ts: which requests in the log of a stopped member changed nothing, as their user was not
// permitted to. The log has them all and does not say. What users may do is known as it was at the
// end: whoever may not write a key there could not do it before either, unless something was taken
// from somebody meanwhile. So what is older than that stays open.

import type { Files } from '../../platform/files.js'
import { Permission_Type } from '../../protocol/etcd/gen/auth.js'
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { checkLogged } from '../../storage/apply/permission.js'
import { applyRequest } from '../../storage/apply/request.js'
import type { AppliedState } from '../../storage/apply/state.js'
import { openSnapshot } from './history.js'
import { loggedRequests, stoppedDatabase } from './member-records.js'
import { type LoggedRequest, stateWithoutKeys } from './replay.js'

/** Those that are surely refused; `requests` are all of the log, in its order. */
export async function refusedAmong(
  requests: readonly LoggedRequest[],
  { dataDir, files }: { dataDir: string; files: Files },
): Promise<ReadonlySet<LoggedRequest>> {
  const state = await stateAtTheEnd(dataDir, files)
  const lastLoss = requests.findLastIndex(({ request }) => takesPermission(request))
  const known = requests.slice(lastLoss + 1)
  return new Set(known.filter(({ request }) => isRefused(state, request)))
}

async function stateAtTheEnd(dataDir: string, files: Files): Promise<AppliedState> {
  await using database = await openSnapshot(await stoppedDatabase(dataDir, files), { files })
  const state = await stateWithoutKeys(database)
  for (const { request, index } of await loggedRequests(`${dataDir}/member/wal`, database, files))
    if (isAboutUsers(request)) unlessRefused(() => applyRequest(state, request, index))
  // It may have been switched off since.
  state.auth.restore({ ...state.auth.records(), enabled: true })
  return state
}

const isAboutUsers = (request: InternalRaftRequest): boolean =>
  Object.entries(request).some(([name, value]) => name.startsWith('auth_') && value !== undefined)

function takesPermission(request: InternalRaftRequest): boolean {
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
function isRefused(state: AppliedState, request: InternalRaftRequest): boolean {
  const user = request.header?.username ?? ''
  if (user === '') return false
  const who = { user, revision: state.auth.revision }
  return !unlessRefused(() => checkLogged(state, request, who))
}

function unlessRefused(work: () => unknown): boolean {
  try {
    work()
    return true
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
    return false
  }
}
