// An `ObjectReader` supplies the stored values for `export --manifest`, either from one moment or
// from the last states of deleted keys. The export reads them twice, so that it never has to hold
// all values in memory.

import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { displayText } from '../../../protocol/etcd/quote.js'
import type { DeletedKeys } from '../deleted/deleted-keys.js'
import { matchKeys } from '../import/key-set.js'
import { directoryRanges, type KeyDirectory } from '../key-directory.js'
import type { PastState } from '../sources/source.js'
import { SourceError } from '../sources/source.js'

export interface ObjectReader {
  /** Yields every key-value that may belong to the export, in key order. */
  scan(): AsyncIterable<KeyValueView>
  /** Yields the key-values of `keys`, which `scan` has yielded and which are in key order. */
  read(keys: readonly Buffer[]): AsyncIterable<KeyValueView>
}

/** The number of values that are read at a time. */
export const valuesPerRead = 64

/** Returns a reader of `allKeys`, which exist in `state` and are in key order. */
export function createKeyListReader(state: PastState, allKeys: readonly Buffer[]): ObjectReader {
  async function* read(keys: readonly Buffer[]): AsyncGenerator<KeyValueView> {
    for (let offset = 0; offset < keys.length; offset += valuesPerRead) {
      const batch = keys.slice(offset, offset + valuesPerRead)
      const kvs = await state.get(batch)
      for (const [index, key] of batch.entries()) {
        const kv = kvs[index]
        if (kv === undefined) throw new SourceError(`${displayText(key)} is gone`)
        yield kv
      }
    }
  }
  return { scan: () => read(allKeys), read }
}

/** With a namespace, `scan` reads only the values of keys that have it at its position. */
export function createStateReader(
  state: PastState,
  { directory, namespace }: { directory: KeyDirectory; namespace: string | undefined },
): ObjectReader {
  const { read } = createKeyListReader(state, [])
  const isWanted = ({ key }: { key: Buffer }): boolean => {
    const [parent, name] = key.toString().split('/').slice(-2)
    return parent === namespace || (parent === 'namespaces' && name === namespace)
  }
  async function* scan(): AsyncGenerator<KeyValueView> {
    for (const range of directoryRanges(directory)) {
      if (namespace === undefined) {
        for await (const kvs of state.keyValues(range, { detail: 'values' })) yield* kvs
        continue
      }
      for await (const kvs of state.keyValues(range, { detail: 'keys', isWanted })) {
        yield* read(kvs.map(({ key }) => key))
      }
    }
  }
  return { scan, read }
}

/** The objects that an export of deleted keys includes besides those keys. */
export interface ExtraObjects {
  /** The deleted keys of the whole cluster. */
  readonly deleted: DeletedKeys
  /** Those of them that the export needs. */
  readonly keys: readonly Buffer[]
  /** The objects that it needs, and whose deletion has not finished. */
  readonly remaining: readonly KeyValueView[]
}

/** Keys with a lease are skipped: they are Events and the like, which expire by design. */
export function createDeletedReader(deleted: DeletedKeys, dependents?: ExtraObjects): ObjectReader {
  async function* scan(): AsyncGenerator<KeyValueView> {
    // The dependents are few, and held in memory so that they can be merged in key order.
    const pending = [...(dependents?.remaining ?? [])]
    const isDependent = matchKeys(dependents?.keys ?? [])
    for await (const batch of dependents?.keys.length ? dependents.deleted.read() : []) {
      for (const { kv } of batch) if (isDependent(kv.key)) pending.push(kv)
    }
    pending.sort((a, b) => a.key.compare(b.key))
    for await (const batch of deleted.read()) {
      for (const { kv } of batch) {
        const firstLater = pending.findIndex(({ key }) => key.compare(kv.key) > 0)
        yield* pending.splice(0, firstLater < 0 ? pending.length : firstLater)
        if (kv.lease === 0n) yield kv
      }
    }
    yield* pending
  }
  async function* read(keys: readonly Buffer[]): AsyncGenerator<KeyValueView> {
    const isWanted = matchKeys(keys)
    for await (const kv of scan()) if (isWanted(kv.key)) yield kv
  }
  return { scan, read }
}
