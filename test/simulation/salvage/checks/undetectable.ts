// bbolt has no checksums, so some damage leaves a well-formed file. This module finds the records
// that such damage changed and that the log no longer covers. It never looks at a salvaged result.
import { Role, User } from '../../../../src/protocol/etcd/gen/auth.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { Lease } from '../../../../src/protocol/etcd/gen/lease.js'
import { type Item, isWithin, type Meta, readMetas, readTree } from '../bbolt-image.js'
import { isReplayable, type Scenario } from '../damage/scenario.js'
import { databaseName } from '../directory.js'
import type { Step } from '../model.js'
import { isTombstone, mainRevision, settingName } from './snapshot-state.js'

/** Returns the keys, settings and revisions that may differ, named as in a `Difference`. */
export function findUndetectable(scenario: Scenario): Set<string> {
  const { steps } = scenario.recording
  const isCovered = (step: Step | undefined): boolean =>
    step !== undefined &&
    scenario.intactIndexes.has(step.index) &&
    (!step.ignoresValue || isReplayable(scenario, step.index))
  const items = readMetas(scenario.undamaged).flatMap((meta) => silentlyChanged(scenario, meta))
  const subjects = items.flatMap((item) => {
    const name = settingName(item)
    if (name !== undefined) {
      return isCovered(steps.findLast(({ settings }) => settings.has(name))) ? [] : [name]
    }
    if (item.bucket !== 'key') return []
    const revision = mainRevision(item.key)
    if (isCovered(steps.find((step) => step.revision === revision))) return []
    return [`key ${KeyValue.decode(item.value).key}`, `revision ${revision}`]
  })
  return new Set(subjects)
}

/** Returns the items of one commit that were changed, added or removed without a visible defect. */
function silentlyChanged({ undamaged, files }: Scenario, meta: Meta): Item[] {
  const damaged = files.get(databaseName) ?? Buffer.of()
  const original = readTree(undamaged, meta).items
  const { items, malformed } = readTree(damaged, meta)
  const brokenBuckets = new Set(items.filter((item) => !isWellFormed(item)).map((i) => i.bucket))
  const ofStalePages = [...subtract(original, items), ...subtract(items, original)].filter(
    (item) => !brokenBuckets.has(item.bucket) && !malformed.some((span) => isWithin(item, span)),
  )
  const damagedBytes = (part: Buffer) =>
    damaged.subarray(part.byteOffset - undamaged.byteOffset).subarray(0, part.length)
  const withDamagedValue = original.filter((item) => {
    const value = damagedBytes(item.value)
    const isInPlace = damagedBytes(item.key).equals(item.key) && value.length === item.value.length
    return isInPlace && !value.equals(item.value) && isWellFormed({ ...item, value })
  })
  return [...ofStalePages, ...withDamagedValue]
}

function subtract(items: readonly Item[], others: readonly Item[]): Item[] {
  const idOf = ({ bucket, key }: Item) => `${bucket} ${key.toString('hex')}`
  const values = new Map(others.map((item) => [idOf(item), item.value]))
  return items.filter((item) => !values.get(idOf(item))?.equals(item.value))
}

/** Whether the value is a complete message of the bucket's type that agrees with its key. */
function isWellFormed(item: Item): boolean {
  const { bucket, key, value } = item
  try {
    if (bucket === 'lease') return decodeExactly(Lease, value).ID === String(key.readBigInt64BE())
    if (bucket === 'authUsers') return decodeExactly(User, value).name.equals(key)
    if (bucket === 'authRoles') return decodeExactly(Role, value).name.equals(key)
    if (bucket !== 'key' || value.length === 0) return true
    const revision = isTombstone(item) ? 0 : mainRevision(key)
    return decodeExactly(KeyValue, value).mod_revision === String(revision)
  } catch {
    return false
  }
}

function decodeExactly<T>(
  codec: { decode(bytes: Buffer): T; encode(message: T): { finish(): Uint8Array } },
  bytes: Buffer,
): T {
  const message = codec.decode(bytes)
  if (!bytes.equals(codec.encode(message).finish())) throw new Error('not a canonical encoding')
  return message
}
