// This module moves a new export into a folder that may hold an earlier one. Without --prune, it
// removes or changes only the files that the earlier export has listed. It finds them by walking
// the folder, so a list from a git checkout cannot lead it elsewhere.
//
// While the files are exchanged, the folder has no metadata file, so readers refuse it. Its list
// then has the files of both exports, so that the next run can remove them after a crash. The
// files in `KeptFiles` stay where they are.

import path from 'node:path'
import type { FolderClaim } from '../../../data/claim/folder-claim.js'
import { stripLineEnding } from '../../../data/documents/file-text.js'
import { readFileList, readMetadata } from '../../../data/keyspace/export/export-folder.js'
import {
  fileListName,
  isIgnoredName,
  metadataFileName,
  stagingName,
} from '../../../data/keyspace/export/file-names.js'
import { childPrefix, type KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { KeySample } from '../../../data/keyspace/key-sample.js'
import type { Files } from '../../../platform/files/files.js'
import { type CommandContext, CommandError } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'
import type { KeptFiles } from './kept-files.js'

interface FolderContent {
  /** The files, the links, and the folders that were not entered. */
  readonly paths: string[]
  /** The links among them. An export writes none. */
  readonly links: Set<string>
  /** Each folder comes after the folders inside it. */
  readonly dirs: string[]
  /** The folders that belong to something else: a repository, or another export. */
  readonly foreignDirs: Set<string>
}

const unfinishedListName = `${fileListName}.unfinished`

export const formatFileList = (paths: readonly string[]): Buffer =>
  Buffer.from(paths.map((file) => `${file}\n`).join(''))

interface NewExport {
  /** The key files. Like all paths here, they are written as in the list. */
  readonly paths: readonly string[]
  /** The key files that the folder has already. The temporary folder has the others. */
  readonly kept: KeptFiles
  readonly directory: KeyDirectory
  readonly prune: boolean
}

/** Returns why the folder is not the same as the keys, if it keeps files that no export wrote. */
export async function replaceOldExport(
  ctx: CommandContext,
  claim: FolderClaim,
  newExport: NewExport,
): Promise<string | undefined> {
  const { paths, kept } = newExport
  const { path: folder, tempPath } = claim
  const { removed, pruned, emptiedDirs, strayProblem } = await planReplacement(
    ctx,
    claim,
    newExport,
  )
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
    // The folders that stay must not regain their removed entries after a crash.
    const changedDirs = [...removed, ...emptiedDirs].flatMap(listParents)
    await inBatches([...new Set([...changedDirs, ...kept.unsynced.dirs])], async (dir) => {
      if (await files.exists(path.join(folder, dir))) await files.syncDir(path.join(folder, dir))
    })
    await inBatches([...kept.unsynced.files], async (file) => {
      await using handle = await files.open(path.join(folder, file), 'read')
      await handle.sync()
    })
    await mergeFolder({ from: tempPath, to: folder }, files)
    await moveIn(fileListName)
    // `KeptFiles` takes this time for the end of the export.
    await renewModificationTime(path.join(tempPath, metadataFileName), files)
    await moveIn(metadataFileName)
    // The run that created the folder may have been killed before this sync.
    await files.syncDir(path.join(folder, '..'))
  })
  return strayProblem
}

/** Writes the first byte again, so that the time is that of the file system's own clock. */
async function renewModificationTime(file: string, files: Files): Promise<void> {
  await using handle = await files.open(file, 'write')
  const firstByte = Buffer.alloc(1)
  await handle.read(firstByte, 0)
  await handle.write([firstByte], 0)
  await handle.sync()
}

interface Replacement {
  readonly removed: readonly string[]
  readonly pruned: readonly string[]
  readonly emptiedDirs: readonly string[]
  readonly strayProblem: string | undefined
}

