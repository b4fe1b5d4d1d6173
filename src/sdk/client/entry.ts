// `Entry` is a key-value as the client library returns it. Its fields are strings and numbers, so
// it prints, compares and serializes to JSON as expected; the raw bytes are available through
// getters.

import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { unsignedHexId } from '../../protocol/etcd/ids.js'
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { parseJson } from './json-values.js'

/** A key or value: a string (stored as UTF-8) or raw bytes. */
export type Data = string | Uint8Array

/** Converts a key or value to a Buffer. Throws a TypeError if it is neither a string nor bytes. */
export function toBuffer(data: Data): Buffer {
  if (typeof data === 'string') return Buffer.from(data)
  if (data instanceof Uint8Array) return Buffer.from(data.buffer, data.byteOffset, data.byteLength)
  const actualType = data === null ? 'null' : typeof data
  throw new TypeError(
    'keys and values must be strings or bytes, ' +
      `not ${actualType}; convert with String(), or use putJson()`,
  )
}

/** A key with its value and metadata. */
export class Entry {
  /** The key, without the prefix of the client that read it. */
  readonly key: string
  readonly value: string
  /** The revision at which the key was created. */
  readonly createRevision: number
  /** The revision at which the key was last modified. */
  readonly modRevision: number
  /** The number of writes to the key since it was created, starting at 1. */
  readonly version: number
  /** The ID of the key's lease in hexadecimal, or undefined if it has none. */
  readonly lease: string | undefined
  readonly #stored: StoredKey
  readonly #prefixLength: number

  constructor(stored: StoredKey, prefixLength: number) {
    this.#stored = stored
    this.#prefixLength = prefixLength
    if (stored instanceof KeyValueView) {
      // Decode directly from the response's buffer, because creating a Buffer for each field would
      // take longer than decoding the text.
      const { bytes, keyFrom, keyTo, valueFrom, valueTo } = stored
      this.key = bytes.toString('utf8', keyFrom + prefixLength, keyTo)
      this.value = bytes.toString('utf8', valueFrom, valueTo)
    } else {
      this.key = stored.key.toString('utf8', prefixLength)
      this.value = stored.value.toString()
    }
    const numbers = stored instanceof KeyValueView ? stored.numbers() : stored
    this.createRevision = toRevisionNumber(numbers.createRevision)
    this.modRevision = toRevisionNumber(numbers.modRevision)
    this.version = numbers.version
    this.lease = numbers.lease === 0n ? undefined : unsignedHexId(numbers.lease)
  }

  /** The key as raw bytes, for keys that are not UTF-8 text. */
  get keyBytes(): Buffer {
    return this.#stored.key.subarray(this.#prefixLength)
  }

  /** The value as raw bytes, for values that are not UTF-8 text. */
  get valueBytes(): Buffer {
    return this.#stored.value
  }

  /** Parses the value as JSON. Throws a SyntaxError if it is not valid JSON. */
  json<T = unknown>(): T {
    return parseJson(this.key, this.value)
  }
}

/** A key-value whose 64-bit fields have been converted from decimal strings. */
export interface StoredKey {
  readonly key: Buffer
  readonly value: Buffer
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: bigint
}

export const toStoredKey = (kv: KeyValue): StoredKey => ({
  key: kv.key,
  value: kv.value,
  createRevision: toRevisionNumber(kv.create_revision),
  modRevision: toRevisionNumber(kv.mod_revision),
  version: Number(kv.version),
  lease: kv.lease === '0' ? 0n : BigInt(kv.lease),
})
