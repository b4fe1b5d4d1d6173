// This module lets `export --manifest` work for a user who may read only some keys. The export
// tries several locations, because it does not know the API server's --etcd-prefix.

import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { displayText } from '../../../protocol/etcd/quote.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { wellKnownRoots } from '../../kubernetes/recognize.js'
import { directoryRanges } from '../key-directory.js'
import type { KeyDirectory, Source } from '../sources/source.js'
import { SourceError } from '../sources/source.js'
import type { ExportNotices, KeyLookup } from './scope.js'

/** Returns the result of `read`, or undefined if the user lacks the permission for it. */
async function ifPermitted<Result>(read: Promise<Result>): Promise<Result | undefined> {
  try {
    return await read
  } catch (error) {
    if (isEtcdError(error, 'permissionDenied')) return undefined
    throw error
  }
}

/** Like `get`, for keys that the user did not ask for. One that is not permitted is absent. */
export async function getIfPermitted(
  state: KeyLookup,
  keys: readonly Buffer[],
): Promise<(KeyValueView | undefined)[]> {
  const all = await ifPermitted(state.get(keys))
  if (all !== undefined) return all
  const kvs: (KeyValueView | undefined)[] = []
  for (const key of keys) kvs.push((await ifPermitted(state.get([key])))?.[0])
  return kvs
}

/** Returns the first of `keys` that exists. */
export const getFirst = async (state: KeyLookup, keys: readonly Buffer[]) =>
  (await getIfPermitted(state, keys)).find((kv) => kv !== undefined)

/** Returns those of an object's possible keys that the user may read, and fails if none is. */
export async function requirePermittedKeys(
  state: KeyLookup,
  { label, keys }: { label: string; keys: readonly Buffer[] },
): Promise<Buffer[]> {
  const permitted: Buffer[] = []
  for (const key of keys) if (await ifPermitted(state.get([key]))) permitted.push(key)
  if (permitted.length > 0) return permitted
  const location = keys.map(displayText).join(' or ')
  throw new SourceError(`${label} cannot be read: the user has no permission for ${location}`)
}

/** Without a prefix, a user who may not read all keys gets the well-known root that is readable. */
export async function choosePermittedDirectory(
  notices: ExportNotices,
  source: Source,
  directory: KeyDirectory,
): Promise<KeyDirectory> {
  const isPermitted = async (candidate: KeyDirectory): Promise<boolean> =>
    (await ifPermitted(source.countKeys(directoryRanges(candidate)))) !== undefined
  if (directory.prefix.length > 0 || (await isPermitted(directory))) return directory
  const prefixes = wellKnownRoots.map((root) => `${root}/`)
  for (const prefix of prefixes) {
    const candidate = { prefix: Buffer.from(prefix), separator: Buffer.from('/') }
    if (!(await isPermitted(candidate))) continue
    notices.warning(`reading only ${prefix}, because the user may not read the whole keyspace`)
    return candidate
  }
  throw new SourceError(
    `the user has no permission to read all keys below ${prefixes.join(' or ')}; ` +
      "grant it, or give the API server's --etcd-prefix as the first argument",
  )
}
