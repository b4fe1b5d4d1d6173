// This module shows two values that are too long for a cell or a row by what differs in them: the
// changed fields of JSON, the changed lines of text, or the surroundings of each difference.
//
//     cells                                          summary
//     .pool.size: 17       .pool.size: 42            pool.size 17 → 42, + tls true
//     .tls: (missing)      .tls: true
//
//     line 12: ttl: 5m     line 12: ttl: 30s         ttl: 5m → ttl: 30s
import { formatCount } from '../../../platform/plural.js'
import type { CellRenderer } from '../columns/column.js'
import { hexText } from '../text/display-text.js'
import { characterStart, displayValue, escapeLine } from '../text/value-text.js'
import { type ChangedPart, findChangedLines } from './changed-parts.js'
import { type DifferenceOptions, roughWidth, showDifferences } from './differences.js'
import { looksEqual } from './lookalikes.js'
import { mapPair, type Pair } from './pair.js'
import { previewBytes } from './value-change.js'
import { changedFieldsOf, type Version } from './value-diff.js'

/** The changed fields or lines. There are none if the values are binary or single lines. */
function findChangedParts(versions: Pair<Version>): {
  unit: 'field' | 'line'
  parts: readonly ChangedPart[]
} {
  const fields = changedFieldsOf(versions)
  if (fields.length > 0) return { unit: 'field', parts: fields }
  const [before, after] = mapPair(versions, ({ text }) => text)
  if (before === undefined || after === undefined) return { unit: 'line', parts: [] }
  const hasLines = [before, after].some((text) => text.trimEnd().includes('\n'))
  return { unit: 'line', parts: hasLines ? findChangedLines([before, after]) : [] }
}

/** How much a cell shows. A terminal wraps each part into several lines, so it gets fewer. */
const cellLimits = {
  wide: { partCount: 20, partBytes: previewBytes },
  narrow: { partCount: 5, partBytes: 36 },
}

/** The number of differences that a cell shows of one field or line. */
const differencesMax = 5

const nameLengthMax = 200

/** Returns the text of the cells of two different values, with one line for each part. */
export function formatCells(
  versions: Pair<Version>,
  { isNarrow, isHex }: CellRenderer,
): Pair<string> {
  const { partCount, partBytes } = cellLimits[isNarrow ? 'narrow' : 'wide']
  const limits = { maxBytes: partBytes, maxParts: differencesMax }
  if (isHex) {
    return showBytes(versions, { ...limits, displayWhole: hexText, displayPart: hexText })
  }
  const { unit, parts } = findChangedParts(versions)
  const lines = parts.slice(0, partCount).map((part) => {
    const name = shortenName(part.name, nameLengthMax)
    const label = unit === 'field' ? `.${name}` : `line ${name}`
    return mapPair(showPart(part, limits), (text = '(missing)') => `${label}: ${text}`)
  })
  const omittedCount = parts.length - lines.length
  const rest = omittedCount > 0 ? `\nand ${formatCount(omittedCount, `more ${unit}`)}` : ''
  const cells = mapPair([0, 1], (side) => lines.map((line) => line[side]).join('\n') + rest)
  return looksEqual(cells) ? showBytes(versions, limits) : cells
}

/** A part is not shortened below this width, which holds most numbers and words. */
const partWidthMin = 12

/** The width that is left for the count of further differences. */
const countWidth = ' (+1 more)'.length

/**
 * Returns one line about a change between two different values. It exceeds `maxWidth` only in what
 * follows the new text of the first difference.
 */
export function formatSummary(versions: Pair<Version>, maxWidth: number): string {
  const { unit, parts } = findChangedParts(versions)
  const [first] = parts
  const halfWidth = Math.max(partWidthMin, Math.floor(maxWidth / 2) - 4)
  const fits = (line: string): boolean => roughWidth(line) <= maxWidth
  if (first === undefined) {
    const [{ json: before }, { json: after }] = versions
    if (before && before.toLine() === after?.toLine()) return 'no change in the fields shown'
    // A short value leaves more space for the other one.
    const shortest = Math.min(...versions.map(({ bytes }) => bytes.length))
    const widths = [Math.max(halfWidth, maxWidth - shortest - 4), halfWidth - countWidth]
    for (const width of widths) {
      const line = showBytes(versions, onePart(Math.max(partWidthMin, width))).join(' → ')
      if (fits(line)) return line
    }
    return `→ ${showBytes(versions, onePart(Math.max(maxWidth >> 1, maxWidth - countWidth)))[1]}`
  }
  const summarize = (part: ChangedPart, { isBrief = false } = {}): string => {
    const nameLength = isBrief ? maxWidth / 3 : nameLengthMax
    const name = unit === 'field' ? `${shortenName(part.name, nameLength)} ` : ''
    const partWidth = isBrief ? maxWidth - name.length : halfWidth - Math.ceil(name.length / 2)
    const [before, after] = showPart(part, onePart(Math.max(partWidthMin, partWidth)))
    if (after === undefined) return `− ${name.trimEnd() || before}`
    if (before === undefined) return `+ ${name}${after}`
    return `${name}${isBrief ? '' : `${before} `}→ ${after}`
  }
  let line = summarize(first)
  if (!fits(line)) line = summarize(first, { isBrief: true })
  for (const [index, part] of parts.slice(1).entries()) {
    const longer = `${line}, ${summarize(part)}`
    const isLast = index === parts.length - 2
    const rest = `, ${formatCount(parts.length - 1 - index, `more ${unit}`)}`
    if (!fits(isLast ? longer : longer + rest)) return line + rest
    line = longer
  }
  return line
}

const onePart = (maxBytes: number): DifferenceOptions => ({ maxBytes, maxParts: 1 })

const showBytes = (versions: Pair<Version>, options: DifferenceOptions): Pair<string> =>
  showDifferences(
    mapPair(versions, ({ bytes }) => bytes),
    { displayWhole: displayValue, ...options },
  )

function showPart(
  { before, after }: ChangedPart,
  options: DifferenceOptions,
): Pair<string | undefined> {
  const { maxBytes } = options
  const isPlain = (text = ''): boolean => text.length <= maxBytes && /^[!-~]*$/.test(text)
  if (isPlain(before) && isPlain(after)) return [before, after]
  const [oldBytes, newBytes] = mapPair([before, after], (text) =>
    text === undefined ? undefined : Buffer.from(text),
  )
  if (oldBytes && newBytes) return showDifferences([oldBytes, newBytes], options)
  return mapPair([oldBytes, newBytes], (bytes) => {
    if (bytes === undefined) return undefined
    const end = characterStart(bytes, maxBytes)
    return escapeLine(bytes.toString('utf8', 0, end)) + (end < bytes.length ? '…' : '')
  })
}

/** Keeps the end of a path, which names the field itself. */
function shortenName(name: string, maxLength: number): string {
  const end = name.slice(-Math.max(1, Math.floor(maxLength))).replace(/^[\udc00-\udfff]/, '')
  return escapeLine(end.length < name.length ? `…${end}` : name)
}
