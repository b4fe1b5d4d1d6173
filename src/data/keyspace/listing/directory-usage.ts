// This module computes the space used by each entry of a key directory, and of its subdirectories
// down to a given depth, like `du`. Keys arrive in order, so an entry's total is final as soon as a
// key outside it appears.
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { childPrefix, type KeyDirectory, segmentEnd, startsWith } from '../key-directory.js'
import type { KeyUsage, Source } from '../sources/source.js'

export interface EntryUsage {
  /** The path relative to the directory. That of a subdirectory ends with the separator. */
  readonly path: Buffer
  /** The offset in `path` at which the entry's own name starts. Its parent's path precedes that. */
  readonly nameOffset: number
  /** A key can also end with the separator, and then has the same path as its directory. */
  readonly isDirectory: boolean
  keyCount: number
  bytes: number
  /**
   * The size of older revisions and deleted keys, or undefined if the source has only the current
   * state.
   */
  pastBytes: number | undefined
}

/** The size by which entries are ordered. */
export const totalBytes = ({ bytes, pastBytes = 0 }: EntryUsage): number => bytes + pastBytes

type UsageSource = Pick<Source, 'usage'>

/**
 * Sums the space used by the keys below `directory`, for each entry down to `depthMax`. `total` is
 * final after the last batch, but shows at once whether the source has `pastBytes`.
 */
export async function measureEntries(
  source: UsageSource,
  directory: KeyDirectory,
  depthMax: number,
) {
  const total = emptyUsage(childPrefix(directory), { nameOffset: 0, isDirectory: true })
  const rest = sumEntries(source, directory, { depthMax, total })
  const first = await rest.next()
  async function* batches(): AsyncGenerator<readonly EntryUsage[]> {
    try {
      if (!first.done) yield first.value
      yield* rest
    } finally {
      await rest.return()
    }
  }
  return { batches: batches(), total }
}

/** Like `measureEntries`, but returns only the `entriesMax` largest entries, largest first. */
export async function measureDirectory(
  source: UsageSource,
  directory: KeyDirectory,
  { depthMax, entriesMax = Infinity }: { depthMax: number; entriesMax?: number },
): Promise<{ entries: readonly EntryUsage[]; total: EntryUsage }> {
  const { batches, total } = await measureEntries(source, directory, depthMax)
  const largest = (all: EntryUsage[]) =>
    all.sort((a, b) => totalBytes(b) - totalBytes(a) || a.path.compare(b.path)).slice(0, entriesMax)
  let entries: EntryUsage[] = []
  for await (const batch of batches)
    for (const entry of batch) if (entries.push(entry) >= 2 * entriesMax) entries = largest(entries)
  return { entries: largest(entries), total }
}

/** Yields the entries as they become final, so a directory follows its contents. */
async function* sumEntries(
  source: UsageSource,
  directory: KeyDirectory,
  { depthMax, total }: { depthMax: number; total: EntryUsage },
): AsyncGenerator<readonly EntryUsage[], void> {
  const base = childPrefix(directory)
  /**
   * The subdirectories that contain the last key, outermost first, each with its full key prefix.
   */
  const ancestors: { usage: EntryUsage; prefix: Buffer }[] = []
  for await (const keys of source.usage(prefixRange(base))) {
    const entries: EntryUsage[] = []
    for (let from = 0; from < keys.length; ) {
      const key = keys[from]?.key ?? base
      for (
        let last = ancestors.at(-1);
        last && !startsWith(key, last.prefix);
        last = ancestors.at(-1)
      ) {
        entries.push(last.usage)
        ancestors.pop()
      }
      let to = from + 1
      let at = ancestors.at(-1)?.prefix.length ?? base.length
      while (ancestors.length < depthMax) {
        const end = segmentEnd(key, at, directory.separator)
        const usage = emptyUsage(Buffer.from(key.subarray(base.length, end)), {
          nameOffset: at - base.length,
          isDirectory: end !== undefined,
        })
        if (end === undefined) {
          entries.push(addUsage(usage, keys, from, to))
          break
        }
        ancestors.push({ usage, prefix: Buffer.from(key.subarray(0, end)) })
        at = end
      }
      const deepest = ancestors[depthMax - 1]
      if (deepest !== undefined) to = endOfPrefix(keys, from, deepest.prefix)
      for (const { usage } of ancestors) addUsage(usage, keys, from, to)
      addUsage(total, keys, from, to)
      from = to
    }
    if (keys.length > 0) yield entries
  }
  yield ancestors.map(({ usage }) => usage)
}

/**
 * Returns the index after the last of `keys` that starts with `prefix`. The key at index `first`
 * must start with it. The keys are sorted, so an exponential search skips most of them.
 */
function endOfPrefix(keys: readonly KeyUsage[], first: number, prefix: Buffer): number {
  let end = first + 1
  for (let step = 1; step > 0; ) {
    const last = keys[end + step - 1]
    const hasPrefix = last !== undefined && startsWith(last.key, prefix)
    if (hasPrefix) end += step
    step = hasPrefix ? step * 2 : step >> 1
  }
  return end
}

const emptyUsage = (
  path: Buffer,
  { nameOffset, isDirectory }: Pick<EntryUsage, 'nameOffset' | 'isDirectory'>,
): EntryUsage => ({
  path,
  nameOffset,
  isDirectory,
  keyCount: 0,
  bytes: 0,
  pastBytes: undefined,
})

function addUsage(
  entry: EntryUsage,
  keys: readonly KeyUsage[],
  from: number,
  to: number,
): EntryUsage {
  for (let at = from; at < to; at++) {
    const usage = keys[at]
    if (usage === undefined) break
    if (usage.isDeleted !== true) entry.keyCount++
    entry.bytes += usage.sizeBytes
    if (usage.pastBytes !== undefined) entry.pastBytes = (entry.pastBytes ?? 0) + usage.pastBytes
  }
  return entry
}
