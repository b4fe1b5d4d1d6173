// This module summarizes the time span of a continuous backup: which revisions it covers, where its
// snapshots are, and at which times the cluster was observed at which revisions. The UIs draw their
// timeline from the summary.

import { decodeSample, lastSegment, readChain, type Segment } from '../backup/chain.js'
import { frameKind, readFrameChunks } from '../backup/frames.js'
import { coveredRevisionRanges, type RevisionRange } from '../backup/moment.js'
import { openStore, type StoreDeps } from '../backup/open-store.js'
import type { RevisionSample } from '../backup/segment-header.js'
import type { Store } from '../backup/store.js'

export interface BackupTimes {
  /**
   * The revision ranges that the backup covers since the cluster was last restored or replaced. It
   * has no data for the gaps between them.
   */
  readonly coveredRanges: readonly RevisionRange[]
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

/** Reads the summary of the backup at `location`. Throws CorruptionError or NewerFormatError. */
export async function readBackupTimes(
  location: string,
  environment: StoreDeps,
): Promise<BackupTimes> {
  const store = await openStore(location, environment)
  const chain = await readChain(store)
  const history = lastSegment(chain)?.header.history
  if (history === undefined) return { coveredRanges: [], snapshotRevisions: [], samples: [] }
  const runs = chain.runs.filter((run) => run.segments[0]?.header.history === history)
  const samples: RevisionSample[][] = []
  let totalBytes = 0
  for (const file of runs.flatMap((run) => run.segments).reverse()) {
    totalBytes += file.validSize
    const headerSamples = file.header.sample === undefined ? [] : [file.header.sample]
    samples.unshift(
      totalBytes > scanBytesMax
        ? headerSamples
        : [...headerSamples, ...(await readSamples(store, file))],
    )
  }
  return {
    coveredRanges: coveredRevisionRanges(chain, history),
    snapshotRevisions: runs.flatMap((run) => run.snapshots.map(({ revision }) => revision)),
    samples: samples.flat(),
  }
}

async function readSamples(store: Store, { name, validSize }: Segment): Promise<RevisionSample[]> {
  const samples: RevisionSample[] = []
  await using handle = await store.open(name)
  for await (const { bytes, frames } of readFrameChunks(handle, {
    file: `${store.name}/${name}`,
    end: validSize,
  })) {
    for (const frame of frames) {
      if (frame.kind !== frameKind.sample) continue
      const sample = decodeSample(bytes, frame)
      // Of consecutive samples with the same revision (an idle period), keep only the first and the
      // last.
      if (samples.at(-2)?.revision === sample.revision) samples.pop()
      samples.push(sample)
    }
  }
  return samples
}
