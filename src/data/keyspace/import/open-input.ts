// This module opens whatever `import` accepts as a `Source`: an export, a hand-written file, the
// output of another tool, or an ordinary folder. `diff` and the test server use it too.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import type { ListRule, WrittenName } from '../../documents/document.js'
import { decodeTextFile, InputError } from '../../documents/file-text.js'
import { formatOfFileName, type InputFormat } from '../../documents/input-format.js'
import { describeInvisible } from '../../documents/invisible-characters.js'
import { createMistakeReporter, type MistakeReporter } from '../../documents/likely-mistakes.js'
import type { ExportSource } from '../export/export-source.js'
import { metadataFileName } from '../export/file-names.js'
import { type ClosableText, openExport, openExportText } from '../export/open-export.js'
import { PipedText } from '../export/piped-text.js'
import {
  type AmbiguousKey,
  destinationDirectory,
  findRepeatedPrefix,
  findWholeKey,
  keyBelow,
} from './destination.js'
import { encodedKeysMessage, looksEncoded } from './dump-items.js'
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
  /** Overrides the file's extension. Exports and the output of `get` are recognized regardless. */
  format?: InputFormat | undefined
  /** How the lists of a JSON or YAML file are stored. The default is 'json'. */
  lists?: ListRule | undefined
  /** Whether a folder that is not an export is read as one key for each file (--files). */
  acceptsPlainFolder: boolean
  /**
   * Whether the absence of a key matters, as for --prune and `diff`. The source then yields its
   * keys in order, and an export folder must have all of its files.
   */
  isWholeState: boolean
  /** Whether suspicious input gets a warning instead of an error (--force). */
  force?: boolean | undefined
}

export interface InputDeps {
  readonly files: Files
  /** Without standard input, `-` is an ordinary file name. */
  readonly input?: { allChunks(): AsyncIterable<Uint8Array> }
}

export interface ImportInput {
  /** The caller prints the source's notices, and closes it. */
  readonly source: ExportSource
  /**
   * Only an export records its prefix and that it is complete. A 'keyList' has the full keys of a
   * store, as in the output of `get`. 'settings' are names that a person wrote.
   */
  readonly kind: 'export' | 'keyList' | 'settings'
  /**
   * The keys that the file names without giving them a value, as `tls: {}` does. They are neither
   * written nor deleted.
   */
  readonly untouchedKeys?: readonly Buffer[]
  /**
   * Returns whether `key` belongs to a file or subfolder that --files ignores, such as `.htpasswd`.
   * Such a key is not deleted either.
   */
  readonly isIgnoredKey?: (key: Buffer) => boolean
  readonly ambiguousKeys?: readonly AmbiguousKey[]
  /** Whether the input is the output of `get -w json`, or its items as lines. */
  readonly isDump?: boolean
  /** Whether the input is the output of `get` without any value, as after --keys-only. */
  readonly lacksValues?: boolean
  /** Whether the input has needed --force. */
  readonly isSuspicious?: boolean
}

/** Receives the messages about an input, each of which starts with the name of the file. */
interface Findings {
  warn(message: string): void
  reportMistake: MistakeReporter
}

const noPrefix = Buffer.alloc(0)

/**
 * Opens and checks the input, whatever its format.
 * @throws InputError or SourceError
 */
export async function openInput(deps: InputDeps, options: InputOptions): Promise<ImportInput> {
  const warnings: string[] = []
  const warn = (message: string): void => void warnings.push(`Warning: ${message}`)
  let isSuspicious = false
  const reportMistake = createMistakeReporter(options, (message) => {
    isSuspicious = true
    warnings.push(message)
  })
  const input = await openAnyInput(deps, options, { warn, reportMistake })
  const notices = [...(input.source.notices ?? []), ...warnings]
  const source = { ...input.source, notices, isExport: input.kind === 'export' }
  return { ...input, source, isSuspicious }
}

