// This module remembers the latest value of each key, so that its next change can be compared with
// it.
import { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { CommandError } from '../../framework/command.js'

export interface PreviousValues {
  /**
   * Stores `kv` as the latest state of `key`, or forgets the key if `kv` is undefined. Returns the
   * key's previous KeyValue.
   */
  exchange(key: Buffer, kv: KeyValueView | undefined): KeyValue | undefined
}

/** Holds each KeyValue as a latin1 string. Decoded messages would take three times the memory. */
class EncodedValues implements PreviousValues {
  readonly #encodedKvs = new Map<string, string>()
  #sizeBytes = 0

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get count(): number {
    return this.#encodedKvs.size
  }

  exchange(key: Buffer, kv: KeyValueView | undefined): KeyValue | undefined {
    if (kv === undefined && this.#encodedKvs.size === 0) return undefined
    const name = key.toString('latin1')
    const encodedKv = this.#encodedKvs.get(name)
    const previous =
      encodedKv === undefined ? undefined : KeyValue.decode(Buffer.from(encodedKv, 'latin1'))
    if (kv === undefined) this.#encodedKvs.delete(name)
    else this.#encodedKvs.set(name, kv.bytes.toString('latin1', kv.from, kv.to))
    this.#sizeBytes += (kv?.valueSize ?? 0) - (previous?.value.length ?? 0)
    return previous
  }
}

/** Only a prefix that covers much of a database reaches this limit. */
const allValuesBytesMax = 256 * 1024 * 1024

/** Remembers every value, for --diff. It throws at its memory limit. */
export function rememberAllValues(): PreviousValues {
  const values = new EncodedValues()
  return {
    exchange(key, kv) {
      const previous = values.exchange(key, kv)
      if (values.sizeBytes <= allValuesBytesMax) return previous
      throw new CommandError(
        'too much data to compare with --diff: specify a key or a narrower prefix',
      )
    },
  }
}

const isVisibleAscii = (byte: number): boolean => byte > 0x20 && byte < 0x7f

/** At least this much of the latest values is remembered, and at most twice as much. */
const recentValuesBytes = 16 * 1024 * 1024

/** The memory that an entry takes beside its value, for a key of usual length. */
const entryBytes = 200

/**
 * Remembers the latest values that a row may not show exactly: all except ASCII words of up to
 * `minBytes`. It forgets the older half at once, so that its memory stays flat.
 */
export function rememberRecentValues(minBytes: number): PreviousValues {
  let newer = new EncodedValues()
  let older = new EncodedValues()
  return {
    exchange(key, kv) {
      if (newer.sizeBytes + newer.count * entryBytes > recentValuesBytes) {
        older = newer
        newer = new EncodedValues()
      }
      const isExact = kv !== undefined && kv.valueSize <= minBytes && kv.value.every(isVisibleAscii)
      return newer.exchange(key, isExact ? undefined : kv) ?? older.exchange(key, undefined)
    },
  }
}
