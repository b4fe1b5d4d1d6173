// This module reads what a server stores, in a form that a test can compare byte for byte.
import type { Etcd } from '../../../src/sdk/client/etcd.js'

/** Returns `KEY=VALUE` for each key with the prefix, with one character for each byte. */
export async function storedPairs(etcd: Etcd, prefix = ''): Promise<string[]> {
  const pairs: string[] = []
  for await (const { keyBytes, valueBytes } of etcd.list(prefix))
    pairs.push(`${keyBytes.toString('latin1')}=${valueBytes.toString('latin1')}`)
  return pairs
}
