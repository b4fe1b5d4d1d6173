// entry.ts: a stored key with its value, as programs read it: texts and numbers, so that it prints,
// compares and turns into JSON as one expects; the bytes behind the texts are there, too.
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { parseJson } from './json-values.js'

/** A key or value: text, or bytes that need not be text. */
export type Data = string | Uint8Array

/** @throws TypeError */
export function toBuffer(data: Data): Buffer {
  if (typeof data === 'string') return Buffer.from(data)
  if (data instanceof Uint8Array) return Buffer.from(data.buffer, data.byteOffset, data.byteLength)
  const actualType = data === null ? 'null' : typeof data
  throw new TypeError(
    `keys and values must be text or bytes, not ${actualType}; see String(), putJson()`,
  )
}

/** What the server knows of a key. */
export class Entry {
  /** Without the prefix of the client that read it. */
  readonly key: string
  readonly value: string
  /** The revision at which the key was created. */
  readonly createRevision: number
  /** The revision at which it was changed last. */
  readonly modRevision: number
  /** How often it was written since it was created: 1 at first. */
  readonly version: number
  /** ID of its lease, in hexadecimal; undefined: it has none. */
  readonly lease: string | undefined
  readonly #stored: StoredKey
  readonly #prefixLength: number

  constructor(stored: StoredKey, prefixLength: number) {
    this.#stored = stored
    this.#prefixLength = prefixLength
    if (stored instanceof KeyValueView) {
      // Without a Buffer for each, which would take longer than the text.
      const { bytes, keyFrom, keyTo, valueFrom, valueTo } = stored
      this.key = bytes.toString('utf8', keyFrom + prefixLength, keyTo)
      this.value = bytes.toString('utf8', valueFrom, valueTo)
    } else {
      this.key = stored.key.toString('utf8', prefixLength)
      this.value = stored.value.toString()
    }
    const numbers = stored instanceof KeyValueView ? stored.numbers() : stored
    this.createRevision = numbers.createRevision
    this.modRevision = numbers.modRevision
    this.version = numbers.version
    this.lease = numbers.lease === 0n ? undefined : BigInt.asUintN(64, numbers.lease).toString(16)
  }

  /** For keys that are not text. */
  get keyBytes(): Buffer {
    return this.#stored.key.subarray(this.#prefixLength)
  }

  /** For values that are not text. */
  get valueBytes(): Buffer {
    return this.#stored.value
  }

  /** The value as JSON. @throws SyntaxError */
  json<T = unknown>(): T {
    return parseJson(this.key, this.value)
  }
}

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
  createRevision: Number(kv.create_revision),
  modRevision: Number(kv.mod_revision),
  version: Number(kv.version),
  lease: kv.lease === '0' ? 0n : BigInt(kv.lease),
})
