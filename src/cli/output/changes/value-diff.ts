// This module describes the difference between two values in human-readable lines. Text is shown as
// a unified diff, decoded objects are compared field by field, and binary data is described by its
// size and its first difference.
//
//     text                    object
//     -replicas: 1            ~ spec.replicas: 1 -> 3
//     +replicas: 3            + spec.paused: true
import { JsonText } from '../../../data/values/json-text.js'
import { textOf } from '../../../data/values/value-kind.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import { escapeControlCharacters, maxCellLength, truncateCell } from '../text/display-text.js'
import { humanSize } from '../text/numbers.js'
import { type MarkedLine, markLines, withDistinctLines } from './changed-lines.js'
import { type ChangedPart, findChangedFields, splitLines } from './changed-parts.js'
import { firstDifference, showDifferences } from './differences.js'
import { looksEqual } from './lookalikes.js'
import { mapPair, type Pair } from './pair.js'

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
  const lines = markLines(
    mapPair(hasSameEnding ? mapPair(texts, withTrailingNewline) : texts, splitLines),
  )
  const hunks = splitIntoHunks(lines)
  return hunks.flatMap(({ lines: hunkLines, start }) => {
    const [oldCount, newCount] = countLines(hunkLines)
    const header = `@@ -${start[0]},${oldCount} +${start[1]},${newCount} @@`
    const omitsHeader = hunks.length === 1 && start[0] === 1
    return [...(omitsHeader ? [] : [header]), ...formatHunk(hunkLines)]
  })
}

const withTrailingNewline = (text: string): string =>
  text === '' || text.endsWith('\n') ? text : `${text}\n`

/** Changed lines with their context, and the number of the first line in each text. */
interface Hunk {
  readonly lines: readonly MarkedLine[]
  readonly start: Pair<number>
}

function splitIntoHunks(lines: readonly MarkedLine[]): Hunk[] {
  const ranges: { from: number; to: number }[] = []
  lines.forEach(({ mark }, index) => {
    if (mark === ' ') return
    const from = Math.max(0, index - contextLines)
    const to = index + 1 + contextLines
    const last = ranges.at(-1)
    if (last !== undefined && from <= last.to) last.to = to
    else ranges.push({ from, to })
  })
  let start: Pair<number> = [1, 1]
  return ranges.map(({ from, to }, index) => {
    const passed = countLines(lines.slice(ranges[index - 1]?.from ?? 0, from))
    start = mapPair(start, (number, side) => number + passed[side])
    return { lines: lines.slice(from, to), start }
  })
}

/** Returns how many of the lines belong to the old text and to the new text. */
const countLines = (lines: readonly MarkedLine[]): Pair<number> =>
  mapPair(['+', '-'], (other) => lines.filter(({ mark }) => mark !== other).length)

/** Each removed line is compared with the added line that replaces it. */
function formatHunk(hunkLines: readonly MarkedLine[]): string[] {
  const lines = withDistinctLines(
    hunkLines.map(({ mark, text }) => ({ mark, text: text.replace(/\n$/, '') })),
    escapeControlCharacters,
  )
  const formatted: string[] = []
  let removedIndexes: number[] = []
  let addedCount = 0
  lines.forEach(({ mark, text }, index) => {
    if (mark === '-') removedIndexes.push(index)
    if (mark === ' ') {
      removedIndexes = []
      addedCount = 0
    }
    const removedIndex = mark === '+' ? removedIndexes[addedCount++] : undefined
    if (removedIndex === undefined) return
    const [before, after] = formatReplacedLine([lines[removedIndex]?.text ?? '', text])
    formatted[removedIndex] = `-${before}`
    formatted[index] = `+${after}`
  })
  return lines.flatMap(({ mark, text }, index) => {
    const line = formatted[index] ?? formatLine(mark + text)
    return hunkLines[index]?.text.endsWith('\n') ? line : [line, '\\ No newline at end of file']
  })
}

const formatLine = (line: string): string =>
  truncateCell(escapeControlCharacters(line.slice(0, maxCellLength + 1)), line.length)

/** How much is shown of a line that is too long to show in full. */
const excerptLimits = { maxBytes: 200, maxParts: 20 }

function formatReplacedLine(lines: Pair<string>): Pair<string> {
  const isLong = lines.some(({ length }) => length >= maxCellLength)
  const formatted = mapPair(lines, (line) => formatLine(line))
  if (lines[0] === lines[1] || !(isLong || looksEqual(formatted))) return formatted
  const values = mapPair(lines, (line) => Buffer.from(line))
  return showDifferences(values, excerptLimits)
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
