// This module resolves a path that the user has typed to the directory and the key to show.

import { isPermissionDenied } from '../../../../connection/auth/login.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { prefixRange } from '../../../../protocol/etcd/key-range.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import { splitKey } from '../format.js'
import type { PathLocation } from '../protocol.js'

/** Returns undefined if `path` is neither a key nor a directory that the user may read. */
export async function locatePath(source: Source, path: string): Promise<PathLocation | undefined> {
  const [kv] = (await source.get([argToBytes(path)]).catch(ignoreDenial)) ?? []
  const prefix = withTrailingSlash(path)
  // A key that is named like a directory is listed in that directory.
  if (kv !== undefined) return { prefix: prefix === path ? prefix : splitKey(path)[0], key: path }
  const range = prefixRange(argToBytes(prefix))
  const [count] = (await source.countKeys([range]).catch(ignoreDenial)) ?? []
  return count ? { prefix, key: undefined } : undefined
}

export const withTrailingSlash = (path: string): string =>
  path === '' || path.endsWith('/') ? path : `${path}/`

export function ignoreDenial(error: unknown): undefined {
  if (isPermissionDenied(error)) return undefined
  throw error
}
