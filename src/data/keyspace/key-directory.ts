// This module treats a key prefix as a directory, which is how tsctl's own commands (those that
// etcdctl lacks) interpret PREFIX: `/app` means the key `/app` and everything below `/app/`, but
// never `/application`.
//
// Keys are split into path segments at a separator. A separator at the very start of a segment
// belongs to that segment. Without this rule, the root directory would list a single entry with an
// empty name, because most keys start with a separator. The key `/app/db/host` appears as these
// entries:
//
//     directory    entry
//     (root)       /app/
//     /app         db/
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { type KeyDirectory, SourceError } from './sources/source.js'

export type { KeyDirectory }

/**
 * Returns the prefix that all keys below the directory share: its own prefix with a trailing
 * separator, or an empty buffer for the root.
 */
export function childPrefix({ prefix, separator, isExact }: KeyDirectory): Buffer {
  const needsNoSeparator = isExact || prefix.length === 0 || endsWith(prefix, separator)
  return needsNoSeparator ? prefix : Buffer.concat([prefix, separator])
}

/**
 * Returns the key ranges of the directory in key order: the key with the directory's own name, then
 * the keys below it. The first is omitted if the prefix is empty or ends with the separator.
 */
export function directoryRanges(directory: KeyDirectory): KeyRange[] {
  const prefixBelow = childPrefix(directory)
  const ownKey = { key: directory.prefix, range_end: Buffer.alloc(0) }
  return prefixBelow === directory.prefix
    ? [prefixRange(prefixBelow)]
    : [ownKey, prefixRange(prefixBelow)]
}

/** Returns whether `key` is the directory's own key or lies below it. */
export const isInDirectory = (key: Buffer, directory: KeyDirectory): boolean =>
  key.equals(directory.prefix) || startsWith(key, childPrefix(directory))

/**
 * Returns the end of the path segment that starts at `offset`, including its separator, or
 * undefined if the segment runs to the end of the key.
 */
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
 * Returns the prefix that replaces `from` when keys are copied to `to`. A trailing separator is
 * added to or removed from `to` to match `from`, so `new` and `new/` name the same destination, and
 * `app/a` never becomes `newa`:
 *
 *     from     to     effect
 *     app      new    app/a becomes new/a
 *     app/     new    the same, but the key `app` itself is not included
 *     (empty)  new    app/a becomes new/app/a
 */
export function destinationPrefix(from: Buffer, to: Buffer, separator: Buffer): Buffer {
  const fromEndsAtSegment = from.length === 0 || endsWith(from, separator)
  if (fromEndsAtSegment && to.length > 0) return childPrefix({ prefix: to, separator })
  const hasExtraSeparator =
    !fromEndsAtSegment && to.length > separator.length && endsWith(to, separator)
  return hasExtraSeparator ? to.subarray(0, -separator.length) : to
}

/**
 * Returns the part of the `requested` directory that `source` covers; an export covers only one
 * directory. Throws SourceError if the two do not overlap.
 */
export function coveredDirectory(
  source: { name: string; directory?: KeyDirectory; isExport?: boolean },
  requested: KeyDirectory,
): KeyDirectory {
  const { name, directory: covered } = source
  if (covered === undefined || isSubdirectory(requested, covered)) return requested
  if (isSubdirectory(covered, requested)) return covered
  const [coveredText, requestedText] = [covered, requested].map(({ prefix }) =>
    JSON.stringify(prefix.toString()),
  )
  throw new SourceError(
    source.isExport === false
      ? `the prefix given for the keys of ${name} is ${coveredText}, ` +
          `but the requested prefix is ${requestedText}; make the two match`
      : `${name} is an export of ${coveredText}, and does not cover ${requestedText}`,
  )
}

const isSubdirectory = (inner: KeyDirectory, outer: KeyDirectory): boolean =>
  startsWith(childPrefix(inner), childPrefix(outer)) &&
  (childPrefix(inner) === inner.prefix || isInDirectory(inner.prefix, outer))

/** `job:1` is below `job:`, which ends with punctuation, but `/jobs/10` is not below `/jobs/1`. */
export const endsWithPunctuation = (prefix: Buffer): boolean =>
  /[\p{P}\p{S}]$/u.test(`${prefix}`.replaceAll('\ufffd', 'x'))
