// open-export.ts: tells an export from a backup by how it begins, and opens it.
import path from 'node:path'
import type { Files } from '../../platform/files.js'
import { openExportFile, readJsonRows } from './export-file.js'
import type { ExportSource } from './export-source.js'
import { metadataFileName } from './file-names.js'
import { SourceError } from './source.js'
import { type TextInput, textFromBuffer } from './text-lines.js'

interface OpenExportOptions {
  files: Files
  /** People take files out of a folder on purpose; what is to be the truth must have them all. */
  mayLackFiles: boolean
  /** What else a file may be that is read line by line. */
  others?: FallbackOpener | undefined
}

/** Undefined: it is no such thing. */
type FallbackOpener = (text: ClosableText) => Promise<ExportSource | undefined>

/** Undefined: it is something else, or not there. @throws SourceError for a broken export */
export async function openExport(
  file: string,
  { files, mayLackFiles, others }: OpenExportOptions,
): Promise<ExportSource | undefined> {
  const stats = await files.stat(file)
  if (stats?.isDirectory) {
    // An export may well have a key that is called like the folder of a member.
    const hasEntry = (name: string): Promise<boolean> => files.exists(path.join(file, name))
    if (!(await hasEntry(metadataFileName)) && (await hasEntry('member'))) return undefined
    const { openExportFolder } = await import('./export-folder.js')
    return openExportFolder({ files, folder: file, mayLackFiles })
  }
  if (stats === undefined) return undefined
  if (!stats.isFile) {
    // As from `<(tsctl export app)`: it can be read once only.
    const pipedSource = await openExportFromBuffer(file, await files.readFile(file))
    if (pipedSource !== undefined) return pipedSource
    throw new SourceError(`the data from ${file} is no export`)
  }
  const handle = await files.open(file, 'read')
  try {
    const read: TextInput['read'] = (buffer, position) => handle.read(buffer, position)
    const source = await detectAndOpen({ name: file, read, close: () => handle.close() }, others)
    if (source === undefined) await handle.close()
    return source
  } catch (error) {
    await handle.close()
    throw error
  }
}

/** The same for the data from a pipe. */
export const openExportFromBuffer = (
  name: string,
  content: Buffer,
  others?: FallbackOpener,
): Promise<ExportSource | undefined> =>
  detectAndOpen({ ...textFromBuffer(name, content), close: async () => undefined }, others)

export type ClosableText = TextInput & { close(): Promise<void> }

async function detectAndOpen(
  text: ClosableText,
  others?: FallbackOpener,
): Promise<ExportSource | undefined> {
  const start = Buffer.alloc(detectionBytes)
  const size = await text.read(start, 0)
  if (start.indexOf(gzipMagic) === 0) {
    throw new SourceError(`${text.name} is compressed: unpack it first, as with gunzip`)
  }
  const encoding = utf16Encodings[start.toString('hex', 0, 2)]
  if (encoding !== undefined) return detectAndOpen(await convertToUtf8(text, encoding), others)
  const startText = start.toString('utf8', 0, size)
  if (/^\ufeff?\s*\{\s*"tsctlExport"/.test(startText)) return openExportFile(text, readJsonRows)
  if (!/^\ufeff?(---\s+|#.*\n)*tsctlExport:/.test(startText)) return others?.(text)
  const { readYamlRows } = await import('./yaml-rows.js')
  return openExportFile(text, readYamlRows)
}

/** Blank lines and comments may come first. */
const detectionBytes = 4096

const gzipMagic = Buffer.of(0x1f, 0x8b)

/** By the first two bytes. Shells of Windows write what a command prints as UTF-16. */
const utf16Encodings: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' }

async function convertToUtf8(text: ClosableText, encoding: string): Promise<ClosableText> {
  const decoder = new TextDecoder(encoding)
  const parts: Buffer[] = []
  const chunk = Buffer.alloc(chunkBytes)
  for (let offset = 0; ; ) {
    const size = await text.read(chunk, offset)
    parts.push(Buffer.from(decoder.decode(chunk.subarray(0, size), { stream: size > 0 })))
    if (size === 0) return { ...text, ...textFromBuffer(text.name, Buffer.concat(parts)) }
    offset += size
  }
}

const chunkBytes = 1024 * 1024
