// This module writes the manifests of an export, as one YAML stream or as one file per object.
import path from 'node:path'
import { getApplyRank } from '../../../data/kubernetes/kinds.js'
import type { ObjectSummary } from '../../../data/kubernetes/selection.js'
import { type CommandContext, CommandError } from '../../framework/command.js'

export type ManifestWriter = (object: ObjectSummary, manifest: string) => Promise<void>

export const createStreamWriter = (ctx: CommandContext): ManifestWriter => {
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
export async function createFolderWriter(
  { files }: CommandContext,
  folder: string,
): Promise<ManifestWriter> {
  const stat = await files.stat(folder)
  if (stat !== undefined && !(stat.isDirectory && (await files.list(folder)).length === 0)) {
    throw new CommandError(`${folder} exists and is not empty: choose another one`, { exitCode: 1 })
  }
  await files.makeDir(folder)
  const usedNames = new Set<string>()
  return async ({ groupKind, kind, name, namespace }, manifest) => {
    const nameParts = [
      String(getApplyRank(groupKind)).padStart(2, '0'),
      kind,
      namespace,
      name,
    ].filter((part) => part !== '')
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
