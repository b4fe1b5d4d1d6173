// This module decides the least that a salvage must achieve. Without it, a salvage that always
// failed or declared everything lost would pass.
import type { Losses } from '../../../../src/data/salvage/report.js'
import { readMetas, readTree } from '../bbolt-image.js'
import { type DamageKind, isReplayable, type Scenario } from '../damage/scenario.js'
import { databaseName } from '../directory.js'
import { mainRevision } from './snapshot-state.js'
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

/**
 * Whether a salvage loses no more than the doubt about where a compacted history begins. Nothing
 * else describes the root page of the previous commit, so it needs the last commit's first record
 * as a confirmation. Without that, the revisions before its first record are unverified, and the
 * salvage rightly prefers an older commit in free pages if that lacks fewer revisions.
 */
export function doubtsOnlyStart({ undamaged, files }: Scenario, losses: Losses): boolean {
  const keysOf = (image: Buffer) =>
    readTree(image, readMetas(undamaged)[0]).items.filter(({ bucket }) => bucket === 'key')
  const [first] = keysOf(undamaged)
  const [found] = keysOf(files.get(databaseName) ?? Buffer.of())
  if (first === undefined || found?.key.equals(first.key)) return false
  // After any loss, the revisions that are replayed at the end count as unverified too.
  const lostCount = losses.revisions
    .filter(({ to }) => to !== Number.POSITIVE_INFINITY)
    .reduce((sum, { from, to }) => sum + to - from + 1, 0)
  return lostCount > 0 && lostCount < mainRevision(first.key)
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
