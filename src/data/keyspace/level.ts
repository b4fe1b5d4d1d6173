// level.ts: PREFIX as a level of names, which is how new commands read it: `/app` is the key `/app`
// and everything below `/app/`, and never `/application`.
//
// Names end before a separator. One at the very beginning of a name belongs to it, because keys
// mostly begin with one and a level whose only name is empty would tell nothing:
//
//     /app/db/host     on the level of all keys:  /app/
//                      below /app:                db/
import { type KeyRange, prefixRange } from '../../connection/key-range.js'
import { type Level, SourceError } from './source.js'

export type { Level }

/** What the names of the level have in front of them. */
export function basis({ prefix, separator }: Level): Buffer {
  const isWhole = prefix.length === 0 || endsWith(prefix, separator)
  return isWhole ? prefix : Buffer.concat([prefix, separator])
}

/** The keys of the level, in key order: the one that is called like it, and those below it. */
export function rangesOf(level: Level): KeyRange[] {
  const below = basis(level)
  const itself = { key: level.prefix, range_end: Buffer.alloc(0) }
  return below === level.prefix ? [prefixRange(below)] : [itself, prefixRange(below)]
}

export const isWithin = (key: Buffer, level: Level): boolean =>
  key.equals(level.prefix) || startsWith(key, basis(level))

/** Where the name that begins at `at` ends, its separator included; undefined: with the key. */
export function nameEnd(key: Buffer, at: number, separator: Buffer): number | undefined {
  const first = startsWith(key, separator, at) ? at + separator.length : at
  const found = key.indexOf(separator, first)
  return found < 0 ? undefined : found + separator.length
}

export const startsWith = (bytes: Buffer, start: Buffer, at = 0): boolean =>
  bytes.length - at >= start.length &&
  bytes.compare(start, 0, start.length, at, at + start.length) === 0

const endsWith = (bytes: Buffer, end: Buffer): boolean =>
  bytes.length >= end.length && startsWith(bytes, end, bytes.length - end.length)

/**
 * Where keys go that stand below `from`: to `new` as to `new/`, so that no name runs into another.
 *
 *     app -> new      app/a becomes new/a
 *     app/ -> new     the same, and `app` itself stays out
 *     (all) -> new    app/a becomes new/app/a
 */
export function newBasis(from: Buffer, to: Buffer, separator: Buffer): Buffer {
  const isBelow = from.length === 0 || endsWith(from, separator)
  if (isBelow && to.length > 0) return basis({ prefix: to, separator })
  const isOpen = !isBelow && to.length > separator.length && endsWith(to, separator)
  return isOpen ? to.subarray(0, -separator.length) : to
}

/** The part of a level that a source knows. @throws SourceError if it knows nothing of it */
export function knownPart(source: { name: string; level?: Level }, asked: Level): Level {
  const { name, level: known } = source
  if (known === undefined || isBelow(asked, known)) return asked
  if (isBelow(known, asked)) return known
  const [there, missing] = [known, asked].map(({ prefix }) => JSON.stringify(prefix.toString()))
  throw new SourceError(`${name} is an export of ${there}, and does not say what is in ${missing}`)
}

const isBelow = (inner: Level, outer: Level): boolean =>
  startsWith(basis(inner), basis(outer)) &&
  (basis(inner) === inner.prefix || isWithin(inner.prefix, outer))
