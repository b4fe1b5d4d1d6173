// This module builds the snapshot file of a restore from a simulated backup, as `snapshot restore`
// does, and checks what it has besides the keys: users, TTLs, and the same state for all members.
import assert from 'node:assert'
import type { Chain } from '../../../src/data/backup/chain/chain.js'
import { segmentsOf } from '../../../src/data/backup/chain/ranges.js'
import { digestOfAccess } from '../../../src/data/backup/format/auth-state.js'
import { defaultTtlSeconds } from '../../../src/data/backup/read/save-records.js'
import type { MomentSpec } from '../../../src/data/keyspace/backups/backup-moment.js'
import { saveMomentAsSnapshot } from '../../../src/data/keyspace/sources/save-source.js'
import { AmbiguousSourceError } from '../../../src/data/keyspace/sources/source.js'
import { hasDigest } from '../../../src/data/snapshot/file/digest.js'
import { openRecords } from '../../../src/data/snapshot/keys/records.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { leasesOf } from '../etcd-model/cluster.js'
import { liveWrites } from './cluster.js'
import {
  assertState,
  modelHistoryOf,
  type Reader,
  type ReadState,
  readWrites,
  unlessRefused,
} from './reads.js'

export interface RestoredCluster extends ReadState {
  /** The value that `BackupCluster.users` had in the snapshot that was used. */
  readonly users: number
  /** Whether they are the users of the newest snapshot, even if that or its header is lost. */
  readonly hasNewestUsers: boolean
  readonly wasConsentAsked: boolean
  readonly notices: readonly string[]
  /** The leases of existing keys that have the default TTL instead of their own. */
  readonly leasesWithoutTtl: readonly number[]
  /** The leases of existing keys that have the TTL of an earlier grant of their ID. */
  readonly leasesWithOldTtl: readonly number[]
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
  const save = (moment: MomentSpec) =>
    saveMomentAsSnapshot(target, moment, reader, { memberCount, confirmUsers })
  // The model keeps the Raft index across some restores, which then look like an empty start.
  const saving = save(spec).catch((error) => {
    if (!(error instanceof AmbiguousSourceError)) throw error
    return save({ ...spec, history: Number(error.choices.at(-1)?.name.split('@h').at(-1)) })
  })
  const saved = await unlessRefused(saving)
  if (saved === undefined) return undefined
  const { chain, history, moment } = saved
  await using records = await openRecords(target, reader)
  const writes = await readWrites(records)
  const ttls = await records.leaseTtls()
  const ttlOf = (lease: number): number => ttls.get(BigInt(lease)) ?? 0
  const leases = leasesOf(liveWrites(writes))
  const leasesWithoutTtl = leases.filter((lease) => ttlOf(lease) === defaultTtlSeconds)
  const leasesWithOldTtl = leases.filter((lease) => {
    const [ttl, granted] = [ttlOf(lease), reader.cluster.ttls.get(lease) ?? []]
    assert(granted.includes(ttl) || ttl === defaultTtlSeconds, `lease ${lease} has TTL ${ttl}`)
    return granted.slice(0, -1).includes(ttl)
  })
  const users = await readUsers(reader, target)
  const named = segmentsOf(history.runs).findLast(({ header }) => header.snapshot)?.header.snapshot
  const unnamed = findLaterSnapshot(chain, named?.file ?? '')
  const hasNewestUsers =
    unnamed === undefined
      ? named?.auth.digest === digestOfUsers(users)
      : users === (await readUsers(reader, `${spec.path}/${unnamed}`).catch(() => undefined))
  const position = { history: modelHistoryOf(history.id), revision: moment.revision }
  return {
    ...assertState(reader.cluster, position, writes),
    users,
    hasNewestUsers,
    wasConsentAsked,
    notices: saved.restoreNotices,
    leasesWithoutTtl,
    leasesWithOldTtl,
  }
}

async function readUsers(reader: Reader, file: string): Promise<number> {
  await using database = await openDatabase(file, reader)
  for await (const leaf of database.leaves('authUsers')) {
    for (const { key } of leaf) return Number(key.toString())
  }
  return 0
}

const digestOfUsers = (users: number): string =>
  digestOfAccess({ users: new Map(users > 0 ? [[String(users), []]] : []), roles: new Map() })

/** Returns the newest whole snapshot file after the file `after`. */
const findLaterSnapshot = ({ storedFiles }: Chain, after: string): string | undefined =>
  storedFiles.findLast(({ name, size }) => name > after && name.endsWith('.db') && hasDigest(size))
    ?.name

/** The newest state has the users of the newest snapshot, unless the restore asks for consent. */
export async function checkUsers(
  reader: Reader,
  path: string,
): Promise<RestoredCluster | undefined> {
  const restored = await restoreMember(reader, { path })
  if (restored === undefined) return undefined
  const { users, hasNewestUsers, wasConsentAsked } = restored
  assert(
    hasNewestUsers || wasConsentAsked,
    `a restore has the old users ${users}, and does not ask`,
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
