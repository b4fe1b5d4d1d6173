// This module moves a new export into a folder that may hold an earlier one. Without --prune, it
// removes only the files that the earlier export has listed. It finds them by walking the folder,
// so a list from a git checkout cannot lead it elsewhere.
//
// While the files are exchanged, the folder has no metadata file, so readers refuse it. Its list
// then has the files of both exports, so that the next run can remove them after a crash.

import path from 'node:path'
import type { FolderClaim } from '../../../data/claim/folder-claim.js'
import { readMetadata } from '../../../data/keyspace/export/export-folder.js'
import {
  fileListName,
  isIgnoredName,
  metadataFileName,
  stagingName,
} from '../../../data/keyspace/export/file-names.js'
import { childPrefix, type KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { KeySample } from '../../../data/keyspace/key-sample.js'
import type { Files } from '../../../platform/files/files.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { displayText } from '../../output/text/display-text.js'

interface FolderContent {
  /** The files, the links, and the folders that were not entered. */
  readonly paths: string[]
  /** The links among them. An export writes none. */
  readonly links: Set<string>
  /** Each folder comes after the folders inside it. */
  readonly dirs: string[]
}

const unfinishedListName = `${fileListName}.unfinished`

export const formatFileList = (paths: readonly string[]): Buffer =>
  Buffer.from(paths.map((file) => `${file}\n`).join(''))

interface NewExport {
  /** The key files. Like all paths here, they are written as in the list. */
  readonly paths: readonly string[]
  readonly directory: KeyDirectory
  readonly prune: boolean
}

export async function replaceOldExport(
  ctx: CommandContext,
  claim: FolderClaim,
  newExport: NewExport,
): Promise<void> {
  const { paths } = newExport
  const { path: folder, tempPath } = claim
  const { removed, pruned, emptiedDirs } = await planReplacement(ctx, folder, newExport)
  await claim.writeFile(unfinishedListName, formatFileList([...removed, ...paths]))
  await claim.commit(async (files) => {
    const moveIn = async (name: string, newName = name): Promise<void> => {
      await files.rename(path.join(tempPath, name), path.join(folder, newName))
      await files.syncDir(folder)
    }
    await moveIn(unfinishedListName, fileListName)
    await files.remove(path.join(folder, metadataFileName))
    await files.syncDir(folder)
    await inBatches(removed, (file) => files.remove(path.join(folder, file)))
    for (const file of pruned)
      ctx.writeStderr(`removed ${displayText(Buffer.from(path.join(folder, file)))}\n`)
    for (const dir of emptiedDirs) await files.removeIfEmpty?.(path.join(folder, dir))
    await mergeFolder({ from: tempPath, to: folder }, files)
    await moveIn(fileListName)
    await moveIn(metadataFileName)
  })
}

/** Decides what to remove, and warns of the files that no export is known to have written. */
async function planReplacement(
  ctx: CommandContext,
  folder: string,
  newExport: NewExport,
): Promise<{ removed: string[]; pruned: string[]; emptiedDirs: string[] }> {
  const { files } = ctx
  const { paths: newPaths, prune } = newExport
  const ignoresCase = await files.exists(path.join(folder, stagingName.toUpperCase()))
  // A file system may also return accented letters in decomposed form.
  const normalize = (file: string): string =>
    (ignoresCase ? file.toLowerCase() : file).normalize('NFC')
  const createMatcher = (list: readonly string[]): ((file: string) => boolean) => {
    const set = new Set(list.map(normalize))
    return (file) => set.has(normalize(file))
  }
  const content = await listContent(folder, files)
  const recorded = await readFileList(folder, files)
  const isHidden = (file: string): boolean => isIgnoredName(path.posix.basename(file))
  const isListed = createMatcher(recorded ?? content.paths)
  const isOld = (file: string): boolean =>
    isListed(file) && !isHidden(file) && !(recorded && content.links.has(file))
  const isNew = createMatcher(newPaths)
  const isNewDir = createMatcher(newPaths.flatMap(listParents))
  const unlisted = content.paths.filter(
    (file) => !(recorded && isOld(file)) && !isNew(file) && !isHidden(file),
  )
  const pruned = new Set(prune ? unlisted : [])
  if (pruned.size > 0) await requirePrunable(folder, newExport, files)
  const unnamed = [...pruned].find((file) => file.includes('\ufffd'))
  if (unnamed !== undefined)
    throw new CommandError(`nothing exported: the name ${unnamed} is not UTF-8; remove that file`)
  const isRemoved = (file: string): boolean => isOld(file) || pruned.has(file)
  const removed = content.paths.filter(isRemoved)
  const others = content.paths.filter((file) => !isRemoved(file))

  const obstacle = others.find((file) => isNewDir(file) || listParents(file).some(isNew))
  if (obstacle !== undefined) {
    const problem = `${path.join(folder, obstacle)} is in the way of a key, and no export wrote it`
    throw new CommandError(`nothing exported: ${problem}; move it, or choose another folder`)
  }
  if (unlisted.length > 0 && !prune) {
    const problem = recorded
      ? `no export wrote these files in ${folder}, so they stay, and \`import\` reads them as keys`
      : `${folder} has no list of its exported files, so all that are not keys now are removed`
    const advice = recorded ? '; --prune removes them' : ''
    ctx.mistake(`${problem}: ${formatSample(unlisted)}${advice}`, { level: recorded && 'all' })
  }
  const replaced = formatSample(others.filter(isNew))
  if (replaced !== '')
    ctx.warning(`no export wrote these files in ${folder}, but keys replace them: ${replaced}`)
  const isOldDir = createMatcher((recorded ?? removed).flatMap(listParents))
  const isInTheWay = (dir: string): boolean => [dir, ...listParents(dir)].some(isNew)
  const emptiedDirs = content.dirs.filter((dir) => prune || isOldDir(dir) || isInTheWay(dir))
  return { removed, pruned: [...pruned], emptiedDirs }
}

/** Throws if a mistyped prefix or folder may be the reason why some files are no keys. */
async function requirePrunable(folder: string, { paths, directory }: NewExport, files: Files) {
  const hasMetadata = await files.exists(path.join(folder, metadataFileName))
  const old = hasMetadata ? await readMetadata(files, folder) : undefined
  const isSamePrefix = old && childPrefix(old.directory).equals(childPrefix(directory))
  if (isSamePrefix && paths.length > 0) return
  const reason = isSamePrefix ? 'there are no keys' : 'it is no complete export of this prefix'
  throw new CommandError(
    `nothing exported: --prune would remove files from ${folder}, but ${reason}`,
  )
}

function formatSample(paths: readonly string[]): string {
  const sample = new KeySample()
  for (const file of paths) sample.add(Buffer.from(file))
  return sample.format(String)
}

const listParents = (file: string): string[] =>
  [...file.matchAll(/\//g)].map(({ index }) => file.slice(0, index))

/** Follows no link, and does not look into a folder such as `.git`. */
async function listContent(folder: string, files: Files): Promise<FolderContent> {
  const content: FolderContent = { paths: [], links: new Set(), dirs: [] }
  async function walk(prefix: string): Promise<void> {
    for (const name of await files.list(path.join(folder, prefix))) {
      const entry = `${prefix}${name}`
      if (entry === metadataFileName || entry === stagingName) continue
      const location = path.join(folder, entry)
      if ((await files.readLink?.(location)) !== undefined) content.links.add(entry)
      const isSkipped = isIgnoredName(name) || content.links.has(entry)
      if (!isSkipped && (await files.stat(location))?.isDirectory) {
        await walk(`${entry}/`)
        content.dirs.push(entry)
      } else content.paths.push(entry)
    }
  }
  await walk('')
  return content
}

/** Returns the files of the earlier export, or undefined if its version did not list them. */
async function readFileList(folder: string, files: Files): Promise<string[] | undefined> {
  const listFile = path.join(folder, fileListName)
  // Git may have changed the line endings.
  if (await files.exists(listFile)) return `${await files.readFile(listFile)}`.split(/\r?\n/)
  return (await files.exists(path.join(folder, metadataFileName))) ? undefined : []
}

/** Moves the key files. A folder that still exists holds other files, and is entered. */
async function mergeFolder(
  { from, to }: { from: string; to: string },
  files: Files,
): Promise<void> {
  await inBatches(await files.list(from), async (name) => {
    if (name === metadataFileName || name === fileListName) return
    const entry = { from: path.join(from, name), to: path.join(to, name) }
    const isShared = (await files.exists(entry.to)) && (await files.stat(entry.from))?.isDirectory
    await (isShared ? mergeFolder(entry, files) : files.rename(entry.from, entry.to))
  })
  await files.syncDir(to)
}

/** One operation at a time would mostly wait for the thread pool. */
const batchSize = 16

/** Throws the first error, but only once no operation is running. */
async function inBatches(
  names: readonly string[],
  operation: (name: string) => Promise<void>,
): Promise<void> {
  for (let start = 0; start < names.length; start += batchSize) {
    const running = names.slice(start, start + batchSize).map(operation)
    await Promise.allSettled(running)
    await Promise.all(running)
  }
}