/** Decides what to remove, and throws if a file that no export has listed would be lost. */
async function planReplacement(
  ctx: CommandContext,
  claim: FolderClaim,
  newExport: NewExport,
): Promise<Replacement> {
  const { files } = ctx
  const { path: folder } = claim
  const { paths: newPaths, kept, prune } = newExport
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
  const isForeign = (entry: string): boolean =>
    listParents(entry).some((dir) => content.foreignDirs.has(dir))
  const isListed = createMatcher(recorded ?? [])
  const isOld = (file: string): boolean =>
    isListed(file) && !isHidden(file) && !content.links.has(file)
  const isNew = createMatcher(newPaths)
  const isNewDir = createMatcher(newPaths.flatMap(listParents))
  const unknown = content.paths.filter((file) => !isOld(file) && !isNew(file) && !isHidden(file))
  const unlisted = unknown.filter((file) => !isForeign(file))
  const pruned = new Set(prune ? unlisted : [])
  if (prune && unknown.length > 0) await requirePrunable(folder, newExport, files)
  const unnamed = [...pruned].find((file) => file.includes('\ufffd'))
  if (unnamed !== undefined)
    throw new CommandError(`nothing exported: the name ${unnamed} is not UTF-8; remove that file`)
  const isRemoved = (file: string): boolean => isOld(file) || pruned.has(file)
  const notKept = content.paths.filter((file) => !kept.paths.has(file.normalize('NFC')))
  const removed = notKept.filter(isRemoved)
  const others = notKept.filter((file) => !isRemoved(file))

  const obstacle = others.find((file) => isNewDir(file) || listParents(file).some(isNew))
  if (obstacle !== undefined) {
    const problem = `${path.join(folder, obstacle)} is in the way of a key, and no export wrote it`
    throw new CommandError(`nothing exported: ${problem}; move it, or choose another folder`)
  }
  // Without a list, these files may hold deleted keys, which `import` would bring back.
  const lost = recorded ? [] : [...unlisted]
  for (const file of others.filter(isNew))
    if (content.links.has(file) || !(await hasNewValue(claim, file))) lost.push(file)
  if (lost.length > 0 && !prune) {
    const problem = `these files in ${folder} would be lost, and no export has listed them`
    const advice = 'move them, or add --prune to remove or replace them'
    throw new CommandError(`nothing exported: ${problem}: ${formatSample(lost)}; ${advice}`)
  }
  const isOldDir = createMatcher((recorded ?? removed).flatMap(listParents))
  const isInTheWay = (dir: string): boolean => [dir, ...listParents(dir)].some(isNew)
  const isKeptDir = createMatcher([...kept.paths].flatMap(listParents))
  const emptiedDirs = content.dirs.filter(
    (dir) => !isKeptDir(dir) && ((prune && !isForeign(dir)) || isOldDir(dir) || isInTheWay(dir)),
  )
  const stray = { unlisted: prune ? [] : unlisted, foreign: unknown.filter(isForeign) }
  return { removed, pruned: [...pruned], emptiedDirs, strayProblem: describeStray(folder, stray) }
}

/** A final line ending does not count, because `import` removes it too. */
async function hasNewValue({ path: folder, tempPath, files }: FolderClaim, file: string) {
  const [oldFile, newFile] = [path.join(folder, file), path.join(tempPath, file)]
  if (!(await files.stat(oldFile))?.isFile || !(await files.exists(newFile))) return false
  const [content, value] = [await files.readFile(oldFile), await files.readFile(newFile)]
  return content.equals(value) || stripLineEnding(content).equals(value)
}

function describeStray(
  folder: string,
  { unlisted, foreign }: Record<'unlisted' | 'foreign', readonly string[]>,
): string | undefined {
  const problem = `the keys are exported, but \`import\` would read more files in ${folder} as keys`
  const foreignAdvice = 'they belong to a repository or another export, so move their folder'
  const lists = [
    unlisted.length > 0 && `${formatSample(unlisted)}; move them, or add --prune to remove them`,
    foreign.length > 0 && `${formatSample(foreign)}; ${foreignAdvice}`,
  ].filter(Boolean)
  return lists.length === 0 ? undefined : `${problem}: ${lists.join('; and also ')}`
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

/** Each of these entries shows that a folder holds an export, which may be unfinished. */
export const exportEntryNames = [metadataFileName, fileListName, stagingName]
const checkoutEntryNames = ['.git', '.hg', '.jj', '.svn']
const bareRepositoryNames = ['HEAD', 'objects', 'refs']

const isForeignFolder = (names: readonly string[]): boolean =>
  [...exportEntryNames, ...checkoutEntryNames].some((name) => names.includes(name)) ||
  bareRepositoryNames.every((name) => names.includes(name))

/** Follows no link, and does not look into a folder such as `.git`. */
async function listContent(folder: string, files: Files): Promise<FolderContent> {
  const content: FolderContent = { paths: [], links: new Set(), dirs: [], foreignDirs: new Set() }
  async function walk(prefix: string): Promise<void> {
    const names = await files.list(path.join(folder, prefix))
    if (prefix !== '' && isForeignFolder(names)) content.foreignDirs.add(prefix.slice(0, -1))
    for (const name of names) {
      const entry = `${prefix}${name}`
      if (entry === metadataFileName || entry === stagingName) continue
      const stats = await (files.statEntry ?? files.stat)(path.join(folder, entry))
      if (stats !== undefined && 'isLink' in stats && stats.isLink) content.links.add(entry)
      if (stats?.isDirectory && !isIgnoredName(name)) {
        await walk(`${entry}/`)
        content.dirs.push(entry)
      } else content.paths.push(entry)
    }
  }
  await walk('')
  return content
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
export async function inBatches<Item>(
  items: readonly Item[],
  operation: (item: Item) => Promise<void>,
): Promise<void> {
  for (let start = 0; start < items.length; start += batchSize) {
    const running = items.slice(start, start + batchSize).map(operation)
    await Promise.allSettled(running)
    await Promise.all(running)
  }
}
