// This module opens a continuous backup (written by `backup follow`) as a `Source` at one moment.

import type { Connection } from '../../../connection/connection.js'
import type { Files } from '../../../platform/files/files.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { lastSegment } from '../../backup/chain/chain.js'
import {
  findChangedKeys,
  readChangesBetween,
  segmentsBetween,
} from '../../backup/read/changed-keys.js'
import { readKeyHistory } from '../../backup/read/key-history.js'
import {
  hasBackupFiles,
  rejectHiddenBackup,
  type StoreDeps,
} from '../../backup/store/open-store.js'
import { toInterval } from '../../snapshot/keys/interval.js'
import { readBackupHistory } from '../deleted/backup-history.js'
import { RecordsSource } from '../sources/snapshot-source.js'
import type {
  ComparableSource,
  Latin1Keys,
  LiveCluster,
  RecordedHistory,
  Source,
} from '../sources/source.js'
import { matchCluster } from './backup-identity.js'
import {
  describeMissingChanges,
  type MomentSpec,
  type OpenMoment,
  openMoment,
} from './backup-moment.js'
import { findKeysChangedSinceBackup } from './followed-cluster.js'

/**
 * With fewer keys than this in the range, comparing them all is faster than watching the cluster
 * for its changes.
 */
const watchKeysMin = 1000

/**
 * With more changed keys than this, comparing all keys takes less memory and not much more time.
 */
const changedKeysMax = 50_000

/** Returns whether `path` is a directory that contains files of a continuous backup. */
export async function isBackup(path: string, files: Files): Promise<boolean> {
  const stats = await files.stat(path)
  if (stats?.isFile) await rejectHiddenBackup(path, files)
  return stats?.isDirectory === true && hasBackupFiles(path, files)
}

/**
 * Opens the backup as a source at the requested moment. Throws SourceError, SnapshotError or
 * CorruptionError.
 */
export async function openBackupSource(
  deps: StoreDeps & { clock: Clock },
  spec: MomentSpec,
): Promise<Source> {
  return new BackupSource(spec.path, await openMoment(deps, spec), deps.clock)
}

class BackupSource extends RecordsSource {
  readonly hasChangeTimes = true
  readonly notices: readonly string[]
  readonly writeRefusal: Source['writeRefusal']
  readonly #backup: OpenMoment
  readonly #clock: Clock
  /** Caches, for each running cluster, the keys that it has changed since the end of the backup. */
  readonly #changedSinceBackup = new WeakMap<
    LiveCluster,
    ReturnType<typeof findKeysChangedSinceBackup>
  >()

  constructor(name: string, backup: OpenMoment, clock: Clock) {
    super(name, backup.records, backup.moment.revision)
    this.notices = backup.notices
    this.writeRefusal = backup.writeRefusal
    this.#backup = backup
    this.#clock = clock
  }

  get earlierHistory(): number | undefined {
    const { chain, history } = this.#backup
    return history === chain.histories.at(-1) ? undefined : history.number
  }

  override get timeline(): string {
    return `history ${this.#backup.history.id}`
  }

  /**
   * Yields the changes from the backup's snapshots and segments (files of changes), including those
   * that the cluster has compacted since.
   */
  override changes(range: KeyRange): AsyncIterable<readonly Change[]> {
    const { store, history, moment } = this.#backup
    const options = { interval: toInterval(range), revision: moment.revision }
    return readKeyHistory(store, history.coverages, options)
  }

  async recordedHistory(): Promise<RecordedHistory> {
    const end = { revision: this.#backup.moment.revision, clock: this.#clock }
    return readBackupHistory({ ...this.#backup, path: this.name }, end)
  }

  describeMissingChanges(): string[] {
    const { chain, history, moment, writeRefusal } = this.#backup
    const ref = { path: this.name, history, revision: moment.revision, writeRefusal }
    return describeMissingChanges(chain, ref)
  }

  async isBackupOf(connection: Connection): Promise<boolean> {
    const { store, chain, history } = this.#backup
    if (history !== chain.histories.at(-1)) return false
    return (await matchCluster({ store, chain, connection, clock: this.#clock })).kind === 'same'
  }

  changesUntil(range: KeyRange, to: number): AsyncIterable<readonly Change[]> | undefined {
    const { store, history, moment } = this.#backup
    const after = moment.revision
    const segments = segmentsBetween(history.runs, { after, to })
    return (
      segments && readChangesBetween(store, segments, { interval: toInterval(range), after, to })
    )
  }

  async findChangedKeys(range: KeyRange, other: ComparableSource): Promise<Latin1Keys | undefined> {
    // For a single key, reading it from both sides is faster than finding out whether it changed.
    if (range.range_end.length === 0) return undefined
    const { liveCluster } = other
    if (liveCluster === undefined) {
      const isSameHistory = other instanceof BackupSource && other.timeline === this.timeline
      return isSameHistory
        ? this.#findKeysChangedInBackup(range, await other.revision())
        : undefined
    }
    const [count = 0] = await liveCluster.countKeys([range])
    if (count < watchKeysMin) return undefined
    const { store, chain, history } = this.#backup
    const deps = { store, chain, history: history.id, clock: this.#clock }
    const pendingKeys =
      this.#changedSinceBackup.get(liveCluster) ??
      findKeysChangedSinceBackup(deps, liveCluster, changedKeysMax)
    this.#changedSinceBackup.set(liveCluster, pendingKeys)
    const laterKeys = await pendingKeys
    if (laterKeys === undefined) return undefined
    const last = lastSegment(chain)?.lastRevision ?? 0
    return this.#findKeysChangedInBackup(
      range,
      Math.min(last, await liveCluster.revision()),
      laterKeys,
    )
  }

  /**
   * Returns the keys that changed between this source's revision and `revision` of the same backup,
   * merged with `laterKeys`.
   */
  async #findKeysChangedInBackup(
    range: KeyRange,
    revision: number,
    laterKeys: Latin1Keys = [],
  ): Promise<Latin1Keys | undefined> {
    const { store, history, moment } = this.#backup
    const ownRevision = moment.revision
    const [after, to] = [Math.min(ownRevision, revision), Math.max(ownRevision, revision)]
    const query = { interval: toInterval(range), after, to, maxKeys: changedKeysMax }
    const keys = await findChangedKeys(store, history.runs, query)
    if (keys === undefined) return undefined
    return [...new Set([...keys, ...laterKeys])].sort()
  }
}
