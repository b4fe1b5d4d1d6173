// This module finds the keys that an input would have if it were a list of keys from which a filter
// has removed the signs of its origin, as `jq '{note, keys}'` does. Such input looks like settings,
// so only a plan that deletes those very keys shows the mistake.
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { decodeBase64 } from '../../documents/document.js'
import { JsonText } from '../../values/json-text.js'
import type { ExportSource } from '../export/export-source.js'
import { startsWith } from '../key-directory.js'
import type { AmbiguousKey } from './destination.js'

const cause =
  'the input looks like a filtered export or `get -w json`; keep its header or its revision fields'

/** Reads only the first batch of keys, which is enough to show the mistake. */
export async function findMisreadKeys(source: ExportSource): Promise<AmbiguousKey[]> {
  const { prefix } = source.directory
  for await (const kvs of source.keyValues(prefixRange(prefix), { detail: 'values' })) {
    return kvs.flatMap(({ key, value }) =>
      listOtherKeys(`${key.subarray(prefix.length)}`, value)
        // Many words are valid base64, but --prune deletes only below the prefix.
        .filter((otherKey) => startsWith(otherKey, prefix))
        .map((otherKey) => ({ key, otherKey, line: 1, cause })),
    )
  }
  return []
}

function listOtherKeys(name: string, value: Buffer): Buffer[] {
  const decode = (text: string): Buffer[] => [decodeBase64(text)].filter((it) => it !== undefined)
  if (name !== 'keys' && name !== 'kvs') return decode(name)
  return [...(JsonText.parse(`${value}`)?.children().values() ?? [])].flatMap((item) => {
    const key = item.type === 'object' ? item.at(['key'])?.toPrimitive() : undefined
    return typeof key === 'string' ? [Buffer.from(key), ...decode(key)] : []
  })
}
