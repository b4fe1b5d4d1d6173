// set-password.ts: a new password for a user of a member that does not run, for when nobody knows
// root's any more. Only the hash changes. The auth revision stays: the other members count it, too,
// and would refuse what this one lets through. They keep the old password until somebody changes it
// through this member.

import type { Files } from '../../platform/files.js'
import { silentLog } from '../../platform/log.js'
import type { Random } from '../../platform/random.js'
import { decodeBucket } from '../../storage/apply/restore.js'
import { defaultCost, PasswordError, PasswordHasher } from '../../storage/auth/password.js'
import { decodeMember, decodeUser, encodeUser, type MemberRecord } from '../../storage/schema.js'
import { readWal } from '../../storage/wal/reader.js'
import { SnapshotError } from './errors.js'
import { readUnappliedRequests } from './member-records.js'
import { rewriteDatabase, type StoppedMemberDeps, withLockedDatabase } from './stopped-member.js'

interface PasswordChange {
  user: string
  password: string
  /** Absent: inside of the data directory. */
  walDir?: string | undefined
}

interface SetPasswordResult {
  memberCount: number
  /** Undefined where the log does not say which member this is. */
  localMember: MemberRecord | undefined
}

/** Throws SnapshotError, DataDirError for a member that runs, CorruptionError for damage. */
export async function setPassword(
  dataDir: string,
  { user, password, walDir = `${dataDir}/member/wal` }: PasswordChange,
  deps: StoppedMemberDeps & { random: Random },
): Promise<SetPasswordResult> {
  const { files, random } = deps
  return withLockedDatabase(dataDir, deps, async (database) => {
    const key = Buffer.from(user)
    await checkWalExists(walDir, files)
    const requests = await readUnappliedRequests(walDir, database, files)
    const hasPendingChange = requests.some(({ request }) => {
      const { auth_user_add: added, auth_user_change_password: changed } = request
      return (
        added?.name === user || changed?.name === user || request.auth_user_delete?.name === user
      )
    })
    if (hasPendingChange) {
      throw new SnapshotError(
        `the log of ${dataDir} changes user ${user} once more when the member starts; ` +
          'start it, stop it in the ordinary way, and try again',
      )
    }
    const stored = await database.get('authUsers', key)
    const record = stored && decodeUser(Buffer.from(stored))
    if (record === undefined) throw new SnapshotError(`there is no user ${user} in ${dataDir}`)
    const hash = await hashPassword(password, random)
    const value = encodeUser({ ...record, password: Buffer.from(hash), options: undefined })
    await rewriteDatabase(database, deps, {
      authUsers: (items) => items.map((item) => (key.equals(item.key) ? { key, value } : item)),
    })
    const members = await decodeBucket(database, 'members', (item) => decodeMember(`${item.value}`))
    const id = await readMemberId(walDir, deps)
    return { memberCount: members.length, localMember: members.find((member) => member.id === id) }
  })
}

/** The log may change the user once more. */
async function checkWalExists(walDir: string, files: Files): Promise<void> {
  const names = (await files.exists(walDir)) ? await files.list(walDir) : []
  if (names.some((name) => name.endsWith('.wal'))) return
  throw new SnapshotError(
    `there is no log in ${walDir}; name the directory that the member has for it: --wal-dir=DIR`,
  )
}

async function hashPassword(password: string, random: Random): Promise<string> {
  try {
    return await new PasswordHasher(defaultCost, random).hash(password)
  } catch (error) {
    if (!(error instanceof PasswordError)) throw error
    throw new SnapshotError(error.message, { cause: error })
  }
}

const readMemberId = async (walDir: string, { files }: StoppedMemberDeps): Promise<bigint> =>
  (await readWal(walDir, undefined, { files, log: silentLog })).metadata.nodeId
