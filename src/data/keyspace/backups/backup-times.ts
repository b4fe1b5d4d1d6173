// This module summarizes the time span of a continuous backup: which revisions it covers, where its
// snapshots are, and at which times the cluster was observed at which revisions. The UIs draw their
// timeline from the summary.

import { readChain, verifyFiles } from '../../backup/chain/chain.js'
import { type BackupRange, segmentsOf } from '../../backup/chain/ranges.js'
import type { Segment } from '../../backup/chain/runs.js'
import type { RevisionSample } from '../../backup/format/segment-header.js'
import { openStore, type StoreDeps } from '../../backup/store/open-store.js'
import { selectBackup } from './backup-identity.js'

export interface BackupTimes {
  /**
   * The ranges of revisions since the cluster was last restored or replaced, including those that
   * cannot be restored.
   */
  readonly ranges: readonly BackupRange[]
  /** The revisions of the snapshots. */
  readonly snapshotRevisions: readonly number[]
  /** Pairs of a time and the revision that the cluster had at that time, oldest first. */
  readonly samples: readonly RevisionSample[]
}

/**
 * How many bytes of the newest segments (files of changes) are scanned for samples. An older
 * segment contributes only the sample in its header.
 */
const scanBytesMax = 64 * 1024 * 1024

/** Reads the summary of the backup at `location`. Throws SourceError or NewerFormatError. */
export async function readBackupTimes(
  location: string,
  environment: StoreDeps,
): Promise<BackupTimes> {
  const store = await openStore(location, environment)
  const { chain } = selectBackup(await readChain(store), { path: location })
  const names = newestNames(segmentsOf(chain.histories.at(-1)?.runs ?? []))
  const history = (await verifyFiles(store, chain, { names })).histories.at(-1)
  const { ranges = [], coverages = [], runs = [] } = history ?? {}
  return {
    ranges,
    snapshotRevisions: coverages.map(({ snapshot }) => snapshot.revision),
    samples: segmentsOf(runs).flatMap(samplesOf),
  }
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

function samplesOf({ header, scan }: Segment): RevisionSample[] {
  const all = scan?.samples ?? []
  // Of consecutive samples with the same revision (an idle period), keep the first and the last.
  const samples = all
    .filter(
      ({ revision }, at) =>
        all[at - 1]?.revision !== revision || all[at + 1]?.revision !== revision,
    )
    .map(({ time, revision, compactRevision }) => ({ time, revision, compactRevision }))
  return header.sample === undefined ? samples : [header.sample, ...samples]
}
