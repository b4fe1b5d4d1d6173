// This module implements `export --manifest`, which writes Kubernetes objects for `kubectl apply`:
// a single object, all objects of a kind, or a namespace with its contents.
//
// A first pass omits the objects that Kubernetes would recreate, such as the Pods of an exported
// ReplicaSet. It sorts the rest so that dependencies come first. A second pass reads the values
// again in that order, so only keys and metadata are held in memory.
import path from 'node:path'
import { directoryRanges, type KeyDirectory } from '../../../data/keyspace/key-directory.js'
import type { Source } from '../../../data/keyspace/source.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { readEncryptionKeys } from '../../framework/encryption-config.js'
import { displayText } from '../../output/display-text.js'
import { parseStoredObject, type StoredObject } from '../../output/manifest.js'

export interface ManifestExportOptions {
  readonly namespace: string | undefined
  /** The path of the API server's encryption configuration, for encrypted values. */
  encryptionConfig: string | undefined
  /** The directory for one file per object, or undefined to write one stream to standard output. */
  folder: string | undefined
}

interface KeyedObject extends Omit<StoredObject, 'formatManifest'> {
  key: Buffer
}

/** The number of values that are read at a time. */
const batchSize = 64

export async function exportManifests(
  ctx: CommandContext,
  source: Source,
  { directory, ...options }: ManifestExportOptions & { directory: KeyDirectory },
): Promise<void> {
  const { namespace, folder, encryptionConfig } = options
  const encryptionKeys =
    encryptionConfig === undefined ? [] : await readEncryptionKeys(ctx.files, encryptionConfig)
  const problems: string[] = []
  const candidates: KeyedObject[] = []
  for await (const { key, value } of readValues(source, directory, namespace)) {
    try {
      const { formatManifest: _, ...object } = parseStoredObject(value, {
        key,
        keys: encryptionKeys,
      })
      const { kind, name, namespace: objectNamespace } = object
      const isInNamespace =
        objectNamespace === namespace || (kind === 'Namespace' && name === namespace)
      if (namespace === undefined || isInNamespace)
        candidates.push({ ...object, key: Buffer.from(key) })
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      problems.push(`${displayText(key)}: ${error.message}`)
    }
  }
  const selectedObjects = selectObjects(ctx, candidates)
  const write =
    folder === undefined ? createStreamWriter(ctx) : await createFolderWriter(ctx, folder)
  for (let offset = 0; offset < selectedObjects.length; offset += batchSize) {
    const batch = selectedObjects.slice(offset, offset + batchSize)
    const kvs = await source.get(batch.map(({ key }) => key))
    for (const [index, object] of batch.entries()) {
      const value = kvs[index]?.value
      if (value === undefined)
        throw new CommandError(`${displayText(object.key)} is gone`, { exitCode: 1 })
      await write(
        object,
        parseStoredObject(value, { key: object.key, keys: encryptionKeys }).formatManifest(),
      )
    }
  }
  if (folder !== undefined) await ctx.write(`${selectedObjects.length} objects in ${folder}\n`)
  for (const { kind, name, isIncomplete } of selectedObjects) {
    if (isIncomplete)
      problems.push(`${kind} ${name}: it has fields that this version does not recognize`)
  }
  if (problems.length === 0 && selectedObjects.length > 0) return
  for (const problem of problems) ctx.warn(`${problem}\n`)
  const countText = problems.length === 1 ? '1 object is' : `${problems.length} objects are`
  const missing = `${countText} missing or incomplete`
  const problem =
    problems.length > 0 ? missing : `there are no Kubernetes objects in ${source.name}`
  throw new CommandError(problem, { exitCode: 1 })
}

/**
 * Yields the keys and values under the prefix. With a namespace, it reads only the values of keys
 * that have the namespace as a path segment.
 */
async function* readValues(
  source: Source,
  directory: KeyDirectory,
  namespace: string | undefined,
): AsyncGenerator<{ key: Buffer; value: Uint8Array }, void, undefined> {
  for (const range of directoryRanges(directory)) {
    if (namespace === undefined) {
      for await (const kvs of source.keyValues(range, { detail: 'values' })) yield* kvs
      continue
    }
    const [middleSegment, lastSegment] = [
      Buffer.from(`/${namespace}/`),
      Buffer.from(`/${namespace}`),
    ]
    const isWanted = ({ key }: { key: Buffer }): boolean =>
      key.includes(middleSegment) || key.subarray(-lastSegment.length).equals(lastSegment)
    for await (const kvs of source.keyValues(range, { detail: 'keys', isWanted })) {
      for (let offset = 0; offset < kvs.length; offset += batchSize) {
        const keys = kvs.slice(offset, offset + batchSize).map(({ key }) => key)
        for (const kv of await source.get(keys)) if (kv !== undefined) yield kv
      }
    }
  }
}

/**
 * Omits objects that Kubernetes recreates, and sorts the rest into the order in which they can be
 * applied.
 */
function selectObjects(
  ctx: CommandContext,
  candidates: readonly KeyedObject[],
): readonly KeyedObject[] {
  const uids = new Set(candidates.map(({ uid }) => uid))
  const shouldExport = ({ controllerUid, isGenerated }: KeyedObject): boolean =>
    !isGenerated && (controllerUid === undefined || !uids.has(controllerUid))
  // A single requested object is always exported.
  const selectedObjects = candidates.length === 1 ? candidates : candidates.filter(shouldExport)
  const omittedCount = candidates.length - selectedObjects.length
  if (omittedCount > 0) {
    const countText = omittedCount === 1 ? '1 object is' : `${omittedCount} objects are`
    ctx.warn(`${countText} omitted: Kubernetes recreates them from the other objects\n`)
  }
  const controlledObjects = selectedObjects.filter(
    ({ controllerUid }) => controllerUid !== undefined,
  )
  for (const { kind, name } of controlledObjects.slice(0, 10)) {
    ctx.warn(`${kind} ${name} was created by a controller, which may already have recreated it\n`)
  }
  return selectedObjects.toSorted((a, b) => a.applyOrder - b.applyOrder || a.key.compare(b.key))
}

type ManifestWriter = (object: KeyedObject, manifest: string) => Promise<void>

const createStreamWriter = (ctx: CommandContext): ManifestWriter => {
  let isFirst = true
  return async (_object, manifest) => {
    await ctx.write(`${isFirst ? '' : '---\n'}${manifest}`)
    isFirst = false
  }
}

/**
 * Returns a writer that creates one file per object. File names start with the apply order, because
 * `kubectl apply -f DIR` processes files by name.
 */
async function createFolderWriter(
  { files }: CommandContext,
  folder: string,
): Promise<ManifestWriter> {
  const stat = await files.stat(folder)
  if (stat !== undefined && !(stat.isDirectory && (await files.list(folder)).length === 0)) {
    throw new CommandError(`${folder} exists and is not empty: choose another one`, { exitCode: 1 })
  }
  await files.makeDir(folder)
  const usedNames = new Set<string>()
  return async ({ applyOrder, kind, name, namespace }, manifest) => {
    const nameParts = [String(applyOrder).padStart(2, '0'), kind, namespace, name].filter(
      (part) => part !== '',
    )
    const baseName = nameParts
      .join('-')
      .toLowerCase()
      .replace(/[^\w.-]/g, '_')
    let file = baseName
    for (let copy = 2; usedNames.has(file); copy++) file = `${baseName}-${copy}`
    usedNames.add(file)
    await using handle = await files.open(path.join(folder, `${file}.yaml`), 'create')
    await handle.write([Buffer.from(manifest)], 0)
  }
}
