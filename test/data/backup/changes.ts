// changes.ts: changes as a watch brings them, and snapshot files that go with them.

import type { ChainWriter } from '../../../src/data/backup/chain-writer.js'
import type { SnapshotInfo } from '../../../src/data/backup/segment-header.js'
import type { Records } from '../../../src/data/snapshot/records.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { type Change, KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'
import { encodeRevision, metaKey } from '../../../src/storage/schema.js'
import { database, record, snapshotOf } from '../snapshot/files.js'

/** A put of `value`, or a deletion. */
export function change(revision: number, key: string, value?: string): Change {
  const fields =
    value === undefined
      ? { key: Buffer.from(key), mod_revision: `${revision}` }
      : {
          key: Buffer.from(key),
          value: Buffer.from(value),
          version: '1',
          create_revision: `${revision}`,
          mod_revision: `${revision}`,
        }
  const bytes = Buffer.from(KeyValue.encode(KeyValue.fromPartial(fields)).finish())
  return {
    revision,
    isDeletion: value === undefined,
    pair: new KeyValueView(bytes, 0, bytes.length),
  }
}

/** `a=1`, or `a` for a deletion, one for each revision from `from` on. */
export const changesFrom = (from: number, ...texts: string[]): Change[] =>
  texts.map((text, at) => {
    const [key = '', value] = text.split('=')
    return change(from + at, key, value)
  })

/** Writes a snapshot file that has these changes and all before `compacted` forgotten. */
export async function addSnapshot(
  writer: ChainWriter,
  texts: Record<number, string>,
  { compacted = -1 }: { compacted?: number } = {},
): Promise<SnapshotInfo> {
  const records = Object.entries(texts).map(([revision, text]) => {
    const [key = '', value] = text.split('=')
    return record(Number(revision), key, value)
  })
  const meta =
    compacted < 0
      ? []
      : [{ key: metaKey.finishedCompactRevision, value: encodeRevision(compacted, 0) }]
  const bytes = await snapshotOf(database(records, meta))
  const file = await writer.create('db')
  await file.append([bytes])
  await file.sync()
  await file.close()
  return {
    file: file.name,
    size: bytes.length,
    compacted,
    time: 0,
    revision: Math.max(1, ...Object.keys(texts).map(Number)),
    auth: { isEnabled: false, revision: 0 },
  }
}

/** `2 a=1`, `3 a` for a deletion, in order. */
export async function textsOf(records: Records): Promise<string[]> {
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
