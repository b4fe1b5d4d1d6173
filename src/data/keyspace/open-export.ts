// open-export.ts: tells an export from a backup by how it begins, and opens it.
import path from 'node:path'
import type { Files } from '../../platform/files.js'
import { exportFile, jsonRows } from './export-file.js'
import type { Exported } from './exported.js'
import { listName } from './file-names.js'
import { SourceError } from './source.js'
import { type Text, textOf } from './text-lines.js'

interface Reading {
  files: Files
  /** People take files out of a folder on purpose; what is to be the truth must have them all. */
  mayLackFiles: boolean
  /** What else a file may be that is read line by line. */
  others?: Others | undefined
}

/** Undefined: it is no such thing. */
type Others = (text: OpenText) => Promise<Exported | undefined>

/** Undefined: it is something else, or not there. @throws SourceError for a broken export */
export async function openExport(
  file: string,
  { files, mayLackFiles, others }: Reading,
): Promise<Exported | undefined> {
  const found = await files.stat(file)
  if (found?.isDirectory) {
    // An export may well have a key that is called like the folder of a member.
    const isThere = (name: string): Promise<boolean> => files.exists(path.join(file, name))
    if (!(await isThere(listName)) && (await isThere('member'))) return undefined
    const { exportFolder } = await import('./export-folder.js')
    return exportFolder({ files, folder: file, mayLackFiles })
  }
  if (found === undefined) return undefined
  if (!found.isFile) {
    // As from `<(tsctl export app)`: it can be read once only.
    const piped = await exportIn(file, await files.readFile(file))
    if (piped !== undefined) return piped
    throw new SourceError(`the data from ${file} is no export`)
  }
  const handle = await files.open(file, 'read')
  try {
    const read: Text['read'] = (buffer, position) => handle.read(buffer, position)
    const opened = await exportOf({ name: file, read, close: () => handle.close() }, others)
    if (opened === undefined) await handle.close()
    return opened
  } catch (error) {
    await handle.close()
    throw error
  }
}

/** The same for the data from a pipe. */
export const exportIn = (
  name: string,
  content: Buffer,
  others?: Others,
): Promise<Exported | undefined> =>
  exportOf({ ...textOf(name, content), close: async () => undefined }, others)

export type OpenText = Text & { close(): Promise<void> }

async function exportOf(text: OpenText, others?: Others): Promise<Exported | undefined> {
  const start = Buffer.alloc(startBytes)
  const size = await text.read(start, 0)
  if (start.indexOf(gzipMark) === 0) {
    throw new SourceError(`${text.name} is compressed: unpack it first, as with gunzip`)
  }
  const encoding = wideEncodings[start.toString('hex', 0, 2)]
  if (encoding !== undefined) return exportOf(await converted(text, encoding), others)
  const shown = start.toString('utf8', 0, size)
  if (/^\ufeff?\s*\{\s*"tsctlExport"/.test(shown)) return exportFile(text, jsonRows)
  if (!/^\ufeff?(---\s+|#.*\n)*tsctlExport:/.test(shown)) return others?.(text)
  const { yamlRows } = await import('./yaml-rows.js')
  return exportFile(text, yamlRows)
}

/** Blank lines and comments may come first. */
const startBytes = 4096

const gzipMark = Buffer.of(0x1f, 0x8b)

/** By the first two bytes. Shells of Windows write what a command prints as UTF-16. */
const wideEncodings: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' }

async function converted(text: OpenText, encoding: string): Promise<OpenText> {
  const decoder = new TextDecoder(encoding)
  const parts: Buffer[] = []
  const piece = Buffer.alloc(pieceBytes)
  for (let at = 0; ; ) {
    const size = await text.read(piece, at)
    parts.push(Buffer.from(decoder.decode(piece.subarray(0, size), { stream: size > 0 })))
    if (size === 0) return { ...text, ...textOf(text.name, Buffer.concat(parts)) }
    at += size
  }
}

const pieceBytes = 1024 * 1024
