// This module writes the manifests of an export, as one YAML stream or as one file per object.

import assert from 'node:assert'
import { FolderClaim, isClaimEntry } from '../../../../data/claim/folder-claim.js'
import { listSourcePaths } from '../../../../data/keyspace/sources/source-files.js'
import type { SourceSpec } from '../../../../data/keyspace/sources/source-spec.js'
import type { JsonObject } from '../../../../data/kubernetes/json.js'
import {
  getApplyRank,
  podRestrictionRank,
} from '../../../../data/kubernetes/manifest/apply-order.js'
import { withoutPodRestriction } from '../../../../data/kubernetes/manifest/pod-security.js'
import { parseStoredObject } from '../../../../data/kubernetes/stored-object.js'
import type { CommandContext } from '../../../command.js'
import { CommandError } from '../../../command.js'
import { formatYaml } from '../../../output/formats/yaml.js'
import type { Candidate, ManifestDeps } from './read/candidates.js'

/** Returns the Namespaces among `objects` whose Pod Security level could reject one of them. */
export function findRestrictedNamespaces(objects: readonly Candidate[]): Candidate[] {
  const withPods = new Set(
    objects.filter(({ groupKind }) => groupKind === 'Pod').map(({ namespace }) => namespace),
  )
  return objects.filter(({ restrictsPods, name }) => restrictsPods && withPods.has(name))
}

export interface WriteOptions {
  /** The objects in key order. */
  readonly objects: readonly Candidate[]
  /** These Namespaces are written twice: without their Pod Security level, and later with it. */
  readonly restricted: readonly Candidate[]
  readonly folder: string | undefined
  readonly from: SourceSpec
}

/** Reads the objects again, and writes their manifests in the order in which they are applied. */
export async function writeManifests(
  ctx: CommandContext,
  { reader, keys, buildManifest }: ManifestDeps,
  { objects, restricted, folder, from }: WriteOptions,
): Promise<void> {
  await using claim = folder === undefined ? undefined : await claimEmptyFolder(ctx, folder, from)
  const write = claim === undefined ? createStreamWriter(ctx) : createFolderWriter(claim)
  const steps = objects.flatMap((object) => {
    const step = { object, rank: getApplyRank(object.groupKind), isRelaxed: false }
    if (!restricted.includes(object)) return [step]
    return [
      { ...step, isRelaxed: true },
      { ...step, rank: podRestrictionRank },
    ]
  })
  for (const rank of [...new Set(steps.map((step) => step.rank))].sort((a, b) => a - b)) {
    const group = steps.filter((step) => step.rank === rank)
    let index = 0
    for await (const kv of reader.read(group.map(({ object }) => object.key))) {
      const step = group[index++]
      assert(
        step !== undefined && kv.key.equals(step.object.key),
        'the reader yields the keys in order',
      )
      const { manifest } = await buildManifest(kv.key, parseStoredObject(kv, keys).object)
      await write(step, step.isRelaxed ? withoutPodRestriction(manifest) : manifest)
    }
  }
  await claim?.commit()
  if (folder !== undefined) await ctx.out.write(`${objects.length} objects in ${folder}\n`)
}

type ManifestWriter = (
  step: { object: Candidate; rank: number },
  manifest: JsonObject,
) => Promise<void>

const createStreamWriter = (ctx: CommandContext): ManifestWriter => {
  let isFirst = true
  return async (_step, manifest) => {
    await ctx.out.write(`${isFirst ? '' : '---\n'}${formatYaml(manifest)}`)
    isFirst = false
  }
}

async function claimEmptyFolder(
  { files }: CommandContext,
  folder: string,
  from: SourceSpec,
): Promise<FolderClaim> {
  const stat = await files.stat(folder)
  if (stat !== undefined && !(stat.isDirectory && (await files.list(folder)).every(isClaimEntry))) {
    throw new CommandError(`${folder} exists and is not empty: choose another folder`)
  }
  const sources = await listSourcePaths(from, { target: folder, files })
  return FolderClaim.acquire(folder, { files, sources })
}

/**
 * Returns a writer that creates one file per object. File names start with the apply order, because
 * `kubectl apply -f DIR` processes files by name.
 */
function createFolderWriter(claim: FolderClaim): ManifestWriter {
  const usedNames = new Set<string>()
  return async ({ object: { kind, name, namespace }, rank }, manifest) => {
    const nameParts = [String(rank).padStart(2, '0'), kind, namespace, name].filter(
      (part) => part !== '',
    )
    const baseName = nameParts
      .join('-')
      .toLowerCase()
      .replace(/[^\w.-]/g, '_')
    let file = baseName
    for (let copy = 2; usedNames.has(file); copy++) file = `${baseName}-${copy}`
    usedNames.add(file)
    await claim.writeFile(`${file}.yaml`, Buffer.from(formatYaml(manifest)))
  }
}
