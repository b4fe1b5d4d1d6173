// set-password.ts: a new password for a user of a member that does not run, for when nobody knows
// root's any more. Only the hash changes. The auth revision stays: the other members count it, too,
// and would refuse what this one lets through. They keep the old password until somebody changes it
// through this member.

import type { Files } from '../../platform/files.js'
import { silentLog } from '../../platform/log.js'
import type { Random } from '../../platform/random.js'
import { collect } from '../../storage/apply/restore.js'
import { defaultCost, PasswordError, Passwords } from '../../storage/auth/password.js'
import { decodeMember, decodeUser, encodeUser, type MemberRecord } from '../../storage/schema.js'
import { readLog } from '../../storage/wal/reader.js'
import { SnapshotError } from './errors.js'
import { loggedRequests } from './member-records.js'
import { rewrite, type StoppedMemberParts, withDatabase } from './stopped-member.js'

interface PasswordChange {
  user: string
  password: string
  /** Absent: inside of the data directory. */
  walDir?: string | undefined
}

interface PasswordChanged {
  memberCount: number
  /** Undefined where the log does not say which member this is. */
  own: MemberRecord | undefined
}

/** Throws SnapshotError, DataDirError for a member that runs, CorruptionError for damage. */
export async function setPassword(
  dataDir: string,
  { user, password, walDir = `${dataDir}/member/wal` }: PasswordChange,
  parts: StoppedMemberParts & { random: Random },
): Promise<PasswordChanged> {
  const { files, random } = parts
  return withDatabase(dataDir, parts, async (database) => {
    const key = Buffer.from(user)
    await checkLogThere(walDir, files)
    const requests = await loggedRequests(walDir, database, files)
    const isLater = requests.some(({ request }) => {
      const { auth_user_add: added, auth_user_change_password: changed } = request
      return (
        added?.name === user || changed?.name === user || request.auth_user_delete?.name === user
      )
    })
    if (isLater) {
      throw new SnapshotError(
        `the log of ${dataDir} changes user ${user} once more when the member starts; ` +
          'start it, stop it in the ordinary way, and try again',
      )
    }
    const stored = await database.get('authUsers', key)
    const record = stored && decodeUser(Buffer.from(stored))
    if (record === undefined) throw new SnapshotError(`there is no user ${user} in ${dataDir}`)
    const hash = await hashOf(password, random)
    const value = encodeUser({ ...record, password: Buffer.from(hash), options: undefined })
    await rewrite(database, parts, {
      authUsers: (items) => items.map((item) => (key.equals(item.key) ? { key, value } : item)),
    })
    const members = await collect(database, 'members', (item) => decodeMember(`${item.value}`))
    const id = await ownId(walDir, parts)
    return { memberCount: members.length, own: members.find((member) => member.id === id) }
  })
}

/** The log may change the user once more. */
async function checkLogThere(walDir: string, files: Files): Promise<void> {
  const names = (await files.exists(walDir)) ? await files.list(walDir) : []
  if (names.some((name) => name.endsWith('.wal'))) return
  throw new SnapshotError(
    `there is no log in ${walDir}; name the directory that the member has for it: --wal-dir=DIR`,
  )
}

async function hashOf(password: string, random: Random): Promise<string> {
  try {
    return await new Passwords(defaultCost, random).hash(password)
  } catch (error) {
    if (!(error instanceof PasswordError)) throw error
    throw new SnapshotError(error.message, { cause: error })
  }
}

const ownId = async (walDir: string, { files }: StoppedMemberParts): Promise<bigint> =>
  (await readLog(walDir, undefined, { files, log: silentLog })).metadata.nodeId
