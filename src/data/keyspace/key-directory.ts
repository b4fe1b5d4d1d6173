// level.ts: PREFIX as a level of names, which is how new commands read it: `/app` is the key `/app`
// and everything below `/app/`, and never `/application`.
//
// Names end before a separator. One at the very beginning of a name belongs to it, because keys
// mostly begin with one and a level whose only name is empty would tell nothing:
//
//     /app/db/host     on the level of all keys:  /app/
//                      below /app:                db/
import { type KeyRange, prefixRange } from '../../connection/key-range.js'
import { type KeyDirectory, SourceError } from './source.js'

export type { KeyDirectory }

/** What the names of the level have in front of them. */
export function childPrefix({ prefix, separator }: KeyDirectory): Buffer {
  const needsNoSeparator = prefix.length === 0 || endsWith(prefix, separator)
  return needsNoSeparator ? prefix : Buffer.concat([prefix, separator])
}

/** The keys of the level, in key order: the one that is called like it, and those below it. */
export function directoryRanges(directory: KeyDirectory): KeyRange[] {
  const prefixBelow = childPrefix(directory)
  const ownKey = { key: directory.prefix, range_end: Buffer.alloc(0) }
  return prefixBelow === directory.prefix
    ? [prefixRange(prefixBelow)]
    : [ownKey, prefixRange(prefixBelow)]
}

export const isInDirectory = (key: Buffer, directory: KeyDirectory): boolean =>
  key.equals(directory.prefix) || startsWith(key, childPrefix(directory))

/** Where the name that begins at `at` ends, its separator included; undefined: with the key. */
export function segmentEnd(key: Buffer, offset: number, separator: Buffer): number | undefined {
  const searchStart = startsWith(key, separator, offset) ? offset + separator.length : offset
  const index = key.indexOf(separator, searchStart)
  return index < 0 ? undefined : index + separator.length
}

export const startsWith = (bytes: Buffer, start: Buffer, offset = 0): boolean =>
  bytes.length - offset >= start.length &&
  bytes.compare(start, 0, start.length, offset, offset + start.length) === 0

const endsWith = (bytes: Buffer, end: Buffer): boolean =>
  bytes.length >= end.length && startsWith(bytes, end, bytes.length - end.length)

/**
 * Where keys go that stand below `from`: to `new` as to `new/`, so that no name runs into another.
 *
 *     app -> new      app/a becomes new/a
 *     app/ -> new     the same, and `app` itself stays out
 *     (all) -> new    app/a becomes new/app/a
 */
export function destinationPrefix(from: Buffer, to: Buffer, separator: Buffer): Buffer {
  const fromEndsAtSegment = from.length === 0 || endsWith(from, separator)
  if (fromEndsAtSegment && to.length > 0) return childPrefix({ prefix: to, separator })
  const hasExtraSeparator =
    !fromEndsAtSegment && to.length > separator.length && endsWith(to, separator)
  return hasExtraSeparator ? to.subarray(0, -separator.length) : to
}

/** The part of a level that a source knows. @throws SourceError if it knows nothing of it */
export function coveredDirectory(
  source: { name: string; directory?: KeyDirectory },
  requested: KeyDirectory,
): KeyDirectory {
  const { name, directory: covered } = source
  if (covered === undefined || isSubdirectory(requested, covered)) return requested
  if (isSubdirectory(covered, requested)) return covered
  const [coveredText, requestedText] = [covered, requested].map(({ prefix }) =>
    JSON.stringify(prefix.toString()),
  )
  throw new SourceError(
    `${name} is an export of ${coveredText}, and does not say what is in ${requestedText}`,
  )
}

const isSubdirectory = (inner: KeyDirectory, outer: KeyDirectory): boolean =>
  startsWith(childPrefix(inner), childPrefix(outer)) &&
  (childPrefix(inner) === inner.prefix || isInDirectory(inner.prefix, outer))
