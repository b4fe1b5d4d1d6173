// `toChain` is the only function that determines what a backup can restore. Every command, the
// metrics and the backup agent use its result, most of them through `readChain`:
//
//     store ──► Inventory ──► runs ──► histories and their ranges
//               inventory.ts  runs.ts  ranges.ts
//               reads files   pure     pure
//
// `readChain` reads only a small part of the backup, so it does not see damage inside a snapshot or
// a finished segment. Readers check the bytes that they use. `verifyFiles` reads whole files and
// computes the same result again with what it found.

import type { SnapshotInfo } from '../format/segment-header.js'
import { fileKindOf, type StoredFile } from '../store/file-names.js'
import type { Store } from '../store/store.js'
import { type ClockJump, findClockJumps } from './clock-jumps.js'
import {
  type InspectOptions,
  type Inventory,
  type InventoryOptions,
  inspectFiles,
  readInventory,
} from './inventory.js'
import { findHistories, type History, segmentsOf } from './ranges.js'
import { linkFiles, type Run, type Segment } from './runs.js'

export interface Chain {
  /** The histories with their restorable and lost ranges, oldest first. */
  readonly histories: readonly History[]
  /** The runs of all histories, oldest first. */
  readonly runs: readonly Run[]
  readonly clockJumps: readonly ClockJump[]
  /** Descriptions of the files that are missing or damaged. */
  readonly problems: readonly string[]
  /** All files in the store that are named like backup files. */
  readonly storedFiles: readonly StoredFile[]
  readonly inventory: Inventory
}

/** Reads what the backup can restore. Throws NewerFormatError. */
export const readChain = (store: Store, options?: InventoryOptions): Promise<Chain> =>
  readConsistently(store, async (chain) => chain, options)

/** Reads the files completely, and returns the chain with any damage in them accounted for. */
export const verifyFiles = async (
  store: Store,
  { inventory }: Chain,
  options: InspectOptions,
): Promise<Chain> => toChain(await inspectFiles(store, inventory, options))

export function toChain(inventory: Inventory): Chain {
  const { runs, problems } = linkFiles(inventory)
  const histories = findHistories(runs, inventory)
  // Some lost files, such as the predecessor of the oldest segment, are a problem only if a range
  // depends on them.
  const causes = histories
    .flatMap(({ ranges }) => ranges)
    .flatMap(({ state, cause }) =>
      state === 'missing' || state === 'damaged' ? (cause ?? []) : [],
    )
  return {
    histories,
    runs,
    clockJumps: findClockJumps(segmentsOf(runs)),
    problems: [...new Set([...problems, ...causes])],
    storedFiles: [...inventory.files.values()],
    inventory,
  }
}

/**
 * The limit is high because pruning removes files one by one, and each removal can make an attempt
 * fail.
 */
const maxReadAttempts = 100

/**
 * Reads the chain and passes it to `examine`. Another process may prune or merge files meanwhile,
 * which looks like damage. The function therefore retries if an attempt finds problems or throws,
 * and the files have changed since they were listed.
 */
export async function readConsistently<Result extends Pick<Chain, 'problems'>>(
  store: Store,
  examine: (chain: Chain) => Promise<Result>,
  options?: InventoryOptions,
): Promise<Result> {
  let listing = await store.list()
  for (let attempt = 1; ; attempt++) {
    const reading = readInventory(store, listing, options).then(toChain).then(examine)
    const isIntact = await reading.then(
      ({ problems }) => problems.length === 0,
      () => false,
    )
    if (isIntact || attempt === maxReadAttempts) return reading
    const previous = listing
    listing = await store.list()
    if (!haveFilesChanged(previous, listing)) return reading
  }
}

/** Returns whether a snapshot or segment was removed or has changed, apart from normal growth. */
function haveFilesChanged(before: readonly StoredFile[], after: readonly StoredFile[]): boolean {
  const current = new Map(after.map((file) => [file.name, file]))
  const growing = before.findLast(({ name }) => fileKindOf(name) === 'changes')
  return before.some((file) => {
    const now = current.get(file.name)
    if (now === undefined || now.missingPartName !== file.missingPartName) return true
    return fileKindOf(file.name) === 'changes' && file !== growing && now.size !== file.size
  })
}

export const lastSegment = ({ runs }: Pick<Chain, 'runs'>): Segment | undefined =>
  runs.at(-1)?.segments.at(-1)

/** Returns the highest revision that clients may have seen in any history, even a pruned one. */
export const highestRevisionOf = ({ histories }: Pick<Chain, 'histories'>): number =>
  Math.max(
    0,
    ...histories.flatMap(({ runs, highestRevision }) => [
      highestRevision,
      lastSegment({ runs })?.header.earlierRevision ?? 0,
    ]),
  )

/** A snapshot or segment that will not change any more. */
export interface FinishedFile {
  readonly name: string
  /** The number of valid bytes. */
  readonly size: number
  /** What the backup has recorded about the file, if it is a snapshot. */
  readonly snapshot?: SnapshotInfo
}

export const toFinishedFile = (snapshot: SnapshotInfo): FinishedFile => ({
  name: snapshot.file,
  size: snapshot.size,
  snapshot,
})

/** Returns all snapshots, and all segments except the last one. */
export const finishedFiles = (
  runs: readonly Pick<Run, 'snapshots' | 'segments'>[],
): FinishedFile[] => [
  ...runs.flatMap(({ snapshots }) => snapshots.map(toFinishedFile)),
  ...runs
    .flatMap(({ segments }) => segments.map(({ name, validSize: size }) => ({ name, size })))
    .slice(0, -1),
]
