// This module compares exported objects with the cluster as it is now, because an object that
// exists needs another kubectl command than one that does not. A source that is a file names no
// cluster, so none is contacted for it.

import { ConnectionError } from '../../../../../connection/errors.js'
import { valuesPerRead } from '../../../../../data/keyspace/kubernetes/object-reader.js'
import type { ExportScope } from '../../../../../data/keyspace/kubernetes/scope.js'
import { type Source, SourceError } from '../../../../../data/keyspace/sources/source.js'
import { formatMoment } from '../../../../../data/keyspace/sources/source-spec.js'
import { type JsonObject, stringAt } from '../../../../../data/kubernetes/json.js'
import {
  formatOwner,
  ownersOf,
  selectValidOwners,
} from '../../../../../data/kubernetes/manifest/owners.js'
import {
  chooseUndoMethod,
  findAddedMetadata,
  type UndoMethod,
} from '../../../../../data/kubernetes/manifest/undo.js'
import { wellKnownRoots } from '../../../../../data/kubernetes/recognize.js'
import { parseStoredObject, tryParseObject } from '../../../../../data/kubernetes/stored-object.js'
import { ContextError } from '../../../../../platform/abort/context-error.js'
import { EtcdError } from '../../../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../../../command.js'
import type { Location } from '../../../../runtime/sources/location.js'
import { openCommandSource } from '../../../../runtime/sources/sources.js'
import { type Candidate, digestManifest, type ManifestDeps } from './candidates.js'
import { findExistingOwners } from './existing-owners.js'

/**
 * Returns the present state of the cluster that `from` names, or undefined if it names a file or
 * the cluster cannot be read. The caller closes the result unless it is the scope's source.
 */
export async function openPresentState(
  ctx: CommandContext,
  { source, directory }: Pick<ExportScope, 'source' | 'directory'>,
  from: Location,
): Promise<Source | undefined> {
  if (from.kind === 'path') return undefined
  if (formatMoment(from) === undefined) return source
  try {
    const cluster = await openCommandSource(from.ctx, undefined)
    // The first read shows whether the cluster responds.
    const prefix = directory.prefix.length > 0 ? directory.prefix : Buffer.from(wellKnownRoots[0])
    await cluster.get([Buffer.concat([prefix, directory.separator])])
    return cluster
  } catch (error) {
    const classes = [ConnectionError, ContextError, EtcdError, SourceError]
    if (!(error instanceof Error && classes.some((type) => error instanceof type))) throw error
    ctx.warning(
      `the export is not compared with the cluster, which cannot be read: ${error.message}`,
    )
    return undefined
  }
}

export type Presence = 'missing' | 'unchanged' | 'changed' | 'terminating'

export interface Comparison {
  readonly presence: Presence
  /** The owner references that the object should have after the restore. */
  readonly owners: readonly JsonObject[]
}

export type Comparisons = ReadonlyMap<Candidate, Comparison>

type PresentDeps = ManifestDeps & { readonly present: Source }

/**
 * An object whose owners differ counts as changed. That includes one that has survived its owner:
 * the garbage collector is about to delete it, unless it is replaced by its manifest.
 */
export async function compareWithPresent(
  deps: PresentDeps,
  objects: readonly Candidate[],
): Promise<Comparisons> {
  const ownerExists = await findExistingOwners(deps, objects)
  const comparisons = new Map<Candidate, Comparison>()
  for await (const { candidate, exists, object } of readPresent(deps, objects)) {
    const present = ownersOf(object)
    const owners = selectValidOwners({ earlier: candidate.owners, present }, ownerExists)
    let presence: Presence = exists ? 'changed' : 'missing'
    if (stringAt(object, 'metadata', 'deletionTimestamp')) presence = 'terminating'
    else if (object !== undefined && owners.length === present.length) {
      const { manifest } = await deps.buildManifest(candidate.key, object)
      const isSame = digestManifest(manifest) === candidate.digest
      if (isSame && ownersNotIn(owners, present).length === 0) presence = 'unchanged'
    }
    comparisons.set(candidate, { presence, owners })
  }
  return comparisons
}

export interface Difference {
  readonly method: UndoMethod
  /** The metadata that only the present version has, in phrases such as `label tier`. */
  readonly added: readonly string[]
  /** The owners that still exist, but that the present version lacks. */
  readonly lostOwners: readonly string[]
}

/** Reads both versions of each changed object. */
export async function findDifferences(
  deps: PresentDeps,
  comparisons: Comparisons,
): Promise<Map<Candidate, Difference>> {
  const { reader, keys, buildManifest } = deps
  const changed = [...comparisons.keys()].filter(
    (object) => comparisons.get(object)?.presence === 'changed',
  )
  const earlierValues = reader.read(changed.map(({ key }) => key))[Symbol.asyncIterator]()
  const differences = new Map<Candidate, Difference>()
  for await (const { candidate, object } of readPresent(deps, changed)) {
    const { object: earlierObject } = parseStoredObject((await earlierValues.next()).value, keys)
    if (object === undefined) {
      differences.set(candidate, { method: { kind: 'replace' }, added: [], lostOwners: [] })
      continue
    }
    const manifests = {
      earlier: (await buildManifest(candidate.key, earlierObject)).manifest,
      present: (await buildManifest(candidate.key, object)).manifest,
    }
    const owners = comparisons.get(candidate)?.owners ?? []
    differences.set(candidate, {
      method: chooseUndoMethod(manifests, object),
      added: [
        ...ownersNotIn(ownersOf(object), owners).map((owner) => `owner ${owner}`),
        ...findAddedMetadata(manifests),
      ],
      lostOwners: ownersNotIn(owners, ownersOf(object)),
    })
  }
  await earlierValues.return?.()
  return differences
}

const ownersNotIn = (owners: readonly JsonObject[], others: readonly JsonObject[]): string[] =>
  owners.filter(({ uid }) => !others.some((other) => other.uid === uid)).map(formatOwner)

/** Yields the present version of each object. `object` is undefined if it cannot be read. */
async function* readPresent({ present, keys }: PresentDeps, objects: readonly Candidate[]) {
  for (let offset = 0; offset < objects.length; offset += valuesPerRead) {
    const batch = objects.slice(offset, offset + valuesPerRead)
    const kvs = await present.get(batch.map(({ key }) => key))
    for (const [index, candidate] of batch.entries()) {
      const kv = kvs[index]
      yield { candidate, exists: kv !== undefined, object: tryParseObject(kv, keys) }
    }
  }
}
