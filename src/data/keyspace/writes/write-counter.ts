// `WriteCounter` assigns each change to a prefix, and finds out whether it changed the value
// and its size.
//
// A key counts for the directory that is up to `depth` levels below the observed one. A key that
// lies directly in the observed directory counts for itself:
//
//     observed   key                    prefix at depth 2
//     (root)     /registry/pods/shop/a  /registry/pods/
//     (root)     /jobs/17               /jobs/
//     /jobs/     /jobs/17               /jobs/17
//
// Asking the server for previous values would double the traffic and cost it a read for each event.
// Instead, a table of fixed size holds the hash and size of each key's last value. Keys that share
// a slot replace each other, so with millions of keys only a sample of the writes is compared.
import type { Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { belongsToKubernetes } from '../../kubernetes/recognize.js'
import { KeyHash } from '../../snapshot/keys/key-table.js'
import { childPrefix, type KeyDirectory, segmentEnd } from '../key-directory.js'
import { largeValueBytes, type WriteCounts, WriteTally } from './write-tally.js'

export interface WriteGrouping {
  readonly directory: KeyDirectory
  readonly depth: number
}

/** The table takes 16 MiB when all slots are used. */
const slotCount = 2 ** 20
/** A slot has the key's hash, the value's hash, the key's version and the size of both. */
const slotLength = 4

/** Longer prefixes are cut, which bounds the memory of a tally. */
const prefixBytesMax = 512

/** The limit for the values that one tally keeps. */
const sampleBytesMax = 8_000_000

export class WriteCounter {
  readonly #grouping: WriteGrouping
  readonly #directoryLength: number
  readonly #slots = new Uint32Array(slotCount * slotLength)
  readonly #hash = new KeyHash()
  #tally = new WriteTally()
  #sampleBytes = 0

  constructor(grouping: WriteGrouping) {
    this.#grouping = grouping
    this.#directoryLength = childPrefix(grouping.directory).length
  }

  add({ pair, isDeletion, revision }: Change): void {
    const counts = this.#tally.countsOf(this.#prefixOf(pair.key))
    const [hash, slots] = [this.#hash, this.#slots]
    hash.compute(pair.bytes, pair.keyFrom, pair.keyTo)
    const [keyHash, slot] = [hash.high, (hash.low % slotCount) * slotLength]
    counts.writes++
    counts.bytes += pair.sizeBytes
    counts.keys.add(keyHash)
    this.#countKey(counts, pair)
    const previousBytes = slots[slot] === keyHash ? slots[slot + 3] : undefined
    if (isDeletion) {
      const prefix = pair.key.toString('latin1', 0, prefixBytesMax)
      this.#tally.addDeletions({ revision, count: 1, prefix })
      counts.deletions++
      counts.compared++
      if (previousBytes === undefined) counts.unsizedDeletions++
      else {
        counts.resizedBytes -= previousBytes
        slots.fill(0, slot, slot + slotLength)
      }
      return
    }
    hash.compute(pair.bytes, pair.valueFrom, pair.valueTo)
    const { version, sizeBytes } = pair
    // kine reports no versions.
    const isCreation = version === 0 ? pair.createRevision === revision : version === 1
    if (isCreation) {
      counts.createdKeys++
      counts.createdBytes += sizeBytes
    } else counts.resizedBytes += sizeBytes - (previousBytes ?? sizeBytes)
    if (sizeBytes >= largeValueBytes) {
      counts.largePuts++
      counts.largeBytes += sizeBytes
    }
    // The version shows that the slot has the value just before this one, even if events were lost.
    // Without versions, each gap in the watch can make one write of a key count wrongly.
    const hasPrevious =
      slots[slot] === keyHash && slots[slot + 2] === Math.max(0, version - 1) >>> 0
    if (hasPrevious || isCreation) counts.compared++
    if (hasPrevious && slots[slot + 1] === hash.high) counts.unchanged++
    slots[slot] = keyHash
    slots[slot + 1] = hash.high
    slots[slot + 2] = version
    slots[slot + 3] = sizeBytes
  }

  /** Returns the writes since the last call. */
  take(): WriteTally {
    const tally = this.#tally
    this.#tally = new WriteTally()
    this.#sampleBytes = 0
    return tally
  }

  #countKey(counts: WriteCounts, pair: KeyValueView): void {
    if (pair.keyTo - pair.keyFrom > this.#directoryLength + prefixBytesMax) return
    const key = pair.bytes.toString('latin1', pair.keyFrom, pair.keyTo)
    const write = { key, writes: 1, bytes: pair.sizeBytes }
    counts.heavyKeys.bytes.add(write)
    counts.heavyKeys.writes.add(write)
    if (counts.leadingKey?.key !== key || pair.valueSize === 0) return
    const sampleBytes = this.#sampleBytes - (counts.sample?.value.length ?? 0) + pair.valueSize
    if (sampleBytes > sampleBytesMax || !belongsToKubernetes(pair.key, pair.value)) return
    counts.sample = { key, value: Buffer.from(pair.value) }
    this.#sampleBytes = sampleBytes
  }

  #prefixOf(key: Buffer): string {
    const { directory, depth } = this.#grouping
    let end: number | undefined
    for (let level = 0; level < depth; level++) {
      const next = segmentEnd(key, end ?? this.#directoryLength, directory.separator)
      if (next === undefined) break
      end = next
    }
    const length = Math.min(end ?? key.length, this.#directoryLength + prefixBytesMax)
    return key.toString('latin1', 0, length)
  }
}
