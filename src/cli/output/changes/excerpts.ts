// This module shows two values that are too long for a cell or a row by what differs in them: the
// changed fields of JSON, the changed lines of text, or the surroundings of the first difference.
//
//     cells                                          summary
//     .pool.size: 17       .pool.size: 42            pool.size 17 → 42, + tls true
//     .tls: (missing)      .tls: true
//
//     line 12: ttl: 5m     line 12: ttl: 30s         ttl: 5m → ttl: 30s
import { formatCount } from '../../../platform/plural.js'
import { characterStart, displayValue, escapeLine } from '../value-text.js'
import { type ChangedPart, findChangedLines } from './changed-parts.js'
import {
  estimateWidth,
  looksEqual,
  mapPair,
  type Pair,
  showDifference,
} from './first-difference.js'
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

/** Returns the text of the cells of two different values, with one line for each part. */
export function formatCells(
  versions: Pair<Version>,
  { isNarrow = false }: { isNarrow?: boolean },
): Pair<string> {
  const { partCount, partBytes } = cellLimits[isNarrow ? 'narrow' : 'wide']
  const { unit, parts } = findChangedParts(versions)
  const lines = parts.slice(0, partCount).map((part) => {
    const name = shortenName(part.name, previewBytes)
    const label = unit === 'field' ? `.${name}` : `line ${name}`
    return mapPair(showPart(part, partBytes), (text = '(missing)') => `${label}: ${text}`)
  })
  const omittedCount = parts.length - lines.length
  const rest = omittedCount > 0 ? `\nand ${formatCount(omittedCount, `more ${unit}`)}` : ''
  const cells = mapPair([0, 1], (side) => lines.map((line) => line[side]).join('\n') + rest)
  return looksEqual(cells) ? showBytes(versions, partBytes) : cells
}

/** A part is not shortened below this width, which holds most numbers and words. */
const partWidthMin = 12

/**
 * Returns one line about a change between two different values. It exceeds `maxWidth` only in what
 * follows the new text of the first difference.
 */
export function formatSummary(versions: Pair<Version>, maxWidth: number): string {
  const { unit, parts } = findChangedParts(versions)
  const [first] = parts
  const halfWidth = Math.max(partWidthMin, Math.floor(maxWidth / 2) - 4)
  const fits = (line: string): boolean => estimateWidth(line) <= maxWidth
  if (first === undefined) {
    const [{ json: before }, { json: after }] = versions
    if (before && before.toLine() === after?.toLine()) return 'no change in the fields shown'
    // A short value leaves more space for the other one.
    const shortest = Math.min(...versions.map(({ bytes }) => bytes.length))
    const line = showBytes(versions, Math.max(halfWidth, maxWidth - shortest - 4)).join(' → ')
    return fits(line) ? line : showBytes(versions, maxWidth)[1]
  }
  const summarize = (part: ChangedPart, { isBrief = false } = {}): string => {
    const name = unit === 'field' ? `${shortenName(part.name, isBrief ? maxWidth / 3 : 200)} ` : ''
    const partWidth = isBrief ? maxWidth - name.length : halfWidth - Math.ceil(name.length / 2)
    const [before, after] = showPart(part, Math.max(partWidthMin, partWidth))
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

const showBytes = (versions: Pair<Version>, maxBytes: number): Pair<string> =>
  showDifference(
    mapPair(versions, ({ bytes }) => bytes),
    { maxBytes, display: displayValue },
  )

function showPart({ before, after }: ChangedPart, maxBytes: number): Pair<string | undefined> {
  const isPlain = (text = ''): boolean => text.length <= maxBytes && /^[!-~]*$/.test(text)
  if (isPlain(before) && isPlain(after)) return [before, after]
  const [oldBytes, newBytes] = mapPair([before, after], (text) =>
    text === undefined ? undefined : Buffer.from(text),
  )
  if (oldBytes && newBytes) return showDifference([oldBytes, newBytes], { maxBytes })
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
