// This module reads what one history of a backup has at the revisions of a member's sample. A
// cluster that has started again without its data keeps its ID, so only its writes can tell.
import { OperatingError } from '../../platform/operating-error.js'
import type { Coverage } from '../backup/chain/ranges.js'
import { findMissingChanges, readKeyHistory } from '../backup/read/key-history.js'
import type { Store } from '../backup/store/store.js'
import { containsRevision } from '../salvage/report.js'
import { digestOf, type SampledPut } from '../salvage/sample.js'

/** Only the newest common revisions are read, because a backup can hold weeks of changes. */
const revisionsMax = 100

const allKeys = { from: Buffer.alloc(0), end: undefined }

/** Returns a write for each revision of `sample` that the backup can be compared at. */
export async function sampleBackup(
  store: Store,
  coverages: readonly Coverage[],
  sample: readonly SampledPut[],
): Promise<SampledPut[]> {
  const end = Math.max(0, ...coverages.map(({ to }) => to))
  const keys = new Map(sample.map(({ revision, key }) => [revision, key]))
  const revisions = [...keys.keys()].filter((it) => it <= end).sort((a, b) => a - b)
  const [first, last] = [revisions.slice(-revisionsMax)[0], revisions.at(-1)]
  if (first === undefined || last === undefined) return []
  const compacted = [
    { from: 1, to: coverages[0]?.snapshot.compactRevision ?? 0 },
    ...findMissingChanges(coverages, end),
  ]
  const writes = new Map<number, SampledPut>()
  try {
    const options = {
      interval: allKeys,
      after: first - 1,
      revision: Math.max(last, startOf(coverages)),
    }
    for await (const changes of readKeyHistory(store, coverages, options)) {
      for (const { revision, pair } of changes) {
        const key = keys.get(revision)
        if (key === undefined) continue
        // A compaction may have removed the sampled put, and kept another of its transaction.
        const isComparable =
          key.equals(pair.key) || !(writes.has(revision) || containsRevision(compacted, revision))
        if (!isComparable) continue
        writes.set(revision, {
          revision,
          key: Buffer.from(pair.key),
          valueDigest: digestOf(pair.value),
        })
      }
    }
  } catch (error) {
    // Damage in these files does not prevent a restore from a later snapshot.
    if (!(error instanceof OperatingError)) throw error
  }
  return [...writes.values()]
}

/** A snapshot is read only for a revision that it can restore, although it holds older puts. */
const startOf = (coverages: readonly Coverage[]): number => coverages[0]?.from ?? 0
