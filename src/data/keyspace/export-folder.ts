// export-folder.ts: reads what `export --to-dir` wrote, and what people changed in it since: a new
// file is a new key, a changed one a new value. All names are looked at first; values are read when
// they are asked for.
import path from 'node:path'
import type { Files } from '../../platform/files.js'
import type { Pair } from '../../protocol/etcd/pair.js'
import {
  bytesOf,
  checkedHeader,
  type Fields,
  jsonRows,
  leaseOf,
  levelOf,
  revisionOf,
  wrong,
} from './export-file.js'
import { type Contents, type Exported, exported, sideOf } from './exported.js'
import { folderKeysMax, isNoKey, keyOfNames, listName, newName } from './file-names.js'
import { basis, type Level } from './level.js'
import { newPair } from './pairs.js'
import { SourceError } from './source.js'
import { beginning, textOf } from './text-lines.js'

interface FolderOptions {
  files: Files
  folder: string
  /** Without it, all files of the export must be there: who lacks one could delete its key. */
  mayLackFiles: boolean
}

/** Fails for whatever could not be read later. */
export async function exportFolder(options: FolderOptions): Promise<Exported> {
  const { files, folder, mayLackFiles } = options
  const list = await readList(files, folder)
  const found = await keyFiles(files, folder, list.level)
  if (found.length === 0 && list.count > 0) throw new SourceError(`${folder} has no files of keys`)
  if (!mayLackFiles && found.length < list.count) {
    const problem = `${folder} has ${found.length} of the ${list.count} keys of the export`
    const way = `set "count" in ${path.join(folder, listName)} if you removed some on purpose`
    throw new SourceError(`${problem}; ${way}`)
  }
  const pairOf = async ({ key, file }: KeyFile): Promise<Pair> => {
    const content = await files.readFile(file)
    const { lease = 0n, endsLine = false } = list.keys.get(key.toString('latin1')) ?? {}
    return newPair({ key, value: endsLine ? content : withoutLineEnd(content), lease })
  }
  return exported({
    ...{ name: folder, level: list.level, revision: list.revision, count: found.length },
    ttls: list.ttls,
    close: async () => undefined,
    async *pairs(range, { detail = 'keys' } = {}) {
      const within = found.filter(({ key }) => sideOf(key, range) === 0)
      for (let at = 0; at < within.length; at += batchMax) {
        const some = within.slice(at, at + batchMax)
        if (detail !== 'keys') yield await Promise.all(some.map(pairOf))
        else yield some.map(({ key }) => newPair({ key, value: noBytes }))
      }
    },
  })
}

const noBytes = Buffer.alloc(0)

/** The one that editors add, on Windows of two bytes. */
function withoutLineEnd(content: Buffer): Buffer {
  if (content.at(-1) !== 0x0a) return content
  return content.subarray(0, content.at(-2) === 0x0d ? -2 : -1)
}

const batchMax = 64

interface List extends Omit<Contents, 'name' | 'pairs' | 'close'> {
  /** By key, as latin1. */
  keys: ReadonlyMap<string, { lease: bigint; endsLine: boolean }>
}

async function readList(files: Files, folder: string): Promise<List> {
  const name = path.join(folder, listName)
  if (!(await files.exists(name))) {
    const problem = `${folder} was not written by \`tsctl export --to-dir\``
    throw new SourceError(`${problem}, or that was interrupted: it has no ${listName}`)
  }
  const keys = new Map<string, { lease: bigint; endsLine: boolean }>()
  const ttls = new Map<bigint, number | undefined>()
  let header: Fields | undefined
  let isWhole = false
  for await (const { rows } of jsonRows(textOf(name, await files.readFile(name)), beginning)) {
    for (const { line, fields } of rows) {
      if (header === undefined) header = checkedHeader(fields, name)
      else if ('end' in fields) isWhole = true
      else {
        const key = bytesOf(fields, 'key')
        if (key === undefined) throw wrong(name, line, 'there is no key')
        const lease = leaseOf(fields)
        keys.set(key.toString('latin1'), { lease, endsLine: fields.endsLine === true })
        if (lease !== 0n) {
          ttls.set(lease, typeof fields.ttl === 'number' ? fields.ttl : undefined)
        }
      }
    }
  }
  if (header === undefined || !isWhole) throw new SourceError(`${name} is not complete`)
  const { count } = header
  if (typeof count !== 'number') throw wrong(name, 1, 'there is no count')
  return { level: levelOf(header), revision: revisionOf(header), count, keys, ttls }
}

interface KeyFile {
  key: Buffer
  file: string
}

/** In key order. */
async function keyFiles(files: Files, folder: string, of: Level): Promise<KeyFile[]> {
  const top = await files.realPath(folder)
  const level = { basis: basis(of), separator: of.separator }
  const found: KeyFile[] = []
  const keyFile = (place: readonly string[]): KeyFile => {
    const file = path.join(folder, ...place)
    const key = keyOfNames(place, level)
    if (key !== undefined && key.length > 0) return { key, file }
    throw new SourceError(`${file}: a % in a name stands before two hexadecimal digits`)
  }
  const walk = async (parents: readonly string[]): Promise<void> => {
    const isOwn = (name: string): boolean =>
      parents.length === 0 && (name === listName || name === newName)
    const all = await files.list(path.join(folder, ...parents))
    const names = all.filter((name) => !isOwn(name) && !isNoKey(name))
    if (found.length + names.length > folderKeysMax) {
      throw new SourceError(`${folder} has over ${folderKeysMax} files, too many for an export`)
    }
    for (let at = 0; at < names.length; at += batchMax) {
      const some = names.slice(at, at + batchMax).map((name) => [...parents, name])
      const kinds = await Promise.all(some.map((place) => kindOf(files, folder, { top, place })))
      for (const [index, place] of some.entries()) {
        if (kinds[index] === 'folder') await walk(place)
        else found.push(keyFile(place))
      }
    }
  }
  await walk([])
  found.sort((one, other) => one.key.compare(other.key))
  const twice = found.find(({ key }, at) => found[at + 1]?.key.equals(key))
  if (twice !== undefined) throw new SourceError(`${twice.file}: another file has the same key`)
  return found
}

/** More than any server takes for a value. */
const valueBytesMax = 64 * 1024 * 1024

/** Opens each file once, so that one which cannot be read is known before anything is written. */
async function kindOf(
  files: Files,
  folder: string,
  { top, place }: { top: string; place: readonly string[] },
): Promise<'folder' | 'file'> {
  const file = path.join(folder, ...place)
  const found = await files.stat(file)
  if (found === undefined) throw new SourceError(`${file} is a link that leads nowhere`)
  const real = await files.realPath(file)
  const isLink = real !== path.join(top, ...place)
  if (isLink && (found.isDirectory || !real.startsWith(top + path.sep))) {
    throw new SourceError(`${file} is a link ${found.isDirectory ? 'to a folder' : `to ${real}`}`)
  }
  if (found.isDirectory) return 'folder'
  if (!found.isFile) throw new SourceError(`${file} is not a file`)
  if (found.size > valueBytesMax) {
    throw new SourceError(`${file} has ${found.size} bytes, too many for a value`)
  }
  await (await files.open(file, 'read')).close()
  return 'file'
}
