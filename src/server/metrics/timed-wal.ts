// timed-wal.ts: a log that takes its own time: how long the disk needs to sync is the first figure
// that one looks at when a cluster is slow.
import { millisecondsText } from '../../protocol/etcd/duration.js'
import type { Wal } from '../../storage/wal/writer.js'
import type { Platform } from '../platform.js'
import { diskBuckets } from './figures.js'
import { Histogram, type Metrics } from './registry.js'

/** As etcd: a disk that needs longer is worth a warning. */
const slowSyncMs = 1_000

export function timedWal(
  wal: Wal,
  metrics: Metrics,
  { clock, log }: Pick<Platform, 'clock' | 'log'>,
): Wal {
  const syncs = new Histogram(diskBuckets)
  metrics.read({
    etcd_disk_wal_fsync_duration_seconds: () => syncs,
    etcd_disk_wal_write_bytes_total: () =>
      wal.bytesWritten === undefined ? [] : [[{}, wal.bytesWritten]],
  })
  return {
    get lastIndex() {
      return wal.lastIndex
    },
    get bytesWritten() {
      return wal.bytesWritten
    },
    save(hardState, entries, sync) {
      const saved = wal.save(hardState, entries, sync)
      if (!sync) return saved
      const startedMs = clock.now()
      return saved.then(() => {
        const tookMs = clock.now() - startedMs
        syncs.observe(tookMs / 1000)
        if (tookMs <= slowSyncMs) return
        const took = millisecondsText(tookMs)
        log.warn('slow fdatasync', { took, 'expected-duration': '1s' })
      })
    },
    saveSnapshot: (snapshot) => wal.saveSnapshot(snapshot),
    release: (index) => wal.release(index),
    close: () => wal.close(),
  }
}
