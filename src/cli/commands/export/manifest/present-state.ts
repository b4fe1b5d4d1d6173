// This module compares exported objects with the cluster as it is now, because an object that
// exists needs another kubectl command than one that does not. A source that is a file names no
// cluster, so none is contacted for it.
import { ConnectionError, ContextError } from '../../../../connection/errors.js'
import { type Source, SourceError } from '../../../../data/keyspace/source.js'
import {
  formatMoment,
  otherClusterOf,
  type SourceSpec,
} from '../../../../data/keyspace/source-spec.js'
import { objectsAt, stringAt } from '../../../../data/kubernetes/json.js'
import { tryParseObject } from '../../../../data/kubernetes/stored-object.js'
import { EtcdError } from '../../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../../framework/command.js'
import { openCommandSource } from '../../../framework/sources.js'
import { type Candidate, digestManifest, type ManifestDeps } from './candidates.js'
import { valuesPerRead } from './object-reader.js'
import type { ExportScope, KeyLookup } from './scope.js'

/**
 * Returns the present state of the cluster that `spec` names, or undefined if it names a file or
 * the cluster cannot be read. The caller closes the result unless it is the scope's source.
 */
export async function openPresentState(
  ctx: CommandContext,
  { source, directory }: Pick<ExportScope, 'source' | 'directory'>,
  spec: SourceSpec | undefined,
): Promise<Source | undefined> {
  if (spec?.kind === 'path') return undefined
  if (spec === undefined || formatMoment(spec) === undefined) return source
  try {
    const cluster = await openCommandSource(ctx, { kind: 'cluster', ...otherClusterOf(spec) })
    // The first read shows whether the cluster responds.
    await cluster.get([Buffer.concat([directory.prefix, directory.separator])])
    return cluster
  } catch (error) {
    const classes = [ConnectionError, ContextError, EtcdError, SourceError]
    if (!(error instanceof Error && classes.some((type) => error instanceof type))) throw error
    ctx.warn(`the present state of the cluster cannot be read: ${error.message}\n`)
    return undefined
  }
}

export type Presence = 'missing' | 'unchanged' | 'changed' | 'terminating'

/**
 * With `areOwnersDeleted`, an object that has survived its owner counts as changed: the garbage
 * collector is about to delete it, unless it is replaced by its manifest, which has no owner.
 */
export async function compareWithPresent(
  { present, keys, buildManifest }: Omit<ManifestDeps, 'reader'> & { present: KeyLookup },
  objects: readonly Candidate[],
  { areOwnersDeleted }: { areOwnersDeleted: boolean },
): Promise<Map<Candidate, Presence>> {
  const presences = new Map<Candidate, Presence>()
  for (let offset = 0; offset < objects.length; offset += valuesPerRead) {
    const batch = objects.slice(offset, offset + valuesPerRead)
    const kvs = await present.get(batch.map(({ key }) => key))
    for (const [index, candidate] of batch.entries()) {
      const object = tryParseObject(kvs[index], keys)
      if (object === undefined) presences.set(candidate, kvs[index] ? 'changed' : 'missing')
      else if (stringAt(object, 'metadata', 'deletionTimestamp')) {
        presences.set(candidate, 'terminating')
      } else {
        const { manifest } = await buildManifest(candidate.key, object)
        const hasDeletedOwner =
          areOwnersDeleted &&
          stringAt(object, 'metadata', 'uid') === candidate.uid &&
          objectsAt(object, 'metadata', 'ownerReferences').length > 0
        const isSame = digestManifest(manifest) === candidate.digest && !hasDeletedOwner
        presences.set(candidate, isSame ? 'unchanged' : 'changed')
      }
    }
  }
  return presences
}
