// This module takes a sample of a recovery's writes. Two clusters with one ID have the same writes
// at the same revisions only if they have the same history, so the sample can tell them apart.
import { createHash } from 'node:crypto'
import { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { KeyLeaf } from './database/key-leaf.js'
import type { LeafStore } from './database/leaf-store.js'
import type { Recovery } from './evidence.js'
import { containsRevision } from './report.js'

export interface SampledPut {
  readonly revision: number
  readonly key: Buffer
  readonly valueDigest: string
}

/** The newest put of a key that exists. */
export interface StoredKey extends SampledPut {
  readonly createRevision: number
}

/** The number of leaves that are read at each end of the history. */
const leafCount = 32

export const digestOf = (value: Uint8Array): string =>
  createHash('sha256').update(value).digest('base64')

/** Returns the oldest and the newest verified puts up to `lastRevision`, one for each revision. */
export async function samplePuts(
  { leaves, losses }: Recovery,
  lastRevision: number,
  store: LeafStore,
): Promise<SampledPut[]> {
  const isVerified = (revision: number): boolean =>
    revision <= lastRevision && !containsRevision(losses.revisions, revision)
  const usable = leaves.filter(({ firstMain, lastMain }) => [firstMain, lastMain].some(isVerified))
  const ends = new Set<KeyLeaf>([...usable.slice(0, leafCount), ...usable.slice(-leafCount)])
  const puts: SampledPut[] = []
  for (const leaf of ends) {
    for (const { main, sub, tombstone, value: encoded } of await store.readRecords(leaf)) {
      if (tombstone || sub > 0 || !isVerified(main)) continue
      const { key, value } = KeyValue.decode(encoded)
      puts.push({ revision: main, key: Buffer.from(key), valueDigest: digestOf(value) })
    }
  }
  return puts
}

/** Each key costs a request. The limit is high because constantly changing keys show nothing. */
const newestKeysMax = 256

/** This limits the memory for a history of keys that are deleted or have a lease. */
const examinedKeysMax = 100_000

/**
 * Returns the keys with the newest verified puts up to `lastRevision`, newest first. Keys with a
 * lease are left out, because it is normal for them to disappear.
 */
export async function findNewestKeys(
  { leaves, losses }: Recovery,
  lastRevision: number,
  store: LeafStore,
): Promise<StoredKey[]> {
  const keys: StoredKey[] = []
  const seen = new Set<string>()
  for (const leaf of leaves.toReversed()) {
    if (keys.length >= newestKeysMax || seen.size >= examinedKeysMax) break
    for (const { main, tombstone, value: encoded } of (await store.readRecords(leaf)).reverse()) {
      if (main > lastRevision) continue
      const { key, value, lease, create_revision } = KeyValue.decode(encoded)
      const name = Buffer.from(key).toString('latin1')
      if (seen.has(name)) continue
      seen.add(name)
      if (tombstone || lease !== '0' || containsRevision(losses.revisions, main)) continue
      const put = { revision: main, key: Buffer.from(key), valueDigest: digestOf(value) }
      keys.push({ ...put, createRevision: Number(create_revision) })
    }
  }
  return keys
}

/** Damage can change a few puts, so the samples must differ at most of their common revisions. */
export function haveOtherHistories(a: readonly SampledPut[], b: readonly SampledPut[]): boolean {
  const byRevision = new Map(b.map((put) => [put.revision, put]))
  const agreements = a.flatMap(({ revision, key, valueDigest }) => {
    const other = byRevision.get(revision)
    return other === undefined ? [] : other.key.equals(key) && other.valueDigest === valueDigest
  })
  return agreements.filter((agrees) => !agrees).length > agreements.length / 2
}
