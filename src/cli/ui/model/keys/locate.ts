// This module resolves a path that the user has typed to the directory and the key to show.

import { isPermissionDenied } from '../../../../connection/auth/login.js'
import type { KeyDirectory, Source } from '../../../../data/keyspace/sources/source.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import { directoryOfKey } from '../format.js'
import type { DirectoryEntry, PathLocation } from '../protocol.js'

/** Any path that is not a key is a directory, even if it has no keys. */
export async function locatePath(
  source: Source,
  path: string,
  readablePaths: readonly DirectoryEntry[] = [],
): Promise<PathLocation> {
  const kvs = path === '' ? [] : await source.get([argToBytes(path)]).catch(ignoreDenial)
  const key = kvs?.[0] && path
  const isListed = (name: string) => readablePaths.some((it) => it.isDirectory && it.path === name)
  const isGranted = isListed(path) && !isListed(`${path}/`)
  // A key that is named like a directory is listed in that directory.
  if (isGranted || path === '' || path.endsWith('/')) return { prefix: path, key }
  return { prefix: key === undefined ? `${path}/` : directoryOfKey(key, readablePaths), key }
}

/** The UIs show exactly the keys that start with `prefix`, also if it has no final slash. */
export const toDirectory = (prefix: string): KeyDirectory => ({
  prefix: argToBytes(prefix),
  separator: Buffer.from('/'),
  isExact: true,
})

export function ignoreDenial(error: unknown): undefined {
  if (isPermissionDenied(error)) return undefined
  throw error
}
