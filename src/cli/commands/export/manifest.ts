// manifest.ts: `export --manifest`: objects of Kubernetes for `kubectl apply`, from any source:
// one, those of a kind, or a namespace with all that is in it, in an order that can be applied.
//
// All are looked at first: what a controller in the export makes anew is left out, and the kinds
// that others need come first. Then they are read again in that order, so that memory holds no more
// than their keys.
import path from 'node:path'
import { type Level, rangesOf } from '../../../data/keyspace/level.js'
import type { Source } from '../../../data/keyspace/source.js'
import { type CommandContext, CommandError } from '../../framework/context.js'
import { encryptionKeysIn } from '../../framework/encryption-config.js'
import { type StoredObject, storedObject } from '../../output/manifest.js'
import { shownText } from '../../output/shown-text.js'

export interface ManifestExport {
  readonly namespace: string | undefined
  /** The API server's own, for encrypted values. */
  encryptionConfig: string | undefined
  /** Absent: one stream. */
  folder: string | undefined
}

interface Found extends Omit<StoredObject, 'manifest'> {
  key: Buffer
}

/** Values that are read together. */
const portionMax = 64

export async function exportManifests(
  ctx: CommandContext,
  source: Source,
  { level, ...options }: ManifestExport & { level: Level },
): Promise<void> {
  const { namespace, folder, encryptionConfig } = options
  const keys =
    encryptionConfig === undefined ? [] : await encryptionKeysIn(ctx.files, encryptionConfig)
  const problems: string[] = []
  const found: Found[] = []
  for await (const { key, value } of valuesOf(source, level, namespace)) {
    try {
      const { manifest: _, ...object } = storedObject(value, { key, keys })
      const { kind, name, namespace: home } = object
      const isWithin = home === namespace || (kind === 'Namespace' && name === namespace)
      if (namespace === undefined || isWithin) found.push({ ...object, key: Buffer.from(key) })
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      problems.push(`${shownText(key)}: ${error.message}`)
    }
  }
  const chosen = withoutMade(ctx, found)
  const write = folder === undefined ? streamWriter(ctx) : await folderWriter(ctx, folder)
  for (let at = 0; at < chosen.length; at += portionMax) {
    const portion = chosen.slice(at, at + portionMax)
    const pairs = await source.get(portion.map(({ key }) => key))
    for (const [one, object] of portion.entries()) {
      const value = pairs[one]?.value
      if (value === undefined)
        throw new CommandError(`${shownText(object.key)} is gone`, { exitCode: 1 })
      await write(object, storedObject(value, { key: object.key, keys }).manifest())
    }
  }
  if (folder !== undefined) await ctx.write(`${chosen.length} objects in ${folder}\n`)
  for (const { kind, name, isPart } of chosen) {
    if (isPart) problems.push(`${kind} ${name}: it has fields that this version does not know`)
  }
  if (problems.length === 0 && chosen.length > 0) return
  for (const problem of problems) ctx.warn(`${problem}\n`)
  const objects = problems.length === 1 ? '1 object is' : `${problems.length} objects are`
  const missing = `${objects} missing or incomplete`
  const problem =
    problems.length > 0 ? missing : `there are no objects of Kubernetes in ${source.name}`
  throw new CommandError(problem, { exitCode: 1 })
}

/** Keys of a namespace have its name between slashes: the others' values are not read. */
async function* valuesOf(
  source: Source,
  level: Level,
  only: string | undefined,
): AsyncGenerator<{ key: Buffer; value: Uint8Array }, void, undefined> {
  for (const range of rangesOf(level)) {
    if (only === undefined) {
      for await (const pairs of source.pairs(range, { detail: 'values' })) yield* pairs
      continue
    }
    const [within, itself] = [Buffer.from(`/${only}/`), Buffer.from(`/${only}`)]
    const isWanted = ({ key }: { key: Buffer }): boolean =>
      key.includes(within) || key.subarray(-itself.length).equals(itself)
    for await (const pairs of source.pairs(range, { detail: 'keys', isWanted })) {
      for (let at = 0; at < pairs.length; at += portionMax) {
        const keys = pairs.slice(at, at + portionMax).map(({ key }) => key)
        for (const pair of await source.get(keys)) if (pair !== undefined) yield pair
      }
    }
  }
}

/** In the order in which they can be applied. */
function withoutMade(ctx: CommandContext, found: readonly Found[]): readonly Found[] {
  const uids = new Set(found.map(({ uid }) => uid))
  const isOwn = ({ controller, isMade }: Found): boolean =>
    !isMade && (controller === undefined || !uids.has(controller))
  // Whoever asks for one object gets it.
  const chosen = found.length === 1 ? found : found.filter(isOwn)
  const left = found.length - chosen.length
  if (left > 0) {
    const objects = left === 1 ? '1 object is' : `${left} objects are`
    ctx.warn(`${objects} left out: Kubernetes creates them again from the others\n`)
  }
  const alone = chosen.filter(({ controller }) => controller !== undefined)
  for (const { kind, name } of alone.slice(0, 10)) {
    ctx.warn(`${kind} ${name} was created by a controller, which may have created it again\n`)
  }
  return chosen.toSorted((a, b) => a.place - b.place || a.key.compare(b.key))
}

type Write = (object: Found, manifest: string) => Promise<void>

const streamWriter = (ctx: CommandContext): Write => {
  let isFirst = true
  return async (_object, manifest) => {
    await ctx.write(`${isFirst ? '' : '---\n'}${manifest}`)
    isFirst = false
  }
}

/** `kubectl apply -f DIR` takes files by their names, so these begin with the place. */
async function folderWriter({ files }: CommandContext, folder: string): Promise<Write> {
  const found = await files.stat(folder)
  if (found !== undefined && !(found.isDirectory && (await files.list(folder)).length === 0)) {
    throw new CommandError(`${folder} exists and is not empty: choose another one`, { exitCode: 1 })
  }
  await files.makeDir(folder)
  const taken = new Set<string>()
  return async ({ place, kind, name, namespace }, manifest) => {
    const words = [String(place).padStart(2, '0'), kind, namespace, name].filter(
      (one) => one !== '',
    )
    const plain = words
      .join('-')
      .toLowerCase()
      .replace(/[^\w.-]/g, '_')
    let file = plain
    for (let copy = 2; taken.has(file); copy++) file = `${plain}-${copy}`
    taken.add(file)
    await using handle = await files.open(path.join(folder, `${file}.yaml`), 'create')
    await handle.write([Buffer.from(manifest)], 0)
  }
}