async function openAnyInput(
  deps: InputDeps,
  options: InputOptions,
  findings: Findings,
): Promise<ImportInput> {
  const { files } = deps
  const { file, toPrefix, settingsPrefix, separator, format, isWholeState } = options
  const stdin = file === '-' ? deps.input?.allChunks() : undefined
  const name = stdin === undefined ? file : 'standard input'
  const stats = stdin === undefined ? await files.stat(file) : undefined
  const onEmptyFolder = (folder: string): void => {
    const advice = 'fetch it if it is a git submodule, or else remove it or add a file .gitkeep'
    findings.reportMistake(`${folder} is an empty folder; ${advice}`)
  }
  const isPlainFolder =
    options.acceptsPlainFolder &&
    stats?.isDirectory &&
    !(await files.exists(path.join(file, metadataFileName)))
  if (isPlainFolder) {
    const { openPlainFolder } = await import('./plain-folder.js')
    const directory = destinationDirectory(toPrefix ?? settingsPrefix ?? noPrefix, separator)
    const onMistake = findings.reportMistake
    const folder = await openPlainFolder(files, {
      folder: file,
      directory,
      onEmptyFolder,
      onMistake,
    })
    warnOfUnusedOptions(`${name} is a folder`, options, findings)
    return { ...folder, kind: 'settings' }
  }
  // Standard input and the pipe of `<(command)` can be read only once.
  const isPipe = stats !== undefined && !stats.isFile && !stats.isDirectory
  const pipe = isPipe ? PipedText.open(files, file) : stdin && new PipedText(name, stdin)
  let isJsonLines = false
  let isDump = false
  const openOtherFormat = async (text: ClosableText): Promise<ExportSource | undefined> => {
    isJsonLines = true
    const { jsonLinesSeparator, openJsonLines } = await import('./json-lines.js')
    const prefix = toPrefix ?? noPrefix
    const lines = await openJsonLines(text, {
      toPrefix: prefix,
      format,
      needsKeyOrder: isWholeState,
      onDump({ doubt }) {
        isDump = true
        if (doubt !== undefined) findings.reportMistake(doubt)
      },
    })
    if (lines !== undefined && prefix.length > 0 && !separator.equals(jsonLinesSeparator)) {
      const problem =
        '--separator does not apply to JSON Lines, where prefix and key are always joined with /'
      findings.reportMistake(
        `${name}: ${problem}; remove --separator, or put the full keys in the file`,
      )
    }
    return lines
  }
  const mayLackFiles = !isWholeState
  const source =
    pipe === undefined
      ? await openExport(file, { files, mayLackFiles, openOtherFormat, onEmptyFolder })
      : await openExportText(pipe, openOtherFormat)
  if (source !== undefined && isJsonLines) {
    const unused = format === 'jsonl' ? { lists: options.lists } : options
    warnOfUnusedOptions(`${name} is a list of keys in JSON Lines`, unused, findings)
    const isAlsoSettings = source.keyCount === 1 && formatOfFileName(name) === 'json'
    if (isAlsoSettings && format === undefined && !isDump)
      findings.warn(
        `${name} is read as JSON Lines, so its fields "key" and "value" describe a single key; ` +
          'to make each field a key of its own, pass --format json',
      )
    return { source, kind: 'keyList', isDump }
  }
  if (source !== undefined) {
    warnOfUnusedOptions(`${name} is an export`, options, findings)
    return { source, kind: 'export' }
  }
  const text = decodeTextFile(await (pipe ? readPipe(pipe) : files.readFile(file)), name)
  if (pipe !== undefined && text.trim() === '')
    throw new InputError(`${name}: the input is empty; did the previous command fail?`)
  return parseInMemory(text, { ...options, file: name }, findings)
}

