// This module implements `ValueComparer`. It is loaded lazily, with the diff library.
import { JsonText } from '../../../data/values/json-text.js'
import { textOf } from '../../../data/values/value-kind.js'
import { type Decode, formatJson } from '../columns/value.js'
import { maxCellLength } from '../text/display-text.js'
import { formatCells, formatSummary } from './excerpts.js'
import { looksEqual } from './lookalikes.js'
import { mapPair, type Pair } from './pair.js'
import type { ValueChange, ValueComparer } from './value-change.js'
import { formatDiff, type Version } from './value-diff.js'

/** A history has many summaries, so a larger value is compared only by its bytes. */
const summarizedBytesMax = 128 * 1024

export function createValueComparer(decode?: Decode): ValueComparer {
  const read = (key: Uint8Array, bytes: Uint8Array): Version => {
    const decoded = decode?.(bytes, key)
    if (decoded === undefined) return { bytes, text: textOf(bytes) }
    if (typeof decoded === 'string') return { bytes, text: decoded, isDescription: true }
    const json = decoded instanceof JsonText ? decoded : new JsonText(formatJson(decoded))
    return { bytes, text: json.text, json }
  }
  // The cells of a row are requested one after the other, and the two values are compared once.
  let last: { values: Pair<Uint8Array>; cells: Pair<string> } | undefined
  return {
    lines: ({ key, before, after }) =>
      formatDiff(mapPair([before, after], (value) => value && read(key, value))),
    cell(change, { side, maxBytes, renderer, whole }) {
      const values = differentValues(change)
      if (values === undefined) return undefined
      if (last?.values[0] !== values[0] || last.values[1] !== values[1]) {
        let cells =
          values.every(({ length }) => length <= maxBytes) &&
          mapPair(values, (value) => whole(value))
        if (!cells || looksEqual(cells) || cells.some((cell) => cell.length > maxCellLength)) {
          const versions = mapPair(values, (value) => read(change.key, value))
          cells = mapPair(formatCells(versions, renderer), (cell) => renderer.text(cell))
        }
        last = { values, cells }
      }
      return last.cells[side === 'before' ? 0 : 1]
    },
    summary(change, maxWidth) {
      const values = differentValues(change)
      if (values === undefined) return undefined
      const isLarge = values.some(({ length }) => length > summarizedBytesMax)
      const versions = mapPair(values, (bytes) =>
        isLarge ? { bytes, text: undefined } : read(change.key, bytes),
      )
      return formatSummary(versions, maxWidth)
    },
  }
}

const differentValues = ({ before, after }: ValueChange): Pair<Uint8Array> | undefined =>
  before && after && Buffer.compare(before, after) !== 0 ? [before, after] : undefined
