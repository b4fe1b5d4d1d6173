// This module recognizes an export by its first bytes (or, for a directory, by its files), and
// opens it as a `Source`.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { utf16EncodingOf } from '../../documents/file-text.js'
import { SourceError } from '../sources/source.js'
import { openExportFile, type ReadRows, readJsonRows } from './export-file.js'
import type { ExportSource } from './export-source.js'
import { metadataFileName } from './file-names.js'
import type { EmptyFolderListener } from './key-files.js'
import { PipedText } from './piped-text.js'
import { type TextInput, textFromBuffer } from './text-lines.js'
import { readUnchanged } from './unchanged-files.js'

interface OpenExportOptions {
  files: Files
  /**
   * Whether an export directory may lack some of its files, which users sometimes remove on
   * purpose. It must be false if keys that are missing from the export will be deleted (--prune).
   */
  mayLackFiles: boolean
  onEmptyFolder?: EmptyFolderListener | undefined
  /** Opens other text formats. It is tried if a regular file is not an export. */
  openOtherFormat?: FallbackOpener | undefined
}

/** Opens `text` as a source, or returns undefined if the format is not recognized. */
type FallbackOpener = (text: ClosableText) => Promise<ExportSource | undefined>

/**
 * Opens an export file or directory. Returns undefined if `file` does not exist, is a file of
 * another format, or is an etcd data directory. Throws SourceError for a damaged export, and for
 * any other directory or pipe.
 */
export async function openExport(
  file: string,
  { files, mayLackFiles, onEmptyFolder, openOtherFormat }: OpenExportOptions,
): Promise<ExportSource | undefined> {
  const stats = await files.stat(file)
  if (stats?.isDirectory) {
    // A directory with a `member` entry is an etcd data directory, unless it has an export's
    // metadata file: an export may have a key named `member`.
    const hasEntry = (name: string): Promise<boolean> => files.exists(path.join(file, name))
    if (!(await hasEntry(metadataFileName)) && (await hasEntry('member'))) return undefined
    const { openExportFolder } = await import('./export-folder.js')
    return openExportFolder({ files, folder: file, mayLackFiles, onEmptyFolder })
  }
  if (stats === undefined) return undefined
  const text = stats.isFile ? await openText(files, file) : PipedText.open(files, file)
  const source = await openExportText(text, openOtherFormat)
  if (source !== undefined) return source
  await text.close()
  if (stats.isFile) return undefined
  throw new SourceError(`the data from ${file} is not an export`)
}

async function openText(files: Files, file: string): Promise<ClosableText> {
  const handle = await files.open(file, 'read')
  const read = readUnchanged({ name: file, read: (...args) => handle.read(...args) })
  return { name: file, read, close: () => handle.close() }
}

/** Like `openExport`, for a text that is open already. It closes the text if it throws. */
export async function openExportText(
  text: ClosableText,
  openOtherFormat?: FallbackOpener,
): Promise<ExportSource | undefined> {
  try {
    return await detectAndOpen(text, openOtherFormat)
  } catch (error) {
    await text.close()
    throw error
  }
}

export type ClosableText = TextInput & { close(): Promise<void> }

async function detectAndOpen(
  text: ClosableText,
  openOtherFormat?: FallbackOpener,
): Promise<ExportSource | undefined> {
  const start = Buffer.alloc(detectionBytes)
  const size = await text.read(start, 0)
  if (start.indexOf(gzipMagic) === 0) {
    throw new SourceError(`${text.name} is compressed: unpack it first, as with gunzip`)
  }
  const encoding = utf16EncodingOf(start)
  if (encoding !== undefined)
    return detectAndOpen(await convertToUtf8(text, encoding), openOtherFormat)
  const startText = start.toString('utf8', 0, size)
  const readRows = await chooseRowReader(startText)
  const openRewritten = async () =>
    (await import('./rewritten-export.js')).openRewrittenExport(text)
  if (readRows === undefined) {
    const rewritten = exportFieldPattern.test(startText) ? await openRewritten() : undefined
    return rewritten ?? openOtherFormat?.(text)
  }
  try {
    return await openExportFile(text, readRows)
  } catch (error) {
    const rewritten = error instanceof SourceError && (await openRewritten())
    if (!rewritten) throw error
    return rewritten
  }
}

/** Matches a first object that has the field `tsctlExport` before any nested value. */
const jsonHeaderPattern = /^\ufeff?\s*\{(?:"(?:[^"\\]|\\.)*"|[^"{}[])*?"tsctlExport"\s*:/

/** In any order of its fields, an export has one of these before its first key. */
const exportFieldPattern = /\b(tsctlExport|keys|end)["']?\s*:/

/** Returns undefined unless the file begins with the header of an export. */
async function chooseRowReader(startText: string): Promise<ReadRows | undefined> {
  if (jsonHeaderPattern.test(startText)) return readJsonRows
  if (!/^\ufeff?(\s|---\s|#.*[\r\n])*tsctlExport:/.test(startText)) return undefined
  return (await import('./yaml-rows.js')).readYamlRows
}

/** How much is read to detect the format. Blank lines and comments may precede the header. */
const detectionBytes = 4096

const gzipMagic = Buffer.of(0x1f, 0x8b)

async function convertToUtf8(text: ClosableText, encoding: string): Promise<ClosableText> {
  const decoder = new TextDecoder(encoding, { fatal: true })
  const parts: Buffer[] = []
  const chunk = Buffer.alloc(chunkBytes)
  for (let offset = 0; ; ) {
    const size = await text.read(chunk, offset)
    try {
      parts.push(Buffer.from(decoder.decode(chunk.subarray(0, size), { stream: size > 0 })))
    } catch {
      throw new SourceError(`${text.name} is not valid UTF-16: it is truncated or damaged`)
    }
    if (size === 0) return { ...text, ...textFromBuffer(text.name, Buffer.concat(parts)) }
    offset += size
  }
}

const chunkBytes = 1024 * 1024
