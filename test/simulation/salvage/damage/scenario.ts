// A `Scenario` is a recorded data directory with the damage that a seed selects.
//
// Two thirds of the seeds purge the log, and each seed applies up to three kinds of damage to the
// database, the log and the .snap files.
import { readMetas } from '../bbolt-image.js'
import { Choices } from '../choices.js'
import { type Directory, databaseName } from '../directory.js'
import { cutSegments, entryIndexes, lastSnapshotIndex, type Segment } from '../wal-image.js'
import type { Recording } from '../workload/record.js'
import { databaseDamage } from './database-damage.js'
import { logDamage } from './log-damage.js'

export type DamageKind = keyof typeof databaseDamage | keyof typeof logDamage | 'oldDatabase'

export interface Scenario {
  readonly recording: Recording
  readonly files: Directory
  /** The description of each damage. A few seeds have none, which tests the simulation itself. */
  readonly damage: ReadonlyMap<string, string>
  readonly isPurged: boolean
  /** The database before its pages were damaged. */
  readonly undamaged: Buffer
  /** The indexes of the log entries that are neither purged nor damaged. */
  readonly intactIndexes: ReadonlySet<number>
  readonly isLogDamaged: boolean
}

const weightedKinds: readonly [number, DamageKind][] = [
  [3, 'zeroedLastCommit'],
  [3, 'unwrittenLastCommit'],
  [3, 'tornLastCommit'],
  [5, 'zeroedPages'],
  [5, 'stalePages'],
  [3, 'lostMetaPages'],
  [2, 'cutDatabase'],
  [2, 'oldDatabase'],
  [1, 'missingDatabase'],
  [2, 'damagedSnapFiles'],
  [2, 'tornLog'],
  [1, 'cutLog'],
  [2, 'damagedLog'],
  [1, 'missingLog'],
]

/** etcd preallocates megabytes of zeros in both files. A shorter tail keeps the seeds fast. */
const zeroTail = Buffer.alloc(128 * 1024)

export function createScenario(recording: Recording, seed: number): Scenario {
  const choices = new Choices(seed)
  const length = choices.oneIn(50) ? 0 : choices.pick([1, 1, 1, 2, 2, 3])
  const kinds = new Set<string>(Array.from({ length }, () => choices.weighted(weightedKinds)))
  const damage = new Map<string, string>()

  let { database: undamaged, earlierDatabases } = recording
  if (kinds.has('oldDatabase')) {
    undamaged = choices.pick(earlierDatabases)
    earlierDatabases = earlierDatabases.slice(0, earlierDatabases.indexOf(undamaged))
    damage.set('oldDatabase', `transaction ${readMetas(undamaged)[0].txid}`)
  }
  const image = Buffer.concat([undamaged, zeroTail])
  const segments = arrangeLog(recording, choices, { purges: seed % 3 !== 0 })
  const files: Directory = new Map([[databaseName, image]])
  for (const [name, bytes] of recording.snapFiles) files.set(name, Buffer.from(bytes))
  for (const [i, { name, bytes }] of segments.entries()) {
    files.set(name, Buffer.concat(i === segments.length - 1 ? [bytes, zeroTail] : [bytes]))
  }

  const target = { choices, files, image, undamaged, earlierDatabases, segments }
  for (const [kind, inflict] of Object.entries({ ...databaseDamage, ...logDamage })) {
    if (kinds.has(kind)) damage.set(kind, inflict(target))
  }
  return {
    recording,
    files,
    damage,
    undamaged,
    isPurged: segments[0]?.entries[0]?.index !== 1,
    intactIndexes: new Set(segments.flatMap((segment) => listIntactEntries(segment, files))),
    isLogDamaged: [...kinds].some((kind) => kind.endsWith('Log')),
  }
}

function arrangeLog({ walRecords }: Recording, choices: Choices, { purges }: { purges: boolean }) {
  const indexes = entryIndexes(walRecords)
  const snapshotIndex = lastSnapshotIndex(walRecords)
  const retainedCount = choices.below(Math.min(snapshotIndex, choices.pick([10, 100, Infinity])))
  const firstIndex = purges ? snapshotIndex - retainedCount : 0
  const otherCuts = Array.from({ length: choices.below(4) }, () => choices.pick(indexes))
  return cutSegments(walRecords, [firstIndex, ...otherCuts]).filter(({ entries }) =>
    entries.some(({ index }) => index >= firstIndex),
  )
}

function listIntactEntries({ name, bytes, entries }: Segment, files: Directory): number[] {
  const file = files.get(name)
  return entries
    .filter(({ previousStart, end }) =>
      file?.subarray(previousStart, end).equals(bytes.subarray(previousStart, end)),
    )
    .map(({ index }) => index)
}

/** Whether the log alone determines the state up to the entry `lastIndex`. */
export function isReplayable({ recording, intactIndexes }: Scenario, lastIndex: number): boolean {
  const intactCount = [...intactIndexes].filter((index) => index <= lastIndex).length
  return !recording.plan.isRestored && intactCount === lastIndex
}
