// This module reads a simulated backup as the commands do, and compares each result with the model.
// A read must return the model's state, or be refused with a cause.
import assert from 'node:assert'
import { changeAt } from '../../../src/data/backup/format/records.js'
import { openMomentRecords } from '../../../src/data/backup/read/moment.js'
import {
  type MomentDeps,
  type MomentSpec,
  withMoment,
} from '../../../src/data/keyspace/backups/backup-moment.js'
import { openBackupSource } from '../../../src/data/keyspace/backups/backup-source.js'
import type { Records } from '../../../src/data/snapshot/keys/records.js'
import type { Clock } from '../../../src/platform/time/clock.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import type { Change } from '../../../src/protocol/etcd/key-value-view.js'
import type { BackupCluster, ModelPosition, StoredWrite } from './cluster.js'

export interface Reader extends MomentDeps {
  readonly cluster: BackupCluster
  readonly clock: Clock
}

/** The simulation makes the first byte of a history's ID the model's history at that time. */
export const modelHistoryOf = (id: string): number => Number.parseInt(id.slice(0, 2), 16)

const allKeys = { key: openEnd, range_end: openEnd }

/** A state that was read. `history` is the model's history in which the backup's one began. */
export interface ReadState extends ModelPosition {
  /** The positions at which the cluster had exactly these keys. There is at least one. */
  readonly matches: readonly ModelPosition[]
}

const toWrite = ({ revision, isDeletion, pair }: Change): StoredWrite => ({
  revision,
  key: String(pair.key),
  value: isDeletion ? undefined : String(pair.value),
  lease: isDeletion ? 0 : Number(pair.lease),
})

export async function readWrites(records: Records): Promise<StoredWrite[]> {
  const writes: StoredWrite[] = []
  for await (const block of records.blocks()) {
    for (let index = 0; index < block.count; index++) writes.push(toWrite(changeAt(block, index)))
  }
  return writes.filter(({ revision }) => revision <= records.lastRevision)
}

export function assertState(
  cluster: BackupCluster,
  position: ModelPosition,
  writes: readonly StoredWrite[],
): ReadState {
  const matches = cluster.findState(position, writes)
  const name = `revision ${position.revision} of history ${position.history}`
  assert(matches.length > 0, `the cluster never had the keys that were read at ${name}`)
  return { ...position, matches }
}

/** Returns undefined if `reading` is refused. A file may be pruned while it is read. */
export async function unlessRefused<Result>(reading: Promise<Result>): Promise<Result | undefined> {
  try {
    return await reading
  } catch (error) {
    const { name, code } = error as NodeJS.ErrnoException
    const isRefusal = ['SourceError', 'SnapshotError', 'CorruptionError'].includes(name)
    if (isRefusal || code === 'ENOENT') return undefined
    throw error
  }
}

/** Reads all records of a moment, as a restore does. Returns undefined if that is refused. */
export async function checkRestore(
  reader: Reader,
  spec: MomentSpec,
): Promise<ReadState | undefined> {
  const result = await unlessRefused(
    withMoment(reader, spec, async ({ store, history, moment }) => {
      await using records = await openMomentRecords(store, moment)
      const position = { history: modelHistoryOf(history.id), revision: moment.revision }
      return { position, writes: await readWrites(records) }
    }),
  )
  if (result === undefined) return undefined
  const { position, writes } = result
  assert.equal(position.revision, spec.revision ?? position.revision)
  return assertState(reader.cluster, position, writes)
}

/** Reads the keys and their history through the indexes, as `export` and `history` do. */
export async function checkSource(reader: Reader, spec: MomentSpec): Promise<void> {
  const source = await unlessRefused(openBackupSource(reader, spec))
  if (source === undefined) return
  const history = modelHistoryOf(String(source.timeline).replace('history ', ''))
  const position = { history, revision: await source.revision() }
  const readKeys = async (): Promise<void> => {
    const writes: StoredWrite[] = []
    for await (const kvs of source.keyValues(allKeys, { detail: 'values' })) {
      for (const { modRevision: revision, key, value, lease } of kvs) {
        writes.push({ revision, key: String(key), value: String(value), lease: Number(lease) })
      }
    }
    assertState(reader.cluster, position, writes)
  }
  const readChanges = async (): Promise<void> => {
    const writes: StoredWrite[] = []
    for await (const changes of source.changes(allKeys)) writes.push(...changes.map(toWrite))
    const hasGap = source.describeMissingChanges?.().some((text) => text.includes('has a gap'))
    if (!hasGap) assertState(reader.cluster, position, writes)
    // A restore that is hidden by a compaction leaves changes of two histories around the gap.
    assert(reader.cluster.hadWrites(position, writes, { isOneHistory: !hasGap }), 'wrong history')
  }
  await unlessRefused(readKeys())
  await unlessRefused(readChanges())
  await source.close()
}
