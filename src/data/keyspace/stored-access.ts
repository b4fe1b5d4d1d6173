// This module reads the users and roles of a snapshot, a stopped member or a continuous backup.

import type { Files } from '../../platform/files/files.js'
import { hasErrorCode } from '../../platform/operating-error.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { applyRequest } from '../../storage/apply/request.js'
import type { Database } from '../../storage/bbolt/reader.js'
import { type AccessState, toGrants } from '../access/access-state.js'
import { checkSnapshot } from '../backup/format/snapshot-checks.js'
import { damagedSnapshotMessage } from '../snapshot/errors.js'
import { withUnpackedSnapshot } from '../snapshot/file/compressed.js'
import { findDigestProblem } from '../snapshot/file/digest.js'
import { openSnapshot } from '../snapshot/keys/key-bucket.js'
import { openRecords } from '../snapshot/keys/records.js'
import { isAuthRequest } from '../snapshot/wal/denied-requests.js'
import {
  describeUncommitted,
  findStoppedDatabase,
  readUnappliedRequests,
} from '../snapshot/wal/member-records.js'
import { canChangeAuth } from '../snapshot/wal/operations.js'
import { type LoggedRequest, loadStateWithoutKeys } from '../snapshot/wal/replay.js'
import { type MomentDeps, type MomentSpec, withMoment } from './backups/backup-moment.js'
import { isBackup } from './backups/backup-source.js'
import { describeUsers } from './backups/restore-checks.js'
import { SourceError } from './sources/source.js'
import { formatMoment } from './sources/source-spec.js'

export interface StoredAccess {
  readonly state: AccessState
  /** Sentences that tell the user which state was read. */
  readonly notices: readonly string[]
}

export const noAccessHistoryMessage =
  'users and roles have no history: ' +
  'earlier versions exist only in a backup made by `backup follow`'

/** Throws SourceError, SnapshotError or CorruptionError. */
export async function readStoredAccess(spec: MomentSpec, deps: MomentDeps): Promise<StoredAccess> {
  const { path } = spec
  const { files } = deps
  if (await isBackup(path, files)) return readBackupAccess(spec, deps)
  const stats = await files.stat(path)
  if (stats === undefined) throw new SourceError(`${path}: no such file or directory`)
  if (formatMoment(spec) !== undefined) throw new SourceError(noAccessHistoryMessage)
  if (stats.isDirectory) return readMemberAccess(path, files)
  const state = await withUnpackedSnapshot(path, deps, (unpacked) =>
    readSnapshotAccess(path, unpacked),
  )
  return { state, notices: [] }
}

/** A backup records users and roles only in its snapshots, because no watch reports them. */
const readBackupAccess = (spec: MomentSpec, deps: MomentDeps): Promise<StoredAccess> =>
  withMoment(deps, spec, async (resolved) => {
    const { store, moment, writeRefusal } = resolved
    const warnings = writeRefusal === undefined ? resolved.warnings : resolved.notices
    const { snapshot } = moment
    await checkSnapshot(store, snapshot)
    const files = { open: () => store.open(snapshot.file) }
    await using database = await openSnapshot(`${store.name}/${snapshot.file}`, { files })
    const { fallback = [], notices } = await describeUsers(resolved)
    const state = await readDatabaseAccess(database)
    return { state, notices: [warnings, fallback, notices].flat() }
  })

async function readSnapshotAccess(file: string, files: Files): Promise<AccessState> {
  // Opening the records rejects a truncated file, and the database of another program.
  const records = await openRecords(file, { files }).catch((cause: Error) => {
    if (!hasErrorCode(cause, 'damagedFile')) throw cause
    const problem = `${file} is damaged, or is not an etcd snapshot: ${cause.message}`
    throw new SourceError(problem, { cause })
  })
  await records.close()
  const problem = await findDigestProblem(file, { files })
  if (problem !== undefined) throw new SourceError(damagedSnapshotMessage(file))
  await using database = await openSnapshot(file, { files })
  return await readDatabaseAccess(database)
}

async function readMemberAccess(dataDir: string, files: Files): Promise<StoredAccess> {
  await using database = await openSnapshot(await findStoppedDatabase(dataDir, files), { files })
  const walDir = `${dataDir}/member/wal`
  const { committed, uncommitted } = await readUnappliedRequests(walDir, database, files)
  const state = await readDatabaseAccess(database, committed.filter(isAuthRequest))
  return { state, notices: describeUncommitted(dataDir, { uncommitted }, canChangeAuth) }
}

/** Reads the state in a database, and applies `requests`, which are only in the member's log. */
async function readDatabaseAccess(
  database: Database,
  requests: readonly LoggedRequest[] = [],
): Promise<AccessState> {
  const state = await loadStateWithoutKeys(database)
  for (const { request, index } of requests) {
    try {
      applyRequest(state, request, index)
    } catch (error) {
      // An `EtcdError` means that the member rejects this request too.
      if (!(error instanceof EtcdError)) throw error
    }
  }
  const { enabled = false, roles, users } = state.auth.records()
  return {
    isEnabled: enabled,
    roles: new Map(roles.map(({ name, keyPermission }) => [`${name}`, toGrants(keyPermission)])),
    users: new Map(users.map((user) => [`${user.name}`, user.roles])),
  }
}
