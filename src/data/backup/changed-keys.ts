// changed-keys.ts: which keys were changed between two revisions of a backup, so that these two can
// be compared by them alone. Of a finished file its index tells them: the changes of hours need not
// be read.
import type { Change } from '../../protocol/etcd/pair.js'
import { keyAt } from '../snapshot/history.js'
import { type Interval, isInside } from '../snapshot/interval.js'
import { BrokenListError } from '../snapshot/newest.js'
import type { ChangesFile, Run } from './chain.js'
import { openIndex } from './key-index.js'
import { lastOf } from './moment.js'
import { changeAt, changeBlocks, revisionAt } from './records.js'
import type { Store } from './store.js'

interface Wanted {
  readonly interval: Interval
  /** The first change that counts is of the next revision. */
  readonly after: number
  readonly to: number
  readonly keysMax: number
}

/**
 * With a character for each byte. Undefined: the backup does not have all of the changes, or they
 * are of more keys.
 */
export async function changedKeys(
  store: Store,
  runs: readonly Run[],
  wanted: Wanted,
): Promise<ReadonlySet<string> | undefined> {
  const { after, to, keysMax } = wanted
  const found = new Set<string>()
  const files = filesBetween(runs, wanted)
  if (files === undefined) return after < to ? undefined : found
  for (const file of files) {
    for await (const key of keysIn(store, file, wanted)) {
      found.add(key)
      if (found.size > keysMax) return undefined
    }
  }
  return found
}

/** Those with the changes behind one revision and up to another. Undefined: some are missing. */
export function filesBetween(
  runs: readonly Run[],
  { after, to }: Pick<Wanted, 'after' | 'to'>,
): readonly ChangesFile[] | undefined {
  const run = runs.find((one) => (one.files[0]?.begin.after ?? to) <= after && lastOf(one) >= to)
  return run?.files.filter((file) => file.last > after && file.begin.after < to)
}

/** The changes themselves, by revision. */
export async function* changesBetween(
  store: Store,
  files: readonly ChangesFile[],
  { interval, after, to }: Omit<Wanted, 'keysMax'>,
): AsyncGenerator<readonly Change[], void, undefined> {
  for (const file of files) {
    const records = { file: `${store.name}/${file.name}` }
    for await (const block of changeBlocks(store, file, { after, place: 0 })) {
      const changes: Change[] = []
      for (let at = 0; at < block.count; at++) {
        if (revisionAt(block, at) > to) return yield changes
        if (isInside(block.bytes, keyAt(records, block, at), interval)) {
          changes.push(changeAt(block, at))
        }
      }
      yield changes
    }
  }
}

async function* keysIn(
  store: Store,
  file: ChangesFile,
  { interval, after, to }: Wanted,
): AsyncGenerator<string, void, undefined> {
  const { name, begin, end, last } = file
  // An index does not say when a key was deleted.
  const isWhole = begin.after >= after && last <= to
  const index = isWhole ? await openIndex(store, { name, size: end }) : undefined
  try {
    if (index !== undefined) return yield* index.keys(interval)
  } catch (error) {
    if (!(error instanceof BrokenListError)) throw error
  } finally {
    await index?.close()
  }
  for await (const changes of changesBetween(store, [file], { interval, after, to })) {
    for (const { pair } of changes) yield pair.key.toString('latin1')
  }
}
