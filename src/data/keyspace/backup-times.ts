// backup-times.ts: everything that a backup reaches, at one look: which revisions it has, where its
// snapshots are, and when the cluster was seen at which revision. A ruler is drawn from that.

import { decodeSample, lastSegment, readChain, type Segment } from '../backup/chain.js'
import { frameKind, readFrameChunks } from '../backup/frames.js'
import { coverageOf, type RevisionRange } from '../backup/moment.js'
import { openStore, type StoreDeps } from '../backup/open-store.js'
import type { RevisionSample } from '../backup/segment-header.js'
import type { Store } from '../backup/store.js'

export interface BackupTimes {
  /** Of the newest history. Between two of them it has nothing. */
  readonly covered: readonly RevisionRange[]
  /** Revisions of the snapshots. */
  readonly snapshots: readonly number[]
  /** The oldest first. */
  readonly samples: readonly RevisionSample[]
}

/** Of the newest changes, whose times are read. Of older files the beginning tells one. */
const scanBytesMax = 64 * 1024 * 1024

/** Throws CorruptionError and NewerFormatError. */
export async function readBackupTimes(
  location: string,
  environment: StoreDeps,
): Promise<BackupTimes> {
  const store = await openStore(location, environment)
  const chain = await readChain(store)
  const history = lastSegment(chain)?.header.history
  if (history === undefined) return { covered: [], snapshots: [], samples: [] }
  const runs = chain.runs.filter((run) => run.segments[0]?.header.history === history)
  const samples: RevisionSample[][] = []
  let totalBytes = 0
  for (const file of runs.flatMap((run) => run.segments).reverse()) {
    totalBytes += file.end
    const headerSamples = file.header.sample === undefined ? [] : [file.header.sample]
    samples.unshift(
      totalBytes > scanBytesMax
        ? headerSamples
        : [...headerSamples, ...(await readSamples(store, file))],
    )
  }
  return {
    covered: coverageOf(chain, history),
    snapshots: runs.flatMap((run) => run.snapshots.map(({ revision }) => revision)),
    samples: samples.flat(),
  }
}

async function readSamples(store: Store, { name, end }: Segment): Promise<RevisionSample[]> {
  const samples: RevisionSample[] = []
  await using handle = await store.open(name)
  for await (const { bytes, frames } of readFrameChunks(handle, {
    file: `${store.name}/${name}`,
    end,
  })) {
    for (const frame of frames) {
      if (frame.kind !== frameKind.sample) continue
      const sample = decodeSample(bytes, frame)
      // A silent night is told by its two ends.
      if (samples.at(-2)?.revision === sample.revision) samples.pop()
      samples.push(sample)
    }
  }
  return samples
}
