// Test helpers that build changes as a watch delivers them, and matching snapshot files for a
// backup.

import type { ChainWriter } from '../../../src/data/backup/agent/chain-writer.js'
import type { AuthState, SnapshotInfo } from '../../../src/data/backup/format/segment-header.js'
import type { Records } from '../../../src/data/snapshot/keys/records.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { type Change, KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'
import {
  authKey,
  encodeFlag,
  encodeRevision,
  encodeUint64,
  metaKey,
} from '../../../src/storage/schema.js'
import { database, record, snapshotOf } from '../storage/snapshot-files.js'

/** Returns a put of `value`, or a deletion if `value` is undefined. */
export function change(
  revision: number,
  key: string,
  value?: string,
  { created = revision, version = 1 } = {},
): Change {
  const fields =
    value === undefined
      ? { key: Buffer.from(key), mod_revision: `${revision}` }
      : {
          key: Buffer.from(key),
          value: Buffer.from(value),
          version: `${version}`,
          create_revision: `${created}`,
          mod_revision: `${revision}`,
        }
  const bytes = Buffer.from(KeyValue.encode(KeyValue.fromPartial(fields)).finish())
  return {
    revision,
    isDeletion: value === undefined,
    pair: new KeyValueView(bytes, 0, bytes.length),
  }
}

/**
 * Returns one change for each text, at consecutive revisions starting at `from`. `a=1` is a put and
 * `a` is a deletion.
 */
export const changesFrom = (from: number, ...texts: string[]): Change[] =>
  texts.map((text, at) => {
    const [key = '', value] = text.split('=')
    return change(from + at, key, value)
  })

const noAuth = { isEnabled: false, revision: 0 }

/**
 * Writes a snapshot file that contains the changes in `texts`, keyed by revision, and is compacted
 * at `compacted`.
 */
export async function addSnapshot(
  writer: ChainWriter,
  texts: Record<number, string | Change>,
  { compacted = -1, auth = noAuth }: { compacted?: number; auth?: AuthState } = {},
): Promise<SnapshotInfo> {
  const records = Object.entries(texts).map(([revision, text]) => {
    if (typeof text !== 'string')
      return { key: encodeRevision(text.revision, 0), value: text.pair.bytes }
    const [key = '', value] = text.split('=')
    return record(Number(revision), key, value)
  })
  const meta =
    compacted < 0
      ? []
      : [{ key: metaKey.finishedCompactRevision, value: encodeRevision(compacted, 0) }]
  const authItems = [
    { key: authKey.enabled, value: encodeFlag(auth.isEnabled) },
    { key: authKey.revision, value: encodeUint64(auth.revision) },
  ]
  const bytes = await snapshotOf(
    database(records, meta).map((bucket) =>
      bucket.name === 'auth' && auth.revision > 0 ? { ...bucket, items: authItems } : bucket,
    ),
  )
  const file = await writer.createFile('db')
  await file.append([bytes])
  await file.sync()
  await file.close()
  return {
    file: file.name,
    size: bytes.length,
    compactRevision: compacted,
    time: 0,
    revision: Math.max(1, ...Object.keys(texts).map(Number)),
    auth,
  }
}

/** Formats the records in order, as `2 a=1` for a put and `3 a` for a deletion. */
export async function formatRecords(records: Records): Promise<string[]> {
  const texts: string[] = []
  for await (const block of records.blocks()) {
    for (let at = 0; at < block.count; at++) {
      const revision = Number(block.bytes.readBigUInt64BE(block.keyStart(at)))
      if (revision > records.lastRevision) break
      const { key, value } = new KeyValueView(block.bytes, block.valueStart(at), block.valueEnd(at))
      const isDeletion = block.valueStart(at) - block.keyStart(at) === 18
      texts.push(`${revision} ${key}${isDeletion ? '' : `=${value}`}`)
    }
  }
  return texts
}
