// This module builds the snapshot file of a restore from a simulated backup, as `snapshot restore`
// does, and checks what it has besides the keys: users, TTLs, and the same state for all members.
import assert from 'node:assert'
import { segmentsOf } from '../../../src/data/backup/ranges.js'
import { defaultTtlSeconds } from '../../../src/data/backup/save-records.js'
import type { MomentSpec } from '../../../src/data/keyspace/backup-moment.js'
import { saveMomentAsSnapshot } from '../../../src/data/keyspace/save-source.js'
import { openRecords } from '../../../src/data/snapshot/records.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { authKey, decodeUint64 } from '../../../src/storage/schema.js'
import { leasesOf, ttlOfLease } from './model-cluster.js'
import {
  assertState,
  modelHistoryOf,
  type Reader,
  type ReadState,
  readWrites,
  unlessRefused,
} from './reads.js'

export interface RestoredCluster extends ReadState {
  /** The auth revision. */
  readonly users: number | undefined
  /** The auth revision of the newest snapshot that the history's headers name. */
  readonly newestUsers: number | undefined
  readonly wasConsentAsked: boolean
  readonly notices: readonly string[]
  /** The leases of existing keys that have the default TTL instead of their own. */
  readonly leasesWithoutTtl: readonly number[]
}

const target = '/restored.db'

/** Returns undefined if the restore is refused. The reader's files must be a private copy. */
export async function restoreMember(
  reader: Reader,
  spec: MomentSpec,
  { memberCount } = { memberCount: 1 },
): Promise<RestoredCluster | undefined> {
  let wasConsentAsked = false
  const confirmUsers = async (): Promise<void> => {
    wasConsentAsked = true
  }
  const saving = saveMomentAsSnapshot(target, spec, reader, { memberCount, confirmUsers })
  const saved = await unlessRefused(saving)
  if (saved === undefined) return undefined
  const { history, moment } = saved
  await using records = await openRecords(target, reader)
  await using database = await openDatabase(target, reader)
  const writes = await readWrites(records)
  const ttls = await records.leaseTtls()
  const leasesWithoutTtl = leasesOf(writes).filter((lease) => {
    const ttl = ttls.get(BigInt(lease))
    assert(ttl === ttlOfLease(lease) || ttl === defaultTtlSeconds, `lease ${lease} has TTL ${ttl}`)
    return ttl === defaultTtlSeconds
  })
  const users = await database.get('auth', authKey.revision)
  const snapshots = segmentsOf(history.runs).flatMap(({ header }) => header.snapshot ?? [])
  const position = { history: modelHistoryOf(history.id), revision: moment.revision }
  return {
    ...assertState(reader.cluster, position, writes),
    users: users && decodeUint64(users),
    newestUsers: snapshots.at(-1)?.auth.revision,
    wasConsentAsked,
    notices: saved.restoreNotices,
    leasesWithoutTtl,
  }
}

/** The newest state has the users of the newest snapshot, unless the restore asks for consent. */
export async function checkUsers(
  reader: Reader,
  path: string,
): Promise<RestoredCluster | undefined> {
  const restored = await restoreMember(reader, { path })
  if (restored === undefined) return undefined
  const { users, newestUsers, wasConsentAsked } = restored
  assert(
    users === newestUsers || wasConsentAsked,
    `a restore has users ${users} instead of ${newestUsers}, and does not ask`,
  )
  return restored
}

/** The time between the commands that restore two members. */
const memberIntervalMs = 1500

/** Members that are restored one after the other from the same `time` get the same state. */
export async function checkMembers(
  reader: Reader,
  spec: { path: string; time: string },
): Promise<void> {
  const states = new Set<string>()
  for (const delayMs of [0, memberIntervalMs]) {
    const clock = { ...reader.clock, wall: () => reader.clock.wall() + delayMs }
    const restored = await restoreMember({ ...reader, clock }, spec, { memberCount: 3 })
    if (restored === undefined) return
    states.add(`revision ${restored.revision} of history ${restored.history}`)
  }
  assert(states.size === 1, `members restored from @${spec.time} have ${[...states].join(' and ')}`)
}
