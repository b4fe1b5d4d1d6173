// This module sets a user's password in the database of a stopped member, for when the root
// password has been lost. Only the user's record changes: it gets the new hash and loses any
// `no_password` option.
//
// The auth revision is not incremented. All members must have the same one, or the others would
// reject requests that this member accepts. The other members keep the old password until a client
// changes the password again through this member.

import type { Files } from '../../../platform/files/files.js'
import { silentLog } from '../../../platform/log.js'
import type { Random } from '../../../platform/random.js'
import { defaultCost, PasswordError, PasswordHasher } from '../../../storage/auth/password.js'
import { decodeUser, encodeUser, type MemberRecord } from '../../../storage/schema.js'
import { readWal } from '../../../storage/wal/reader.js'
import { SnapshotError } from '../errors.js'
import { readMembers, readUnappliedRequests } from '../wal/member-records.js'
import { rewriteDatabase, type StoppedMemberDeps, withLockedDatabase } from './stopped-member.js'

interface PasswordChange {
  user: string
  password: string
  /** The default is the WAL directory inside the data directory. */
  walDir?: string | undefined
}

interface SetPasswordResult {
  memberCount: number
  /** This member's own record, or undefined if the WAL does not identify one of the members. */
  localMember: MemberRecord | undefined
}

/**
 * Sets the password. Throws SnapshotError, DataDirError if the member is running, or
 * CorruptionError for damaged files.
 */
export async function setPassword(
  dataDir: string,
  { user, password, walDir = `${dataDir}/member/wal` }: PasswordChange,
  deps: StoppedMemberDeps & { random: Random },
): Promise<SetPasswordResult> {
  const { files, random } = deps
  return withLockedDatabase(dataDir, deps, async (database) => {
    const key = Buffer.from(user)
    await checkWalExists(walDir, files)
    const { committed } = await readUnappliedRequests(walDir, database, files)
    const hasPendingChange = committed.some(({ request }) => {
      const { auth_user_add: added, auth_user_change_password: changed } = request
      return (
        added?.name === user || changed?.name === user || request.auth_user_delete?.name === user
      )
    })
    if (hasPendingChange) {
      throw new SnapshotError(
        `the WAL of ${dataDir} has a pending change to user ${user}; ` +
          'start the member, stop it cleanly, and try again',
      )
    }
    const stored = await database.get('authUsers', key)
    const record = stored && decodeUser(Buffer.from(stored))
    if (record === undefined) throw new SnapshotError(`there is no user ${user} in ${dataDir}`)
    const hash = await hashPassword(password, random)
    const value = encodeUser({ ...record, password: Buffer.from(hash), options: undefined })
    const members = await readMembers(database)
    const id = await readMemberId(walDir, deps)
    await rewriteDatabase(database, deps, {
      authUsers: (items) => items.map((item) => (key.equals(item.key) ? { key, value } : item)),
    })
    return { memberCount: members.length, localMember: members.find((member) => member.id === id) }
  })
}

/**
 * Throws if there is no WAL. The WAL is required because it may hold unapplied requests that would
 * change the user again.
 */
async function checkWalExists(walDir: string, files: Files): Promise<void> {
  const names = (await files.exists(walDir)) ? await files.list(walDir) : []
  if (names.some((name) => name.endsWith('.wal'))) return
  throw new SnapshotError(
    `there is no WAL in ${walDir}; specify the WAL directory of the member with --wal-dir=DIR`,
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
