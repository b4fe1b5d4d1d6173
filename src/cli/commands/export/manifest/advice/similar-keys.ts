// This module finds the keys that a user may have meant by one that names no object. Not every key
// can be derived from its resource: Services are below `services/specs`, and Nodes below `minions`.

import { findDeletedKeys } from '../../../../../data/keyspace/deleted/deleted-keys.js'
import { directoryRanges } from '../../../../../data/keyspace/key-directory.js'
import { type ExportScope, possibleRoots } from '../../../../../data/keyspace/kubernetes/scope.js'
import { SourceError } from '../../../../../data/keyspace/sources/source.js'
import { prefixRange } from '../../../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../../../protocol/etcd/rpc-errors.js'
import type { ManifestExportOptions } from '../options.js'

const similarKeysMax = 5

interface SimilarKeysQuery {
  readonly options: ManifestExportOptions
  /** The present time in milliseconds since the Unix epoch. */
  readonly now: number
}

/**
 * Returns the keys or prefixes that end like the requested one, and have the most path segments in
 * common with it. With --deleted, only deleted keys are searched.
 */
export async function findSimilarKeys(
  scope: ExportScope,
  query: SimilarKeysQuery,
): Promise<Buffer[]> {
  const { directory, namespace, definition } = query.options
  const [root, ...descendants] = possibleRoots(directory.prefix)
  const isKey = directory.prefix.length > 0 && namespace === undefined && definition === undefined
  if (!isKey || descendants.length === 0) return []
  const wanted = `${directory.prefix}`.replace(/\/$/, '').split('/')
  let best = { score: 0, paths: new Set<string>() }
  try {
    // The key is spelled correctly if it exists.
    for (const range of directoryRanges(directory)) {
      for await (const batch of scope.source.keyValues(range, { detail: 'keys' }))
        if (batch.length > 0) return []
    }
    for await (const keys of readKeys(scope, Buffer.from(`${root}/`), query)) {
      for (const key of keys) {
        const segments = `${key}`.split('/')
        const path = segments.slice(0, segments.lastIndexOf(wanted.at(-1) ?? '') + 1)
        if (path.length === 0) continue
        const score = countEqual(path, wanted) + countEqual(path.toReversed(), wanted.toReversed())
        if (score > best.score) best = { score, paths: new Set() }
        if (score === best.score && best.paths.size < similarKeysMax) best.paths.add(path.join('/'))
      }
    }
  } catch (error) {
    // The search only adds to another error, which its own failure must not replace.
    if (!(error instanceof SourceError || isEtcdError(error, 'permissionDenied'))) throw error
  }
  return [...best.paths].map((path) => Buffer.from(path))
}

async function* readKeys(
  { source, directory }: ExportScope,
  prefix: Buffer,
  { options: { deleted }, now }: SimilarKeysQuery,
): AsyncIterable<readonly Buffer[]> {
  if (deleted === undefined) {
    for await (const batch of source.keyValues(prefixRange(prefix), { detail: 'keys' }))
      yield batch.map(({ key }) => key)
    return
  }
  const query = { directory: { ...directory, prefix }, since: deleted.since, now }
  const deletedKeys = await findDeletedKeys(source, { ...query, withValues: false })
  for await (const batch of deletedKeys.read()) yield batch.map(({ kv }) => kv.key)
}

/** Returns the number of segments with which both paths begin. */
function countEqual(path: readonly string[], other: readonly string[]): number {
  const index = path.findIndex((segment, at) => segment !== other[at])
  return index < 0 ? path.length : index
}
