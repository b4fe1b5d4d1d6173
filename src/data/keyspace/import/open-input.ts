// This module opens whatever `import` accepts as a `Source`: an export, a hand-written file, the
// output of another tool, or an ordinary folder. `diff` and the test server use it too.
import path from 'node:path'
import type { Files } from '../../../platform/files.js'
import { decodeTextFile, InputError } from '../../documents/file-text.js'
import type { ExportSource } from '../export-source.js'
import { metadataFileName } from '../file-names.js'
import { type ClosableText, openExport, openExportFromBuffer } from '../open-export.js'
import { destinationDirectory, keyBelow } from './destination.js'
import { createEntrySource } from './entry-source.js'

export interface InputOptions {
  /** The path of the file or folder, or `-` for standard input. */
  file: string
  /** The prefix to put the keys under. An export keeps its own; see `relocateInput`. */
  toPrefix: Buffer | undefined
  /** The default for `toPrefix` if the input is of the kind 'settings' (see `ImportInput`). */
  settingsPrefix?: Buffer
  /** Joins nested field names, and the names of folders and files. */
  separator: Buffer
  /** Whether a folder that is not an export is read as one key for each file (--files). */
  acceptsPlainFolder: boolean
  /**
   * Whether the absence of a key matters, as for --prune and `diff`. The source then yields its
   * keys in order, and an export folder must have all of its files.
   */
  isWholeState: boolean
}

export interface InputDeps {
  readonly files: Files
  /** Without this function, `-` is an ordinary file name. */
  readStdin?(): Promise<Buffer>
}

export interface ImportInput {
  /** The caller prints the source's notices, and closes it. */
  readonly source: ExportSource
  /**
   * Only an export records its prefix and that it is complete. A 'keyList' has the full keys of a
   * store, as in the output of `get`. 'settings' are names that a person wrote.
   */
  readonly kind: 'export' | 'keyList' | 'settings'
}

const noPrefix = Buffer.alloc(0)

/**
 * Opens and checks the input, whatever its format.
 * @throws InputError or SourceError
 */
export async function openInput(deps: InputDeps, options: InputOptions): Promise<ImportInput> {
  const { files } = deps
  const { file, toPrefix, settingsPrefix, separator, isWholeState } = options
  const stdin = file === '-' ? await deps.readStdin?.() : undefined
  const name = stdin === undefined ? file : 'standard input'
  const stats = stdin === undefined ? await files.stat(file) : undefined
  const isPlainFolder =
    options.acceptsPlainFolder &&
    stats?.isDirectory &&
    !(await files.exists(path.join(file, metadataFileName)))
  if (isPlainFolder) {
    const { openPlainFolder } = await import('./plain-folder.js')
    const directory = destinationDirectory(toPrefix ?? settingsPrefix ?? noPrefix, separator)
    return { source: await openPlainFolder(files, { folder: file, directory }), kind: 'settings' }
  }
  // Standard input and the pipe of `<(command)` can be read only once.
  const isPipe = stats !== undefined && !stats.isFile && !stats.isDirectory
  const pipedBytes = isPipe ? await files.readFile(file) : stdin
  let kind: ImportInput['kind'] = 'export'
  const openOtherFormat = async (text: ClosableText): Promise<ExportSource | undefined> => {
    kind = 'keyList'
    const { openJsonLines } = await import('./json-lines.js')
    return openJsonLines(text, { toPrefix: toPrefix ?? noPrefix, needsKeyOrder: isWholeState })
  }
  const source =
    pipedBytes === undefined
      ? await openExport(file, { files, mayLackFiles: !isWholeState, openOtherFormat })
      : await openExportFromBuffer(name, pipedBytes, openOtherFormat)
  if (source !== undefined) return { source, kind }
  const text = decodeTextFile(pipedBytes ?? (await files.readFile(file)), name)
  if (pipedBytes !== undefined && text.trim() === '')
    throw new InputError(`${name}: the input is empty; did the previous command fail?`)
  return parseInMemory(text, { ...options, file: name })
}

/** Parses one of the formats that are read into memory in full. */
async function parseInMemory(text: string, options: InputOptions): Promise<ImportInput> {
  const { file, toPrefix, settingsPrefix, separator } = options
  const { isGetJsonOutput, parseEntries } = await import('./entries.js')
  const notices: string[] = []
  const { entries, hasFullKeys } = await parseEntries(text, {
    file,
    separator: `${separator}`,
    onMistake: ({ line, message }) => {
      const mistake = `${file}, line ${line}: ${message}`
      // A misread name would make --prune delete the intended key. A plain import only warns,
      // because released versions accept such files.
      if (options.isWholeState) throw new InputError(mistake)
      notices.push(`Warning: ${mistake}`)
    },
  })
  const prefix = toPrefix ?? (hasFullKeys ? undefined : settingsPrefix) ?? noPrefix
  const directory = destinationDirectory(prefix, separator)
  const relocated = entries.map((entry) => ({ ...entry, key: keyBelow(directory, entry.key) }))
  const source = createEntrySource(file, relocated, directory)
  const kind = hasFullKeys ? 'keyList' : 'settings'
  // `get -w json` omits an empty value, so it looks the same as one that --keys-only left out.
  const isAllEmpty = entries.length > 0 && entries.every(({ value }) => value.length === 0)
  if (isAllEmpty && isGetJsonOutput(text))
    notices.push(`Warning: ${file}: all values are empty; was it written with --keys-only?`)
  return { source: { ...source, notices }, kind }
}