/** Only the JSON of `get` or Consul is large. A runtime has no longer string than that limit. */
async function readPipe(pipe: PipedText): Promise<Buffer> {
  const start = Buffer.alloc(64)
  await pipe.read(start, 0)
  const maxMegabytes = /^\W*[[{]/.test(start.toString('latin1')) ? 512 : 64
  const bytes = await pipe.readAll(maxMegabytes * 1024 * 1024)
  if (bytes !== undefined) return bytes
  await pipe.close()
  const advice = 'only an export or JSON Lines may be larger'
  throw new InputError(`${pipe.name}: the input exceeds ${maxMegabytes} MB; ${advice}`)
}

/** These options are no error, because `diff` passes them to both of its sides. */
function warnOfUnusedOptions(
  reason: string,
  { format, lists }: Pick<InputOptions, 'format' | 'lists'>,
  { warn }: Findings,
): void {
  if (format !== undefined) warn(`${reason}, so --format does not apply to it`)
  if (lists === 'index') warn(`${reason}, so --lists does not apply to it`)
}

/** Parses one of the formats that are read into memory in full. */
async function parseInMemory(
  text: string,
  options: InputOptions,
  findings: Findings,
): Promise<ImportInput> {
  const { file, toPrefix, settingsPrefix, separator, format, lists } = options
  const locate = (line: number, message: string): string => `${file}, line ${line}: ${message}`
  const { parseEntries } = await import('./entries.js')
  const parsed = await parseEntries(text, {
    file,
    separator: `${separator}`,
    format,
    lists,
    onMistake: ({ line, message }) => findings.reportMistake(locate(line, message)),
  })
  const { entries, origin, topNames, emptyNames, possibleFields } = parsed
  if (origin !== 'get' && looksEncoded(entries.map(({ key }) => `${key}`)))
    findings.reportMistake(`${file}: ${encodedKeysMessage}`)
  const prefix = toPrefix ?? (origin === 'settings' ? settingsPrefix : undefined) ?? noPrefix
  const directory = destinationDirectory(prefix, separator)
  const toKey = ({ name }: WrittenName): Buffer => keyBelow(directory, Buffer.from(name))
  const quoteKey = (name: WrittenName): string => JSON.stringify(`${toKey(name)}`)
  const wholeKey = findWholeKey(topNames, directory)
  if (wholeKey !== undefined) {
    const key = quoteKey(wholeKey)
    const written = JSON.stringify(wholeKey.name)
    const problem = `the name ${written} already starts with the prefix, so the key would be ${key}`
    const message = locate(wholeKey.line, `${problem}; remove the prefix from the names`)
    findings.reportMistake(message, { hidesForce: true })
  }
  if (origin === 'get') {
    const unused = format === 'json' ? { lists } : options
    warnOfUnusedOptions(`${file} is the output of \`get\``, unused, findings)
  }
  // `get -w json` omits an empty value, so it looks the same as one that --keys-only left out.
  const lacksValues =
    origin === 'get' && entries.length > 0 && entries.every(({ value }) => value.length === 0)
  if (origin === 'consul') warnOfUnusedOptions(`${file} is a Consul export`, { lists }, findings)
  const relocated = entries.map((entry) => ({ ...entry, key: keyBelow(directory, entry.key) }))
  const mistypedFields = possibleFields.map((field) => ({
    key: toKey(field),
    otherKey: keyBelow(directory, Buffer.from(field.fieldName)),
    line: field.line,
    cause: 'YAML reads the line as text, because the name is not followed by a colon and a space',
  }))
  const lookalikes = parsed.lookalikeNames.map((lookalike) => ({
    key: toKey(lookalike),
    otherKey: keyBelow(directory, Buffer.from(lookalike.visibleName)),
    line: lookalike.line,
    cause: `${describeInvisible(lookalike.name)}, or quote the name`,
    isLookalike: true,
  }))
  const repeatedPrefixes = origin === 'settings' ? findRepeatedPrefix(relocated, directory) : []
  return {
    source: createEntrySource(file, relocated, directory),
    kind: origin === 'settings' ? 'settings' : 'keyList',
    untouchedKeys: emptyNames.map(toKey),
    ambiguousKeys: [...mistypedFields, ...lookalikes, ...repeatedPrefixes],
    isDump: origin === 'get',
    lacksValues,
  }
}
