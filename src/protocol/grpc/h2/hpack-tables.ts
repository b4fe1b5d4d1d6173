// hpack-tables.ts: the fields that a header block can name by number (RFC 7541 §2.3). The first 61
// are always the same; behind them comes what this connection's blocks put there, the newest first:
//
//     1 ... 61 | 62    ...    61 + count
//     static   | newest ... oldest, which goes first
import { type Field, fieldOf, fieldOverheadBytes } from './field.js'
import { HpackError } from './huffman.js'

type Pair = readonly [name: string, value: string]

/**
 * Names and values by number, in the order of RFC 7541 appendix A; nothing has the number 0. Made
 * with little code, because every short command waits for it.
 */
export const staticPairs: readonly (Pair | undefined)[] = [
  undefined,
  ...pairs(':authority', ''),
  ...pairs(':method', 'GET', 'POST'),
  ...pairs(':path', '/', '/index.html'),
  ...pairs(':scheme', 'http', 'https'),
  ...pairs(':status', '200', '204', '206', '304', '400', '404', '500'),
  ...pairs('accept-charset', ''),
  ...pairs('accept-encoding', 'gzip, deflate'),
  ...withoutValue('accept-language accept-ranges accept access-control-allow-origin age allow'),
  ...withoutValue('authorization cache-control content-disposition content-encoding'),
  ...withoutValue('content-language content-length content-location content-range content-type'),
  ...withoutValue('cookie date etag expect expires from host if-match if-modified-since'),
  ...withoutValue('if-none-match if-range if-unmodified-since last-modified link location'),
  ...withoutValue('max-forwards proxy-authenticate proxy-authorization range referer refresh'),
  ...withoutValue('retry-after server set-cookie strict-transport-security transfer-encoding'),
  ...withoutValue('user-agent vary via www-authenticate'),
]

function pairs(name: string, ...values: readonly string[]): Pair[] {
  const all: Pair[] = []
  for (const value of values) all.push([name, value])
  return all
}

function withoutValue(names: string): Pair[] {
  const all: Pair[] = []
  for (const name of names.split(' ')) all.push([name, ''])
  return all
}

export const dynamicStart = staticPairs.length

/** By number. Judged when they are first asked for: of most nobody ever does. */
const staticFields: (Field | undefined)[] = []

function staticField(index: number): Field | undefined {
  const known = staticFields[index]
  if (known !== undefined) return known
  const pair = staticPairs[index]
  if (pair === undefined) return undefined
  const field = fieldOf(...pair)
  staticFields[index] = field
  return field
}

export class DynamicTable {
  /** A ring. The place of the nth field that went in is the remainder of n. */
  readonly #places: (Field | undefined)[] = []
  readonly #placesMax: number
  /** How many went in so far, and how many of them have gone again. */
  #added = 0
  #gone = 0
  bytes = 0
  #bytesMax: number

  /** `bytesMax` is also the most that resize() may ask for. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#placesMax = Math.floor(bytesMax / fieldOverheadBytes)
  }

  /** The field with that number, in whichever table. */
  at(index: number): Field {
    const nth = this.#added - 1 - (index - dynamicStart)
    const field = index < dynamicStart ? staticField(index) : this.#nth(nth)
    if (field === undefined) throw new HpackError(`index ${index} is in no table`)
    return field
  }

  /** What is larger than the table empties it, and that is no error (§4.4). */
  add(field: Field): void {
    this.#evict(Math.max(0, this.#bytesMax - field.size))
    if (field.size > this.#bytesMax) return
    this.#places[this.#added++ % this.#placesMax] = field
    this.bytes += field.size
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax
    this.#evict(bytesMax)
  }

  #nth(nth: number): Field | undefined {
    return nth < this.#gone ? undefined : this.#places[nth % this.#placesMax]
  }

  #evict(bytesMax: number): void {
    while (this.bytes > bytesMax) {
      const place = this.#gone++ % this.#placesMax
      this.bytes -= (this.#places[place] as Field).size
      this.#places[place] = undefined
    }
  }
}
