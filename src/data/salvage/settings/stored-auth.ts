// This module reads the users and roles of a commit, and checks them against the WAL. Applying the
// logged changes a second time must change nothing. If it does, a page is stale or lost.
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { AuthRecords } from '../../../storage/auth/store.js'
import * as schema from '../../../storage/schema.js'
import { applyLoggedRequest } from '../../snapshot/wal/replay.js'
import { type Commit, findValue, locateBucket, readBucketOrOlder } from '../database/commits.js'
import type { Evidence } from '../evidence.js'
import { emptySettings, toState } from './settings.js'

export async function readAuth(
  commit: Commit,
  evidence: Evidence,
): Promise<{ auth: AuthRecords; isExact: boolean }> {
  const flags = await readBucketOrOlder(evidence, commit, 'auth')
  const users = await readBucketOrOlder(evidence, commit, 'authUsers')
  const roles = await readBucketOrOlder(evidence, commit, 'authRoles')
  const stored: AuthRecords = {
    enabled: schema.decodeFlag(findValue(flags.items, schema.authKey.enabled)),
    revision: schema.decodeUint64(findValue(flags.items, schema.authKey.revision)) ?? 1,
    users: users.items.flatMap(({ value }) => schema.decodeUser(value) ?? []),
    roles: roles.items.flatMap(({ value }) => schema.decodeRole(value) ?? []),
  }
  const through = commit.consistentIndex
  if (!flags.isComplete || !users.isComplete || !roles.isComplete) {
    const replayed = await applyAgain(stored, { after: 0, through }, evidence)
    const enabled = flags.isComplete ? stored.enabled : replayed.enabled
    return { auth: { ...replayed, enabled, revision: stored.revision }, isExact: false }
  }
  // An inline bucket is in the same page as the consistent index, so only a torn write of the last
  // commits can have left it behind.
  const isInline = (['authUsers', 'authRoles'] as const).every(
    (name) => typeof locateBucket(commit, name) !== 'number',
  )
  const oldest = isInline ? Math.min(...evidence.commits.map((it) => it.consistentIndex)) : 0
  const after = Math.max(oldest, evidence.survey.log.contiguousAfter(through))
  const replayed = await applyAgain(stored, { after, through }, evidence, withStoredHashes(stored))
  return { auth: stored, isExact: describe(replayed) === describe(stored) }
}

/**
 * Adds to the users of a replay the passwords that `user passwd --data-dir` has set, which are not
 * in the log. That command stores a user without options, unlike etcd.
 */
export async function withResetPasswords(
  auth: AuthRecords,
  evidence: Evidence,
): Promise<AuthRecords> {
  const { log, events } = evidence.survey
  const [commit] = evidence.commits
  if (commit === undefined) return auth
  const { items } = await readBucketOrOlder(evidence, commit, 'authUsers')
  const stored = items.flatMap(({ value }) => schema.decodeUser(value) ?? [])
  const reset = new Map(stored.filter((it) => !it.options).map((it) => [`${it.name}`, it.password]))
  for (const { kind, index } of reset.size > 0 ? events : []) {
    if (kind !== 'auth' || index <= commit.consistentIndex) continue
    const request = await log.requestAt(index)
    reset.delete((request?.auth_user_change_password ?? request?.auth_user_delete)?.name ?? '')
  }
  const users = auth.users.map((user) => {
    const password = reset.get(`${user.name}`)
    return password === undefined ? user : { ...user, password, options: undefined }
  })
  return { ...auth, users }
}

async function applyAgain(
  auth: AuthRecords,
  { after, through }: { after: number; through: number },
  { survey: { log, events }, random }: Evidence,
  rewrite = (request: InternalRaftRequest): InternalRaftRequest => request,
): Promise<AuthRecords> {
  const state = toState({ ...emptySettings, auth }, random)
  for (const { kind, index } of events) {
    if (kind !== 'auth' || index <= after || index > through) continue
    const request = await log.requestAt(index)
    if (request !== undefined) applyLoggedRequest(state, { request: rewrite(request), index })
  }
  return state.auth.records()
}

/** etcd 3.4 logs passwords as plain text, and hashing one again would give another result. */
function withStoredHashes({ users }: AuthRecords) {
  const hashes = new Map(users.map(({ name, password }) => [name.toString(), password]))
  const withHash = <T extends { name: string; password: string }>(change: T | undefined) =>
    change?.password
      ? {
          ...change,
          password: '',
          hashedPassword: hashes.get(change.name)?.toString('base64') ?? '',
        }
      : change
  return (request: InternalRaftRequest): InternalRaftRequest => ({
    ...request,
    auth_user_add: withHash(request.auth_user_add),
    auth_user_change_password: withHash(request.auth_user_change_password),
  })
}

/** Returns a text that is the same for equal users and roles. A permission can be listed twice. */
const describe = ({ enabled = false, users, roles }: AuthRecords): string =>
  JSON.stringify([
    enabled,
    users.map((user) => [user.name, user.password.toString(), user.roles]),
    roles.map(({ name, keyPermission }) => [
      name,
      [...new Set(keyPermission.map((permission) => JSON.stringify(permission)))].sort(),
    ]),
  ])
