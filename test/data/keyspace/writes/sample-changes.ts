// This helper builds the arguments of a `WriteCounter`.
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { type Change, KeyValueView } from '../../../../src/protocol/etcd/key-value-view.js'

export const grouping = (prefix = '', depth = 2) => ({
  directory: { prefix: Buffer.from(prefix), separator: Buffer.from('/') },
  depth,
})

/** A change without a value is a deletion. */
export function change(key: string, value?: string, version = 1): Change {
  const fields = { key: Buffer.from(key), value: Buffer.from(value ?? ''), version: `${version}` }
  const create_revision = version > 1 ? '0' : '1'
  const bytes = Buffer.from(
    KeyValue.encode(KeyValue.fromPartial({ ...fields, create_revision })).finish(),
  )
  const pair = new KeyValueView(bytes, 0, bytes.length)
  return { revision: 1, isDeletion: value === undefined, pair }
}
