// `LoggedPuts` finds the WAL entry that wrote a given key and value. Entries have checksums and the
// database has none, so a record that matches an entry is intact. Entries do not state their
// revision, so a match is also the only way to relate a log index to a revision.
import type { PutRequest } from '../../../protocol/etcd/gen/rpc.js'
import { crc32c } from '../../../storage/crc32c.js'
import { KeyHash, KeyTable } from '../../snapshot/keys/key-table.js'

/** The table's value for a put that several entries have. */
const severalEntries = 0

export class LoggedPuts {
  /** Indexes are stored relative to `#baseIndex`, so that they fit in 32 bits. */
  readonly #indexes = new KeyTable((length) => new Uint32Array(length))
  #baseIndex: number | undefined
  /** The keys of puts with `ignore_value`, whose records repeat the value of an earlier put. */
  readonly #keysWithKeptValues = new Set<string>()
  readonly #keyHash = new KeyHash()
  readonly #fingerprint = Buffer.alloc(12)

  add({ key, value, ignore_value: keepsValue }: PutRequest, index: number): void {
    if (keepsValue) this.#keysWithKeptValues.add(key.toString('latin1'))
    this.#baseIndex ??= index - 2 ** 30
    const position = index - this.#baseIndex
    const bytes = this.#fingerprintOf(key, value)
    const isFirst = (this.#indexes.get(bytes, 0, bytes.length) ?? position) === position
    this.#indexes.set(bytes, 0, bytes.length, isFirst ? position : severalEntries)
  }

  /** Returns the index of the only entry that can have written a record. */
  find(key: Buffer, value: Buffer): number | 'ambiguous' | 'absent' {
    const bytes = this.#fingerprintOf(key, value)
    const position = this.#indexes.get(bytes, 0, bytes.length)
    if (position === undefined) return 'absent'
    const kept = this.#keysWithKeptValues
    if (kept.size > 0 && kept.has(key.toString('latin1'))) return 'ambiguous'
    return position === severalEntries ? 'ambiguous' : position + (this.#baseIndex ?? 0)
  }

  get hasKeptValues(): boolean {
    return this.#keysWithKeptValues.size > 0
  }

  #fingerprintOf(key: Buffer, value: Buffer): Buffer {
    this.#keyHash.compute(key, 0, key.length)
    this.#fingerprint.writeUInt32LE(this.#keyHash.high, 0)
    this.#fingerprint.writeUInt32LE(this.#keyHash.low, 4)
    this.#fingerprint.writeUInt32LE(crc32c(value, value.length), 8)
    return this.#fingerprint
  }
}
