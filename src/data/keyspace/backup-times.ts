// backup-times.ts: everything that a backup reaches, at one look: which revisions it has, where its
// snapshots are, and when the cluster was seen at which revision. A ruler is drawn from that.
import type { Heard } from '../backup/begin.js'
import { type ChangesFile, heardIn, lastFile, readChain } from '../backup/chain.js'
import { frameKind, readPieces } from '../backup/frames.js'
import { type Coverage, coverageOf } from '../backup/moment.js'
import { type Surroundings, storeAt } from '../backup/place.js'
import type { Store } from '../backup/store.js'

export interface BackupTimes {
  /** Of the newest history. Between two of them it has nothing. */
  readonly covered: readonly Coverage[]
  /** Revisions of the snapshots. */
  readonly snapshots: readonly number[]
  /** The oldest first. */
  readonly heard: readonly Heard[]
}

/** Of the newest changes, whose times are read. Of older files the beginning tells one. */
const bytesMax = 64 * 1024 * 1024

/** Throws CorruptionError and NewerFormatError. */
export async function backupTimes(place: string, around: Surroundings): Promise<BackupTimes> {
  const store = await storeAt(place, around)
  const chain = await readChain(store)
  const history = lastFile(chain)?.begin.history
  if (history === undefined) return { covered: [], snapshots: [], heard: [] }
  const runs = chain.runs.filter((run) => run.files[0]?.begin.history === history)
  const heard: Heard[][] = []
  let size = 0
  for (const file of runs.flatMap((run) => run.files).reverse()) {
    size += file.end
    const first = file.begin.heard === undefined ? [] : [file.begin.heard]
    heard.unshift(size > bytesMax ? first : [...first, ...(await heardOf(store, file))])
  }
  return {
    covered: coverageOf(chain, history),
    snapshots: runs.flatMap((run) => run.snapshots.map(({ revision }) => revision)),
    heard: heard.flat(),
  }
}

async function heardOf(store: Store, { name, end }: ChangesFile): Promise<Heard[]> {
  const found: Heard[] = []
  await using handle = await store.open(name)
  for await (const { bytes, frames } of readPieces(handle, {
    file: `${store.name}/${name}`,
    end,
  })) {
    for (const frame of frames) {
      if (frame.kind !== frameKind.heard) continue
      const heard = heardIn(bytes, frame)
      // A silent night is told by its two ends.
      if (found.at(-2)?.revision === heard.revision) found.pop()
      found.push(heard)
    }
  }
  return found
}
