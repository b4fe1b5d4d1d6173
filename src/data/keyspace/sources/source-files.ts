// This module lists the paths that a command must not write because it reads its source from them.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { isBucketPath } from '../../../platform/files/url-scheme.js'
import { fileKindOf } from '../../backup/store/file-names.js'
import { metadataFileName } from '../export/file-names.js'
import type { SourceSpec } from './source-spec.js'

/**
 * Returns the `sources` for a claim of `target`. A data directory and a backup may hold other files
 * too, whereas every file of an export folder is a key.
 */
export async function listSourcePaths(
  spec: SourceSpec,
  { target, files }: { target: string; files: Files },
): Promise<string[]> {
  if (spec.kind !== 'path' || isBucketPath(spec.path)) return []
  const stats = await files.stat(spec.path)
  if (stats === undefined) return []
  const has = (name: string): Promise<boolean> => files.exists(path.join(spec.path, name))
  if (!stats.isDirectory || (await has(metadataFileName))) return [spec.path]
  if (await has('member')) return [path.join(spec.path, 'member')]
  return fileKindOf(path.basename(target)) === undefined ? [] : [spec.path]
}
