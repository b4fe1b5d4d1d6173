// This module applies --to-prefix to a file that is not an export, and so has no prefix of its own.
import type { ImportEntry, WrittenName } from '../../documents/document.js'
import { childPrefix, type KeyDirectory, startsWith } from '../key-directory.js'

/** Returns the directory that the keys are imported into. An empty `toPrefix` means the root. */
export const destinationDirectory = (toPrefix: Buffer, separator: Buffer): KeyDirectory => ({
  prefix: childPrefix({ prefix: toPrefix, separator }),
  separator,
})

/** Joins the directory and a key with one separator: both `a` and `/a` become `/copy/a`. */
export function keyBelow({ prefix, separator }: KeyDirectory, key: Buffer): Buffer {
  if (prefix.length === 0) return key
  return Buffer.concat([prefix, startsWith(key, separator) ? key.subarray(separator.length) : key])
}

/**
 * Returns the first of the top-level names of a file that is a whole key: it spells out the prefix
 * of `directory`, as `/shop/mode`, `shop/mode` and `/shop` do for `/shop/`. The name `shop` is an
 * ordinary setting or section, and next to it `shop/mode` is the only way to name a key below it.
 */
export function findWholeKey(
  names: readonly WrittenName[],
  directory: KeyDirectory,
): WrittenName | undefined {
  const separator = `${directory.separator}`
  const stripSeparator = (path: string): string =>
    path.startsWith(separator) ? path.slice(separator.length) : path
  const prefix = stripSeparator(`${directory.prefix}`)
  if (prefix === '') return undefined
  const hasOwnName = names.some(({ name }) => name + separator === prefix)
  return names.find(({ name }) =>
    name.startsWith(separator)
      ? stripSeparator(name + separator).startsWith(prefix)
      : !hasOwnName && name.startsWith(prefix),
  )
}

/**
 * A key of a file whose author may have meant `otherKey`. That is a likely mistake only if a plan
 * creates `key` and deletes `otherKey`.
 */
export interface AmbiguousKey {
  readonly key: Buffer
  readonly otherKey: Buffer
  readonly line: number
  readonly cause: string
  /** Whether both keys look the same. The deletion is then a mistake even if `key` exists. */
  readonly isLookalike?: boolean
  readonly repeatsPrefix?: boolean
}

/**
 * Returns the keys of `entries` if all of them repeat the prefix, as `/shop/shop/mode` does. Such a
 * file holds whole keys, or its only section has the name of the prefix by chance.
 */
export function findRepeatedPrefix(
  entries: readonly ImportEntry[],
  directory: KeyDirectory,
): AmbiguousKey[] {
  const { prefix } = directory
  const doubledPrefix = keyBelow(directory, prefix)
  if (doubledPrefix.equals(prefix) || !entries.every(({ key }) => startsWith(key, doubledPrefix)))
    return []
  return entries.map(({ key, line }) => ({
    key,
    otherKey: Buffer.concat([prefix, key.subarray(doubledPrefix.length)]),
    line,
    cause: 'the names already start with the prefix, so --to-prefix would add that prefix twice',
    repeatsPrefix: true,
  }))
}
