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

interface DirectoryUsage {
  /** The entries, by default largest first. */
  readonly entries: readonly EntryUsage[]
  /** The number of later entries that were omitted to stay within the limit. */
  readonly omittedCount: number
  readonly total: EntryUsage
}

/**
 * The default limit on entries, more than a user would read. A directory may have millions, and
 * each one takes memory.
 */
export const entriesMaxDefault = 100_000

/** The size by which entries are ordered. */
export const totalBytes = ({ bytes, pastBytes = 0 }: EntryUsage): number => bytes + pastBytes

interface UsageOptions {
  readonly depthMax: number
  readonly entriesMax?: number
  /** An order that takes precedence over the size. */
  readonly compare?: ((a: EntryUsage, b: EntryUsage) => number) | undefined
  /** Selects the entries before the limit applies. The total includes all of them. */
  readonly isWanted?: ((entry: EntryUsage) => boolean) | undefined
}

/** Sums the space used by the keys below `directory`, for each entry down to `depthMax`. */
export async function measureDirectory(
  source: Pick<Source, 'usage'>,
  directory: KeyDirectory,
  { depthMax, entriesMax = entriesMaxDefault, compare, isWanted }: UsageOptions,
): Promise<DirectoryUsage> {
  const base = childPrefix(directory)
  const total = emptyUsage(base, { nameOffset: 0, isDirectory: true })
  const largest = new LargestEntries(entriesMax, { compare, isWanted })
  /**
   * The subdirectories that contain the last key, outermost first, each with its full key prefix.
   */
  const ancestors: { usage: EntryUsage; prefix: Buffer }[] = []
  for await (const keys of source.usage(prefixRange(base))) {
    for (let from = 0; from < keys.length; ) {
      const key = keys[from]?.key ?? base
      for (
        let last = ancestors.at(-1);
        last && !startsWith(key, last.prefix);
        last = ancestors.at(-1)
      ) {
        largest.add(last.usage)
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
          largest.add(addUsage(usage, keys, from, to))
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
  }
  for (const { usage } of ancestors) largest.add(usage)
  return { ...largest.sorted(), total }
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

/**
 * Keeps the largest entries. It collects up to twice the limit and then discards the smaller half.
 */
class LargestEntries {
  readonly #max: number
  readonly #selection: Pick<UsageOptions, 'compare' | 'isWanted'>
  #entries: EntryUsage[] = []
  #omittedCount = 0

  constructor(max: number, selection: Pick<UsageOptions, 'compare' | 'isWanted'>) {
    this.#max = max
    this.#selection = selection
  }

  add(entry: EntryUsage): void {
    if (this.#selection.isWanted?.(entry) === false) return
    this.#entries.push(entry)
    if (this.#entries.length >= 2 * this.#max) this.sorted()
  }

  sorted(): Omit<DirectoryUsage, 'total'> {
    const { compare } = this.#selection
    this.#entries.sort(
      (a, b) => compare?.(a, b) || totalBytes(b) - totalBytes(a) || Buffer.compare(a.path, b.path),
    )
    this.#omittedCount += Math.max(0, this.#entries.length - this.#max)
    this.#entries = this.#entries.slice(0, this.#max)
    return { entries: this.#entries, omittedCount: this.#omittedCount }
  }
}
