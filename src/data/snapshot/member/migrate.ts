// This module changes the storage version of a stopped member, which determines the etcd versions
// that may start on its database. etcd has recorded the version in the database since 3.6; a
// database without it counts as 3.5. Nothing else differs between these versions.

import { silentLog } from '../../../platform/log.js'
import type { Database } from '../../../storage/bbolt/reader.js'
import type { Item } from '../../../storage/bbolt/writer.js'
import { sortByKey } from '../../../storage/bucket-items.js'
import { decodeUint64, metaKey } from '../../../storage/schema.js'
import {
  parseVersion,
  readStorageVersion,
  supportedStorageVersion,
  unsupportedStorageReason,
  type Version,
} from '../../../storage/storage-version.js'
import { readWal, readWalSnapshots } from '../../../storage/wal/reader.js'
import { SnapshotError } from '../errors.js'
import { decodeRequest } from '../wal/operations.js'
import { rewriteDatabase, type StoppedMemberDeps, withLockedDatabase } from './stopped-member.js'

export interface MigrateOptions {
  target: Version
  /**
   * Sets the version even if no migration to it is known or the WAL has entries that are too new
   * for it.
   */
  force: boolean
}

/** The oldest minor version whose storage format is known. */
const minorMin = 5

type MigrationResult = 'none needed' | 'done' | 'forced'

/** Migrates the member's database to `target`. Throws SnapshotError with etcd's error texts. */
export async function migrateMember(
  dataDir: string,
  { target, force }: MigrateOptions,
  deps: StoppedMemberDeps,
): Promise<MigrationResult> {
  return withLockedDatabase(dataDir, deps, async (database) => {
    const current = await currentVersion(database)
    if (current.major === target.major && current.minor === target.minor) return 'none needed'
    let result: MigrationResult = 'done'
    try {
      checkPlan(current, target)
      if (target.minor < current.minor) await checkWal(dataDir, target, deps)
    } catch (error) {
      if (!force) throw error
      result = 'forced'
    }
    await rewriteDatabase(database, deps, { meta: (items) => withVersion(items, target) })
    return result
  })
}

async function currentVersion(database: Database): Promise<Version> {
  const storedVersion = await readStorageVersion(database)
  if (storedVersion !== undefined) return storedVersion
  const term = await database.get('meta', metaKey.term)
  if (term === undefined || !decodeUint64(term)) throw new SnapshotError('missing term information')
  return { major: 3, minor: minorMin }
}

function checkPlan(current: Version, target: Version): void {
  // etcd upgrades one minor version at a time, so for an unknown target its error names the first
  // unsupported version instead of the target.
  const next = { ...target, minor: Math.min(target.minor, supportedStorageVersion.minor + 1) }
  const problem = unsupportedStorageReason(current) ?? unsupportedStorageReason(next)
  if (problem !== undefined) throw new SnapshotError(`cannot create migration plan: ${problem}`)
}

/** Checks that the older etcd understands all WAL entries after the last snapshot. */
async function checkWal(dataDir: string, target: Version, deps: StoppedMemberDeps) {
  const options = { files: deps.files, log: silentLog }
  const walDir = `${dataDir}/member/wal`
  const last = (await readWalSnapshots(walDir, options)).at(-1)
  const { entries } = await readWal(walDir, last ?? { index: 0, term: 0 }, options)
  for (const entry of entries) {
    const test = decodeRequest(entry)?.downgrade_version_test
    const version = parseVersion(test?.ver ?? '')
    if (version === undefined || version.minor <= target.minor) continue
    throw new SnapshotError(
      'cannot downgrade storage, WAL contains newer entries, as the target version ' +
        `(${target.major}.${target.minor}.0) is lower than the version (${test?.ver}) detected ` +
        'from WAL logs',
    )
  }
}

function withVersion(meta: readonly Item[], { major, minor }: Version): Item[] {
  const otherItems = meta.filter(({ key }) => !metaKey.storageVersion.equals(key))
  if (minor <= minorMin) return otherItems
  const field = { key: metaKey.storageVersion, value: Buffer.from(`${major}.${minor}.0`) }
  return sortByKey([...otherItems, field])
}
