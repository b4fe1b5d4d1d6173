// This module decides the least that a salvage must achieve. Without it, a salvage that always
// failed or declared everything lost would pass.
import { readMetas, readTree } from '../bbolt-image.js'
import { type DamageKind, isReplayable, type Scenario } from '../damage/scenario.js'
import { databaseName } from '../directory.js'
import { findUndetectable } from './undetectable.js'

const sparesPreviousCommit: readonly string[] = [
  'zeroedLastCommit',
  'unwrittenLastCommit',
  'tornLastCommit',
  'oldDatabase',
  'damagedSnapFiles',
] satisfies DamageKind[]

/** Whether an undamaged log continues either the empty store or the commit before the last. */
export function mustBeExact(scenario: Scenario): boolean {
  const { damage, undamaged, intactIndexes, isLogDamaged } = scenario
  if (isLogDamaged) return false
  if (damage.size === 0 || isReplayable(scenario, 1)) return true
  if (![...damage.keys()].every((kind) => sparesPreviousCommit.includes(kind))) return false
  // If the two commits have different copies of a record, only the log can decide between them.
  if (findUndetectable(scenario).size > 0) return false
  const { items } = readTree(undamaged, readMetas(undamaged)[1])
  const index = items.find(({ key }) => key.toString() === 'consistent_index')?.value
  return index !== undefined && intactIndexes.has(Number(index.readBigUInt64BE()) + 1)
}

/** Whether the log leads up to a key, or the database has an intact leaf of keys. */
export function hasReadableKeys(scenario: Scenario): boolean {
  const { recording, undamaged, files } = scenario
  const firstWrite = recording.steps.find(({ keys }) => keys.size > 0)
  if (firstWrite !== undefined && isReplayable(scenario, firstWrite.index)) return true
  const [{ pageBytes }] = readMetas(undamaged)
  return readTree(undamaged).pages.some(({ id, bucket, kind }) => {
    if (bucket !== 'key' || kind !== 'leaf') return false
    const start = id * pageBytes
    const overflowCount = undamaged.readUInt32LE(start + 12)
    const end = start + (overflowCount + 1) * pageBytes
    return files.get(databaseName)?.subarray(start, end).equals(undamaged.subarray(start, end))
  })
}
