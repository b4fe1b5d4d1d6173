// This module writes the backup that an agent leaves after running for days, for tests and the
// benchmark. It has a sample for each second, and regular snapshots with their key indexes.
//
// /app/old is deleted in the first second. In a busy backup, /app/mode then changes each second.
import { ChainWriter } from '../../../src/data/backup/agent/chain-writer.js'
import { maxSegmentBytes } from '../../../src/data/backup/agent/journal.js'
import { finishedFiles, readChain } from '../../../src/data/backup/chain/chain.js'
import { writeIndex } from '../../../src/data/backup/format/key-index.js'
import type { Store } from '../../../src/data/backup/store/store.js'
import type { Change } from '../../../src/protocol/etcd/key-value-view.js'
import { addSnapshot, change } from './changes.js'

export const daySeconds = 86_400

export interface AgedBackupOptions {
  readonly seconds: number
  readonly snapshotEverySeconds?: number
  readonly isBusy?: boolean
  /** The time of the last sample. */
  readonly endTime?: number
}

const updateAt = (revision: number): Change =>
  change(revision, '/app/mode', `${revision}`, { created: 2, version: revision - 3 })

export async function writeAgedBackup(store: Store, options: AgedBackupOptions): Promise<void> {
  const { seconds, snapshotEverySeconds = daySeconds, isBusy, endTime = Date.now() } = options
  let sample = { time: endTime - seconds * 1000, revision: 3, compactRevision: -1 }
  let records: Record<number, string | Change> = { 2: '/app/mode=blue', 3: '/app/old=1' }
  const writer = new ChainWriter(withBuffer(store), await readChain(store), () => sample.time)
  const header = () => ({ history: 'aged', clusterId: '1', after: sample.revision, sample })
  for (let second = 0; second < seconds; second++) {
    if (second % snapshotEverySeconds === 0) {
      if (isBusy && second > 1) {
        sample = { ...sample, compactRevision: sample.revision }
        records = { [sample.revision]: updateAt(sample.revision) }
      }
      const snapshot = await addSnapshot(writer, records, { compacted: sample.compactRevision })
      await writer.startSegment({ ...header(), snapshot: { ...snapshot, time: sample.time } })
    } else if (writer.size > maxSegmentBytes) await writer.startSegment(header())
    const revision = sample.revision + Number(second === 0 || isBusy === true)
    sample = { time: sample.time + 1000, revision, compactRevision: sample.compactRevision }
    if (second === 0) {
      records[revision] = '/app/old'
      await writer.append([change(revision, '/app/old')], { isComplete: true })
    } else if (isBusy) {
      await writer.append([updateAt(revision)], { isComplete: true })
    }
    await writer.appendSample(sample)
  }
  await writer.close()
  const { signal } = new AbortController()
  for (const file of finishedFiles((await readChain(store)).runs)) {
    await writeIndex(store, file, { readStore: store, signal })
  }
}

/** Returns a store that joins appends, because a year has 31 million of them. */
const withBuffer = (store: Store): Store => ({
  ...store,
  async create(name) {
    const file = await store.create(name)
    const pending: Uint8Array[] = []
    const flush = () => file.append([Buffer.concat(pending.splice(0))])
    const buffered = {
      name,
      size: 0,
      async append(chunks: readonly Uint8Array[]) {
        for (const chunk of chunks) buffered.size += chunk.length
        if (pending.push(...chunks) > 4096) await flush()
      },
      sync: flush,
      close: () => file.close(),
    }
    return buffered
  },
})
