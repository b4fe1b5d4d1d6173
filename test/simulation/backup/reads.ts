// This module reads a simulated backup as the commands do, and compares each result with the model.
// A read must return the model's state, or be refused with a cause.
import assert from 'node:assert'
import { openEnd } from '../../../src/connection/key-range.js'
import { openMomentRecords } from '../../../src/data/backup/moment.js'
import {
  type MomentDeps,
  type MomentSpec,
  withMoment,
} from '../../../src/data/keyspace/backup-moment.js'
import { openBackupSource } from '../../../src/data/keyspace/backup-source.js'
import type { Clock } from '../../../src/platform/clock.js'
import { formatRecords } from '../../data/backup/changes.js'
import { liveWrites, type ModelCluster, type ModelPosition, type Write } from './model-cluster.js'

export interface Reader extends MomentDeps {
  readonly cluster: ModelCluster
  readonly clock: Clock
}

/** The simulation makes the first byte of a history's ID the number of the model's history. */
export const modelHistoryOf = (id: string): number => Number.parseInt(id.slice(0, 2), 16)

const allKeys = { key: openEnd, range_end: openEnd }

const formatWrite = ({ revision, key, value }: Write): string =>
  `${revision} ${key}${value === undefined ? '' : `=${value}`}`

function parseWrite(text: string): Write {
  const [, revision, key = '', value] = /^(\d+) ([^=]*)(?:=(.*))?$/s.exec(text) ?? []
  return { revision: Number(revision), key, value }
}

function assertState(
  cluster: ModelCluster,
  position: ModelPosition,
  writes: readonly Write[],
): void {
  const expected = cluster.writesUntil(position)
  const name = `revision ${position.revision} of history ${position.history}`
  assert(expected !== undefined, `the cluster never had ${name}`)
  assert.deepEqual(liveWrites(writes), liveWrites(expected), `wrong state at ${name}`)
}

/** Returns undefined if `reading` is refused. A file may be pruned while it is read. */
async function unlessRefused<Result>(reading: Promise<Result>): Promise<Result | undefined> {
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
): Promise<ModelPosition | undefined> {
  const result = await unlessRefused(
    withMoment(reader, spec, async ({ store, history, moment }) => {
      await using records = await openMomentRecords(store, moment)
      const position = { history: modelHistoryOf(history.id), revision: moment.revision }
      return { position, writes: (await formatRecords(records)).map(parseWrite) }
    }),
  )
  if (result === undefined) return undefined
  const { position, writes } = result
  assert.equal(position.revision, spec.revision ?? position.revision)
  assertState(reader.cluster, position, writes)
  return position
}

/** Reads the keys and their history through the indexes, as `export` and `history` do. */
export async function checkSource(reader: Reader, spec: MomentSpec): Promise<void> {
  const source = await unlessRefused(openBackupSource(reader, spec))
  if (source === undefined) return
  const history = modelHistoryOf(String(source.timeline).replace('history ', ''))
  const position = { history, revision: await source.revision() }
  const readKeys = async (): Promise<void> => {
    const writes: Write[] = []
    for await (const kvs of source.keyValues(allKeys, { detail: 'values' })) {
      for (const { modRevision, key, value } of kvs) {
        writes.push({ revision: modRevision, key: String(key), value: String(value) })
      }
    }
    assertState(reader.cluster, position, writes)
  }
  const readChanges = async (): Promise<void> => {
    const texts: string[] = []
    for await (const changes of source.changes(allKeys)) {
      for (const { revision, isDeletion, pair } of changes) {
        const value = isDeletion ? undefined : String(pair.value)
        texts.push(formatWrite({ revision, key: String(pair.key), value }))
      }
    }
    const expected = reader.cluster.writesUntil(position)?.map(formatWrite) ?? []
    assert.deepEqual(
      texts,
      expected.filter((text) => texts.includes(text)),
      'wrong history',
    )
    const hasGap = source.describeMissingChanges?.().some((text) => text.includes('has a gap'))
    if (!hasGap) assertState(reader.cluster, position, texts.map(parseWrite))
  }
  await unlessRefused(readKeys())
  await unlessRefused(readChanges())
  await source.close()
}
