// This module parses a hand-written file as JSON or YAML, and formats the errors of such files.
import { findConflictMarker } from './conflict-markers.js'
import {
  type DocumentNode,
  type MistakeListener,
  SyntaxProblem,
  WrittenProblem,
} from './document.js'
import { InputError, normalizeLineEnds } from './file-text.js'
import type { FileDescription } from './foreign-formats.js'
import { looksLikeJson, tryParseJson } from './json.js'
import { codeFenceMessage } from './text-mistakes.js'

/**
 * The size limit for JSON objects and YAML documents, in characters. The YAML parser needs about
 * 200 bytes of memory per byte of input.
 */
export const nestedCharactersMax = 4 * 1024 * 1024

/**
 * Calls `parse` with the text of a file, after the checks that all formats share.
 * @throws InputError naming the file, the line and the problem
 */
export async function parseFileText<Parsed>(
  text: string,
  description: FileDescription,
  parse: (text: string) => Promise<Parsed>,
): Promise<Parsed> {
  const { file } = description
  if (text.trim() === '') throw new InputError(`${file}: the input is empty`)
  if (markupStartPattern.test(text))
    throw new InputError(`${file}: the input is HTML or XML, such as an error page`)
  const normalizedText = normalizeLineEnds(text)
  try {
    if (/^\s*```/.test(normalizedText)) throw new WrittenProblem(1, codeFenceMessage)
    return await parse(normalizedText)
  } catch (error) {
    if (!(error instanceof WrittenProblem)) throw error
    const { describeForeignFormat } = await import('./foreign-formats.js')
    const foreignFormat = describeForeignFormat(normalizedText, description)
    if (foreignFormat !== undefined) throw new InputError(`${file}: ${foreignFormat}`)
    const { line, message } = findConflictMarker(normalizedText) ?? error
    throw new InputError(`${file}, line ${line}: ${message}`)
  }
}

/** `.properties` would accept any page, and YAML some. `<title>: x` is a field of YAML. */
const markupStartPattern = /^\s*<(!doctype\s|!--|\?xml\s|(html|head|body|title|h1)(\s|>(?!:\s)))/i

export const tooLargeMessage =
  'a JSON or YAML document cannot exceed 4 MB; ' +
  'use JSON Lines: write one {"key":…,"value":…} line per key'

/**
 * Parses `text` as JSON or YAML. JSON is almost a subset of YAML, but is tried first because it
 * parses 20 times faster. Broken JSON is often valid YAML with other values, so it is refused
 * unless `format`, which the name of the file stands for, is YAML.
 */
export async function parseDocument(
  text: string,
  { format, onMistake }: { format: string | undefined; onMistake: MistakeListener },
): Promise<DocumentNode> {
  const jsonResult = format === 'json' || looksLikeJson(text) ? tryParseJson(text) : undefined
  if (jsonResult !== undefined && !(jsonResult instanceof SyntaxProblem)) return jsonResult
  const isBrokenJson = jsonResult !== undefined && format !== 'yaml'
  const document = await parseYamlText(text, isBrokenJson ? undefined : onMistake).catch(
    (error: unknown) => {
      // If the text looks like JSON, report the JSON error: a YAML error would only confuse its
      // author.
      throw error instanceof WrittenProblem ? (jsonResult ?? error) : error
    },
  )
  if (!isBrokenJson) return document
  const advice = 'if the file is not meant as JSON, name it *.yaml'
  throw new WrittenProblem(jsonResult.line, `${jsonResult.message}; ${advice}`)
}

/** Parses `text` as YAML, whose parser is loaded lazily. */
export async function parseYamlText(
  text: string,
  onMistake?: MistakeListener,
): Promise<DocumentNode> {
  if (text.length > nestedCharactersMax) throw new WrittenProblem(1, tooLargeMessage)
  return (await import('./yaml.js')).parseYaml(text, onMistake)
}
