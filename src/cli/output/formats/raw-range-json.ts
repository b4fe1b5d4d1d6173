// This module writes the JSON for a RangeResponse directly from its encoded bytes, because decoding
// many key-values into objects would dominate the time and memory of `get`.
//
// The few fields other than `kvs` are called the envelope. They are decoded and formatted by the
// ordinary JSON printer, with a placeholder for the key-values. The key-values are then written
// where the placeholder was.

import type { RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import {
  emptyRangeResponse,
  mergeRangeMetadata,
  summarizeRange,
} from '../../../protocol/etcd/range-summary.js'
import { type FieldSpan, locateField, rangeTag } from '../../../protocol/etcd/wire.js'
import type { RangePrinter } from '../result.js'
import { type Envelope, findEnvelope, KeyValueJsonWriter } from './key-value-json.js'

/**
 * Formats the output line. `rest` is the response without its key-values. `kvsJson` is the text
 * between the brackets of the `kvs` array, or undefined if there are no key-values.
 */
export type EnvelopeFormatter = (rest: RangeResponse, kvsJson: string | undefined) => string

/** The `RangePrinter` of the json format. */
export class JsonRangePrinter implements RangePrinter {
  readonly #formatEnvelope: EnvelopeFormatter
  readonly #writer = new KeyValueJsonWriter()
  #summary = emptyRangeResponse
  #kvCount = 0

  constructor(formatEnvelope: EnvelopeFormatter) {
    this.#formatEnvelope = formatEnvelope
  }

  *add(message: Buffer): Generator<Buffer> {
    const { metadata, kvCount } = summarizeRange(message)
    this.#summary = mergeRangeMetadata(this.#summary, metadata)
    if (kvCount === 0) return
    const writer = this.#writer
    if (this.#kvCount === 0) writer.writeText(this.#findEnvelope().before)
    const field: FieldSpan = { tag: 0, from: 0, to: 0 }
    for (let offset = 0; offset < message.length; offset = field.to) {
      locateField(message, offset, message.length, field)
      if (field.tag !== rangeTag.kvs) continue
      const requiredBytes = writer.maxBytesOf(field)
      if (!writer.hasCapacity(requiredBytes)) {
        yield writer.take()
        writer.ensureCapacity(requiredBytes)
      }
      if (this.#kvCount > 0) writer.writeAscii(',')
      writer.writeKeyValue(message, field)
      this.#kvCount++
    }
    yield writer.take()
  }

  *end(): Generator<Buffer> {
    const text =
      this.#kvCount === 0
        ? this.#formatEnvelope(this.#summary, undefined)
        : this.#findEnvelope().after
    yield Buffer.from(text)
  }

  #findEnvelope(): Envelope {
    return findEnvelope((kvsJson) => this.#formatEnvelope(this.#summary, kvsJson))
  }
}
