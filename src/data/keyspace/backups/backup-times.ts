// This module summarizes the time span of a continuous backup: which revisions it covers, where its
// snapshots are, and at which times the cluster was observed at which revisions. The UIs draw their
// timeline from the summary.

import { readChain, verifyFiles } from '../../backup/chain/chain.js'
import type { Inventory } from '../../backup/chain/inventory.js'
import { type BackupRange, segmentsOf } from '../../backup/chain/ranges.js'
import type { Segment } from '../../backup/chain/runs.js'
import type { PackedSamples } from '../../backup/format/packed-samples.js'
import type { RevisionSample } from '../../backup/format/segment-header.js'
import { openStore, type StoreDeps } from '../../backup/store/open-store.js'
import { selectBackup } from './backup-identity.js'

type TimedRevision = Pick<RevisionSample, 'time' | 'revision'>

export interface BackupTimes {
  /**
   * The ranges of revisions since the cluster was last restored or replaced, including those that
   * cannot be restored.
   */
  readonly ranges: readonly BackupRange[]
  /** The revisions of the snapshots. */
  readonly snapshotRevisions: readonly number[]
  /** Pairs of a time and the revision that the cluster had at that time, oldest first. */
  readonly samples: readonly TimedRevision[]
}

/**
 * How many bytes of the newest segments (files of changes) are scanned for samples. An older
 * segment contributes only the sample in its header.
 */
const scanBytesMax = 64 * 1024 * 1024

/** Reads the summary of a backup repeatedly, and each finished segment only the first time. */
export class BackupTimesReader {
  readonly #location: string
  readonly #deps: StoreDeps
  readonly #selections = new WeakMap<PackedSamples, TimedRevision[]>()
  #inventory: Inventory | undefined

  constructor(location: string, deps: StoreDeps) {
    this.#location = location
    this.#deps = deps
  }

  /** Throws SourceError or NewerFormatError. */
  async read(): Promise<BackupTimes> {
    const store = await openStore(this.#location, this.#deps)
    const options = { keepsSamples: true, earlier: this.#inventory, trustsFinished: true }
    const { chain } = selectBackup(await readChain(store, options), { path: this.#location })
    const names = newestNames(segmentsOf(chain.histories.at(-1)?.runs ?? []))
    const { histories, inventory } = await verifyFiles(store, chain, { ...options, names })
    this.#inventory = inventory
    const { ranges = [], coverages = [], runs = [] } = histories.at(-1) ?? {}
    return {
      ranges,
      snapshotRevisions: coverages.map(({ snapshot }) => snapshot.revision),
      samples: segmentsOf(runs).flatMap(({ header, scan }) => [
        ...(header.sample ? [header.sample] : []),
        ...(scan?.samples ? this.#selectAroundChanges(scan.samples) : []),
      ]),
    }
  }

  /** Returns the first and the last sample of each revision. */
  #selectAroundChanges(samples: PackedSamples): TimedRevision[] {
    const selection =
      this.#selections.get(samples) ??
      samples.select((before, after) => before.revision !== after.revision)
    this.#selections.set(samples, selection)
    return selection
  }
}

/** Returns the first and the last time of the newest history. */
export async function readBackupSpan(
  location: string,
  deps: StoreDeps,
): Promise<{ from: number; to: number } | undefined> {
  const store = await openStore(location, deps)
  const { chain } = selectBackup(await readChain(store), { path: location })
  const segments = segmentsOf(chain.histories.at(-1)?.runs ?? [])
  const [first] = segments
  const last = segments.at(-1)?.lastSample
  return first && last && { from: (first.header.sample ?? first).time, to: last.time }
}

function newestNames(segments: readonly Segment[]): string[] {
  const names: string[] = []
  let totalBytes = 0
  for (const { name, validSize } of segments.toReversed()) {
    totalBytes += validSize
    if (totalBytes <= scanBytesMax) names.push(name)
  }
  return names
}
