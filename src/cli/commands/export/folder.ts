// folder.ts: an export with a file for each key, for people who compare and edit such files. What
// the names are and what else belongs to it is in keyspace/file-names.ts.
//
// Everything is written into a folder of its own inside the target, and takes the place of an
// earlier export when it is whole. The list comes last: a folder without it was interrupted.
import path from 'node:path'
import type {
  StoredExportEnd,
  StoredExportHeader,
  StoredExportListEntry,
  StoredExportRow,
} from '../../../data/keyspace/export-file.js'
import {
  distinctName,
  fileNames,
  folderKeysMax,
  isNoKey,
  listName,
  nameInFolder,
  newName,
} from '../../../data/keyspace/file-names.js'
import { basis, type Level } from '../../../data/keyspace/level.js'
import { type CommandContext, CommandError } from '../../framework/context.js'
import { startProgressLine } from '../../framework/progress-line.js'
import { jsonText, type Value } from '../../output/value.js'

export interface FolderExport {
  folder: string
  level: Level
  header: StoredExportHeader
  rows: AsyncIterable<readonly StoredExportRow[]>
}

export async function exportToFolder(ctx: CommandContext, work: FolderExport): Promise<void> {
  const { folder, header } = work
  const { files } = ctx
  if (header.count > folderKeysMax) {
    const problem = `these are ${header.count} keys, and a folder has room for ${folderKeysMax}`
    throw new CommandError(`${problem}: export them into one file`, { exitCode: 1 })
  }
  await refuseOtherFolders(ctx, folder)
  const made = path.join(folder, newName)
  await files.remove(made)
  await files.makeDir(made)
  let count = 0
  const line = await startProgressLine(ctx, () => `${count} of ${header.count} keys`)
  try {
    const tree = new Tree(files, made)
    const list: string[] = [textOf({ ...header })]
    for await (const rows of work.rows) {
      for (const row of rows) {
        await tree.add(fileNames(belowLevel(row, work.level), work.level.separator), row.value)
        const { key, lease, ttl } = row
        const endsLine = row.value.at(-1) === 0x0a || undefined
        const entry: StoredExportListEntry = { key, lease, ttl, endsLine }
        if (lease !== undefined || endsLine) list.push(textOf({ ...entry }))
        count++
      }
    }
    list.push(textOf({ end: count } satisfies StoredExportEnd))
    await writeFile(files, path.join(made, listName), Buffer.from(list.join('')))
    await replace(files, { made, folder })
  } catch (error) {
    await files.remove(made)
    throw error
  } finally {
    line.stop()
  }
  await ctx.write(`${count} keys in ${folder}\n`)
}

const textOf = (value: Value): string => `${jsonText(value)}\n`

/** Undefined: the key that is named like the level. */
function belowLevel({ key }: StoredExportRow, level: Level): Buffer | undefined {
  const start = basis(level)
  return key.length < start.length ? undefined : Buffer.from(key).subarray(start.length)
}

/** What is in the folder goes, so it must be an earlier export. */
async function refuseOtherFolders({ files }: CommandContext, folder: string): Promise<void> {
  const found = await files.stat(folder)
  const names = found?.isDirectory ? (await files.list(folder)).filter((one) => !isNoKey(one)) : []
  const isOurs = names.length === 0 || names.includes(listName) || names.includes(newName)
  if ((found?.isDirectory ?? true) && isOurs) return
  const problem = found?.isDirectory
    ? 'is not empty and is not an earlier export'
    : 'is not a folder'
  throw new CommandError(`${folder} ${problem}: choose another one`, { exitCode: 1 })
}

type Files = CommandContext['files']

async function replace(files: Files, { made, folder }: { made: string; folder: string }) {
  // From here on until the list is back nobody takes the folder for whole.
  await files.remove(path.join(folder, listName))
  for (const name of await files.list(folder)) {
    if (name !== newName && !isNoKey(name)) await files.remove(path.join(folder, name))
  }
  const names = (await files.list(made)).filter((name) => name !== listName)
  for (const name of [...names, listName]) {
    await files.rename(path.join(made, name), path.join(folder, name))
  }
  await files.remove(made)
}

async function writeFile(files: Files, file: string, content: Uint8Array): Promise<void> {
  await using handle = await files.open(file, 'create')
  if (content.length > 0) await handle.write([content], 0)
}

/** Where files and folders are, so that names which some systems take for one stay apart. */
class Tree {
  readonly #files: Files
  readonly #top: string
  /** By path in small letters. */
  readonly #taken = new Map<string, { name: string; isFolder: boolean }>()

  constructor(files: Files, top: string) {
    this.#files = files
    this.#top = top
  }

  async add(names: readonly string[], value: Uint8Array): Promise<void> {
    let folder = this.#top
    for (const name of names.slice(0, -1)) folder = await this.#folder(folder, name)
    const name = this.#free(folder, names.at(-1) ?? '')
    this.#taken.set(folded(folder, name), { name, isFolder: false })
    await writeFile(this.#files, path.join(folder, name), value)
  }

  async #folder(parent: string, wanted: string): Promise<string> {
    const name = this.#free(parent, wanted)
    const folder = path.join(parent, name)
    const found = this.#taken.get(folded(parent, name))
    if (found?.isFolder) return folder
    this.#taken.set(folded(parent, name), { name, isFolder: true })
    const aside = path.join(this.#top, nameInFolder)
    if (found !== undefined) await this.#files.rename(folder, `${aside}.moved`)
    await this.#files.makeDir(folder)
    if (found !== undefined) {
      await this.#files.rename(`${aside}.moved`, path.join(folder, nameInFolder))
    }
    return folder
  }

  /** The name itself unless another one differs from it in case alone. */
  #free(folder: string, wanted: string): string {
    let name = wanted
    for (;;) {
      const found = this.#taken.get(folded(folder, name))
      if (found === undefined || found.name === name) return name
      name = distinctName(name, found.name)
    }
  }
}

const folded = (folder: string, name: string): string => path.join(folder, name).toLowerCase()
