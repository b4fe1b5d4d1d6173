// This module writes the events of `history` and `watch --diff` in the simple format. Each has one
// line, which may be followed by its decoded value or its diff.
//
//       REVISION EVENT     SIZE  KEY  VALUE
//              7 PUT       80 B  /app/db  poolSize 17 → 42

import { type EventRow, modRevisionOf, toValueChange } from '../columns/key-value-columns.js'
import type { OutputBuffer } from '../output-buffer.js'
import type { SimpleRowWriter } from '../row-list.js'
import type { Terminal } from '../terminal.js'
import type { ValueDecoder } from '../text/decode.js'
import { displayText } from '../text/display-text.js'
import { humanSize } from '../text/numbers.js'
import { characterStart, displayValue, isPlainValue, previewValue } from '../text/value-text.js'
import { writeDiff } from './change-rows.js'
import { looksEqual } from './lookalikes.js'
import { previewBytes, type ValueComparer } from './value-change.js'

export interface HistoryRow extends EventRow {
  /** It is undefined if the author is unknown. */
  readonly author?: string | undefined
}

interface HistoryLayout {
  readonly comparer: ValueComparer
  /** Whether a diff replaces the value. */
  readonly withDiff: boolean
  /** Whether the events may belong to different keys. */
  readonly withKey: boolean
  /** Returns the text of the time column. Without this function, there is no such column. */
  readonly timeOf?: ((row: HistoryRow) => string) | undefined
  readonly decoder?: ValueDecoder | undefined
  readonly terminal?: Terminal | undefined
}

/** The number of spaces between the columns of a line. */
const columnGap = 2

/** The minimum number of columns for a value, however long the key is. */
export const valueWidthMin = 8

const timeWidth = 'by 2026-12-23 14:05:01'.length

const revisionWidth = 10
const eventAndSizeWidth = 'EVENT     SIZE'.length

const alignRight = (out: OutputBuffer, ascii: string, width: number): OutputBuffer =>
  out.spaces(Math.max(0, width - ascii.length)).ascii(ascii)

export function formatHistoryHeader({ withDiff, withKey, timeOf, decoder }: HistoryLayout): string {
  const timeTitle = timeOf ? ` ${'TIME'.padStart(timeWidth)}` : ''
  const titles = [
    `  REVISION${timeTitle} EVENT     SIZE`,
    withKey && 'KEY',
    !withDiff && decoder === undefined && 'VALUE',
  ]
  return titles.filter(Boolean).join('  ')
}

export function createHistoryWriter(layout: HistoryLayout): SimpleRowWriter<HistoryRow> {
  const { comparer, withDiff, withKey, timeOf, decoder, terminal } = layout
  return (out, row) => {
    const { event, kv, author } = row
    if (kv === undefined) return
    const { key, value } = kv
    const isPut = event === 'PUT'
    const lineStart = out.sizeBytes
    alignRight(out, String(modRevisionOf(kv)), revisionWidth)
    if (timeOf) out.text(` ${timeOf(row).padStart(timeWidth)}`)
    out.ascii(' ').ascii(event)
    if (isPut || withKey)
      alignRight(out, isPut ? humanSize(value.length) : '', eventAndSizeWidth - event.length)
    // The line has only ASCII so far, so each byte takes a column.
    const startWidth = out.sizeBytes - lineStart
    if (withKey) out.spaces(columnGap).keyOrValue(key)
    const showsValue = isPut && !withDiff
    const end = author === undefined ? '' : `  by ${author}`
    if (showsValue && decoder === undefined) {
      const usedWidth = terminal?.textWidth(`${withKey ? `  ${displayText(key)}` : ''}${end}`) ?? 0
      const width = terminal && terminal.width - startWidth - usedWidth - columnGap
      out.spaces(columnGap)
      if (terminal === undefined && row.previousKv === undefined) writePreview(out, value)
      else out.text(describeValue(row, value, layout, Math.max(valueWidthMin, width ?? 0)))
    }
    if (end !== '') out.text(end)
    out.ascii('\n')
    if (showsValue && decoder) out.text(decoder.renderText(value, key).replace(/^(?=.)/gm, '    '))
    if (withDiff) writeDiff(out, comparer.lines(toValueChange(row)))
  }
}

const ellipsis = Buffer.from('…')

/** Writes `previewValue()`, without creating a string if the text is plain. */
function writePreview(out: OutputBuffer, value: Uint8Array): void {
  const isCut = value.length > previewBytes
  const start = isCut ? value.subarray(0, characterStart(value, previewBytes)) : value
  if (!isPlainValue(start)) out.text(previewValue(value, previewBytes))
  else if (isCut) out.bytes(start).bytes(ellipsis)
  else out.bytes(start)
}

/**
 * Returns the value if it fits and looks changed, and otherwise what has changed in it, or else its
 * start. `width` applies only to a terminal.
 */
function describeValue(
  row: EventRow,
  value: Uint8Array,
  { comparer, terminal }: HistoryLayout,
  width: number,
): string {
  // A UTF-8 character takes at most 4 bytes.
  const maxBytes = terminal ? 4 * width : previewBytes
  if (value.length <= maxBytes) {
    const text = displayValue(value)
    const previous = row.previousKv?.value
    const isLookalike =
      previous?.equals(value) === false && looksEqual([displayValue(previous), text])
    if (!isLookalike && (terminal === undefined || terminal.textWidth(text) <= width)) return text
  }
  const text = row.previousKv
    ? (comparer.summary(toValueChange(row), terminal ? width : previewBytes) ?? '(unchanged)')
    : previewValue(value, maxBytes)
  return terminal?.truncateText(text, width) ?? text
}
