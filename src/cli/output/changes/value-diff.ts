// This module describes the difference between two values in human-readable lines. Text is shown as
// a unified diff, decoded objects are compared field by field, and binary data is described by its
// size and its first difference.
//
//     text                    object
//     -replicas: 1            ~ spec.replicas: 1 -> 3
//     +replicas: 3            + spec.paused: true
import { structuredPatch } from 'diff'
import { JsonText } from '../../../data/values/json-text.js'
import { textOf } from '../../../data/values/value-kind.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import { escapeControlCharacters, maxCellLength, truncateCell } from '../display-text.js'
import { humanSize } from '../numbers.js'
import { type ChangedPart, findChangedFields, maxEdits } from './changed-parts.js'
import {
  firstDifference,
  looksEqual,
  mapPair,
  type Pair,
  showDifference,
} from './first-difference.js'

/** A value as it is compared. */
export interface Version {
  readonly bytes: Uint8Array
  /** The stored text or the decoded form. It is undefined for binary data. */
  readonly text: string | undefined
  /** The decoded object, with --decode. */
  readonly json?: JsonText
  /** Whether `text` only says that the value is encrypted or damaged. */
  readonly isDescription?: true
}

/** Returns the fields that differ if both values are objects, with or without --decode. */
export function changedFieldsOf(versions: Pair<Version>): ChangedPart[] {
  const [before, after] = mapPair(versions, ({ json, text = '' }) => json ?? JsonText.parse(text))
  return before && after ? findChangedFields([before, after]) : []
}

/** Returns the lines of a diff. There is at least one if both values exist and differ. */
export function formatDiff(versions: Pair<Version | undefined>): string[] {
  const [before, after] = versions
  const texts = mapPair(versions, (version) => (version === undefined ? '' : version.text))
  if (texts[0] === undefined || texts[1] === undefined) return describeBinary(versions)
  if (before && after) {
    if (Buffer.compare(before.bytes, after.bytes) === 0) return []
    // A diff of text would shorten JSON that is one long line.
    const isLong = [before, after].some(({ text = '' }) => isLongLine(text))
    const fields = before.json || isLong ? changedFieldsOf([before, after]) : []
    if (fields.length > 0) return fields.map(formatField)
    if (texts[0] === texts[1]) {
      if (before.isDescription) return describeBinary(versions)
      const isStoredAsText = textOf(before.bytes) !== undefined
      return [isStoredAsText ? onlyHiddenFields : onlyHiddenFieldsOrEncoding]
    }
  }
  return diffText([texts[0], texts[1]])
}

const onlyHiddenFields = '\\ Only the managed fields or white space differ'
const onlyHiddenFieldsOrEncoding = '\\ Only the managed fields or the encoding differ'

const isLongLine = (text: string): boolean =>
  text.length >= maxCellLength && !text.trimEnd().includes('\n')

function formatField({ name, before, after }: ChangedPart): string {
  if (before === undefined) return formatLine(`+ ${name}: ${after}`)
  if (after === undefined) return formatLine(`- ${name}: ${before}`)
  return `${formatLine(`~ ${name}:`)} ${formatReplacedLine([before, after]).join(' -> ')}`
}

/** The number of unchanged lines shown around each change. */
const contextLines = 3

function diffText(texts: Pair<string>): string[] {
  // Most values have no trailing newline, so its absence is reported only if the other value has
  // one.
  const hasSameEnding = texts.includes('') || texts[0].endsWith('\n') === texts[1].endsWith('\n')
  const [before, after] = hasSameEnding ? mapPair(texts, withTrailingNewline) : texts
  const options = { context: contextLines, maxEditLength: maxEdits }
  const hunks = structuredPatch('', '', before, after, '', '', options)?.hunks
  if (hunks === undefined) return formatHunk([...markLines('-', before), ...markLines('+', after)])
  return hunks.flatMap(({ lines, oldStart, oldLines, newStart, newLines }) => {
    const omitsHeader = hunks.length === 1 && oldStart <= 1
    const header = omitsHeader ? [] : [`@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`]
    return [...header, ...formatHunk(lines)]
  })
}

const withTrailingNewline = (text: string): string =>
  text === '' || text.endsWith('\n') ? text : `${text}\n`

const markLines = (mark: string, text: string): string[] =>
  withTrailingNewline(text)
    .split('\n')
    .slice(0, -1)
    .map((line) => `${mark}${line}`)

/** Formats marked lines. Each removed line is compared with the added line that replaces it. */
function formatHunk(lines: readonly string[]): string[] {
  const formatted: string[] = []
  let removedIndexes: number[] = []
  let addedCount = 0
  lines.forEach((line, index) => {
    if (line[0] === '-') removedIndexes.push(index)
    if (line[0] === ' ') {
      removedIndexes = []
      addedCount = 0
    }
    const removedIndex = line[0] === '+' ? removedIndexes[addedCount++] : undefined
    if (removedIndex === undefined) return
    const [before, after] = formatReplacedLine([lines[removedIndex]?.slice(1) ?? '', line.slice(1)])
    formatted[removedIndex] = `-${before}`
    formatted[index] = `+${after}`
  })
  return lines.map((line, index) => formatted[index] ?? formatLine(line))
}

const formatLine = (line: string): string =>
  truncateCell(escapeControlCharacters(line.slice(0, maxCellLength + 1)), line.length)

/** The number of bytes that are shown of a line that is too long to show in full. */
const excerptBytes = 200

function formatReplacedLine(lines: Pair<string>): Pair<string> {
  const isLong = lines.some(({ length }) => length >= maxCellLength)
  const formatted = mapPair(lines, formatLine)
  if (lines[0] === lines[1] || !(isLong || looksEqual(formatted))) return formatted
  const values = mapPair(lines, (line) => Buffer.from(line))
  return showDifference(values, { maxBytes: excerptBytes })
}

/** The number of bytes that are shown from the first difference of binary data. */
const differingBytes = 8

function describeBinary(versions: Pair<Version | undefined>): string[] {
  const [before, after] = mapPair(versions, (version) => version?.bytes)
  if (before && after && Buffer.compare(before, after) === 0) return []
  const offset = before && after && firstDifference([before, after])
  const describe = (mark: string, value: Uint8Array | undefined): string[] => {
    if (value === undefined) return []
    const line = `${mark}${humanSize(value.length)} of binary data`
    if (offset === undefined) return [line]
    const hex = bufferView(value).toString('hex', offset, offset + differingBytes)
    return [`${line}, at offset ${offset}:${hex.replace(/../g, ' $&') || ' its end'}`]
  }
  return [...describe('-', before), ...describe('+', after)]
}
