// This module remembers the latest value of each key, so that its next change can be compared with
// it.
import { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { CommandError } from '../../command.js'

export interface PreviousValues {
  /** Stores the state of a key after a change, and returns its previous KeyValue. */
  exchange(change: Pick<Change, 'isDeletion' | 'pair'>): KeyValue | undefined
}

/** Holds each KeyValue as a latin1 string. Decoded messages would take three times the memory. */
class EncodedValues {
  readonly #encodedKvs = new Map<string, string>()
  #sizeBytes = 0

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get count(): number {
    return this.#encodedKvs.size
  }

  /** Replaces or deletes an entry, and returns the old one. */
  replace(name: string, kv: KeyValueView | undefined): string | undefined {
    const previous = this.#encodedKvs.get(name)
    const encoded = kv?.bytes.toString('latin1', kv.from, kv.to)
    if (encoded !== undefined) this.#encodedKvs.set(name, encoded)
    else if (previous !== undefined) this.#encodedKvs.delete(name)
    this.#sizeBytes += (encoded?.length ?? 0) - (previous?.length ?? 0)
    return previous
  }
}

const nameOf = (kv: KeyValueView): string => kv.bytes.toString('latin1', kv.keyFrom, kv.keyTo)

const decode = (encoded: string | undefined): KeyValue | undefined =>
  encoded === undefined ? undefined : KeyValue.decode(Buffer.from(encoded, 'latin1'))

/** Only a prefix that covers much of a database reaches this limit. */
const allValuesBytesMax = 256 * 1024 * 1024

/** Remembers every value, for --diff. It throws at its memory limit. */
export function rememberAllValues(): PreviousValues {
  const values = new EncodedValues()
  let valueBytes = 0
  return {
    exchange({ isDeletion, pair }) {
      const kv = isDeletion ? undefined : pair
      const previous = decode(values.replace(nameOf(pair), kv))
      valueBytes += (kv?.valueSize ?? 0) - (previous?.value.length ?? 0)
      if (valueBytes <= allValuesBytesMax) return previous
      throw new CommandError(
        'too much data to compare with --diff: specify a key or a narrower prefix',
      )
    },
  }
}

const isVisibleAscii = (byte: number): boolean => byte > 0x20 && byte < 0x7f

/** At least this much of the latest values is remembered, and at most twice as much. */
const recentValuesBytes = 16 * 1024 * 1024

/** The memory that an entry takes beside its KeyValue, for a key of usual length. */
const entryBytes = 150

/**
 * Remembers the latest values that a row may not show exactly: all except ASCII words of up to
 * `minBytes`. It forgets the older half at once, so that its memory stays flat.
 */
export function rememberRecentValues(minBytes: number): PreviousValues {
  let newer = new EncodedValues()
  let older = new EncodedValues()
  return {
    exchange({ isDeletion, pair }) {
      const kv = isDeletion ? undefined : pair
      if (newer.sizeBytes + newer.count * entryBytes > recentValuesBytes) {
        older = newer
        newer = new EncodedValues()
      }
      const isExact = kv !== undefined && kv.valueSize <= minBytes && kv.value.every(isVisibleAscii)
      const name = nameOf(pair)
      const previous =
        newer.replace(name, isExact ? undefined : kv) ?? older.replace(name, undefined)
      // The row of a deletion has no value to compare.
      return kv && decode(previous)
    },
  }
}
