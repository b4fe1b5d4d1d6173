// This module implements the columns `key.1` and `key.-1`, each of which is a segment of the key.
import { bufferView, quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'
import type { Finding } from '../columns/query-types.js'
import { hasSegments, segmentNumberOf } from './field-names.js'
import { SelectionError } from './selection-error.js'

/** Reads the segments of keys for one run of a command. */
export class SegmentReader {
  readonly #separator: Uint8Array
  /** Whether a key has had the segment, by the name of each column that has read a key. */
  readonly #isSeen = new Map<string, boolean>()

  constructor(separator: Uint8Array = Buffer.from('/')) {
    this.#separator = separator
  }

  /** Returns the column for a name such as `key.2`, or undefined for any other name. */
  findColumn<Row>(offered: readonly Column<Row>[], typedName: string): Column<Row> | undefined {
    const keyColumn = offered.find(hasSegments)
    const number = segmentNumberOf(typedName)
    if (keyColumn === undefined || number === undefined) return undefined
    if (number === 0) {
      const rule = 'key.1 is the first segment of a key, and key.-1 the last'
      throw new SelectionError(`there is no field ${quoteGoString(typedName)}; ${rule}`)
    }
    const name = `key.${number}`
    const value = (row: Row): Uint8Array | undefined => {
      const key = keyColumn.wholeKey?.(row) ?? keyColumn.value(row)
      if (!(key instanceof Uint8Array)) return undefined
      const segment = splitKey(bufferView(key), this.#separator).at(
        number > 0 ? number - 1 : number,
      )
      if (!this.#isSeen.get(name)) this.#isSeen.set(name, segment !== undefined)
      return segment
    }
    const layout = { title: name, isLeftAligned: true, fit: { narrowing: 'middle' } } as const
    return { name, ...layout, segmentSeparator: this.#separator, value }
  }

  describeUnseenSegments(): Finding[] {
    const rule = `segments are separated by ${quoteGoString(this.#separator)}, and none is empty`
    return [...this.#isSeen]
      .filter(([, isSeen]) => !isSeen)
      .map(([name]) => ({
        text: `no key has the segment ${name}; ${rule}`,
        severity: 'likelyMistake',
      }))
  }
}

function splitKey(key: Buffer, separator: Uint8Array): Buffer[] {
  const segments: Buffer[] = []
  for (let start = 0; start < key.length; ) {
    const found = key.indexOf(separator, start)
    const end = found < 0 ? key.length : found
    if (end > start) segments.push(key.subarray(start, end))
    start = end + separator.length
  }
  return segments
}
