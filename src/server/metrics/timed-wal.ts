// This module wraps a write-ahead log to measure its sync latency, which is the first metric to
// check when a cluster is slow.
import { formatMilliseconds } from '../../protocol/etcd/duration.js'
import type { Wal } from '../../storage/wal/open.js'
import type { Platform } from '../platform.js'
import { diskBuckets } from './member-stats.js'
import { Histogram, type MetricsRegistry } from './registry.js'

/** A sync that takes longer than this is logged as a warning, as in etcd. */
const slowSyncMs = 1_000

/**
 * Returns a `Wal` that delegates to `wal`, records its sync durations and bytes written, and logs
 * slow syncs.
 */
export function createTimedWal(
  wal: Wal,
  metrics: MetricsRegistry,
  { clock, log }: Pick<Platform, 'clock' | 'log'>,
): Wal {
  const syncDurations = new Histogram(diskBuckets)
  metrics.register({
    etcd_disk_wal_fsync_duration_seconds: () => syncDurations,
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
      const savePromise = wal.save(hardState, entries, sync)
      if (!sync) return savePromise
      const startedMs = clock.now()
      return savePromise.then(() => {
        const elapsedMs = clock.now() - startedMs
        syncDurations.observe(elapsedMs / 1000)
        if (elapsedMs <= slowSyncMs) return
        const took = formatMilliseconds(elapsedMs)
        log.warn('slow fdatasync', { took, 'expected-duration': '1s' })
      })
    },
    saveSnapshot: (snapshot) => wal.saveSnapshot(snapshot),
    release: (index) => wal.release(index),
    close: () => wal.close(),
  }
}
