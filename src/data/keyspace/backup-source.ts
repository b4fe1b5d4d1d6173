// This module opens a continuous backup (written by `backup follow`) as a `Source` at one moment: a
// revision, a time, or the newest revision. If the backup does not cover that moment, the error
// names the nearest moments that it does cover.

import type { KeyRange } from '../../connection/key-range.js'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { type Chain, lastSegment, type Run, readChain } from '../backup/chain.js'
import { findChangedKeys, readChangesBetween, segmentsBetween } from '../backup/changed-keys.js'
import { fileKindOf } from '../backup/file-names.js'
import { readKeyHistory } from '../backup/key-history.js'
import { coveredRevisionRanges, momentAt, openMomentRecords } from '../backup/moment.js'
import { openStore, type StoreDeps } from '../backup/open-store.js'
import type { Store } from '../backup/store.js'
import { revisionAtTime, type TimeLookup } from '../backup/timeline.js'
import type { Records } from '../snapshot/records.js'
import { findKeysChangedSinceBackup } from './followed-cluster.js'
import { RecordsSource, toInterval } from './snapshot-source.js'
import {
  type ComparableSource,
  compactedRevisionMessage,
  futureRevisionMessage,
  type Latin1Keys,
  type LiveCluster,
  type Source,
  SourceError,
} from './source.js'
import { formatLocalTime, parseTime } from './time-spec.js'

interface MomentSpec {
  path: string
  revision?: number | undefined
  /** The time as the user typed it; `parseTime` parses it. */
  time?: string | undefined
}

interface MomentDeps extends StoreDeps {
  clock: Pick<Clock, 'wall'>
}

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
  if ((await files.stat(path))?.isDirectory !== true) return false
  return (await files.list(path)).some((name) => fileKindOf(name) !== undefined)
}

/**
 * Resolves a revision or time to a moment of the backup. Throws SourceError if the backup does not
 * cover it.
 */
export async function resolveMoment(deps: MomentDeps, spec: MomentSpec) {
  const { path } = spec
  const store = await openStore(path, deps)
  const chain = await readChain(store)
  const newest = lastSegment(chain)
  if (newest === undefined) throw new SourceError(`${path} has no changes yet`)
  const position =
    spec.time === undefined
      ? { history: newest.header.history, revision: spec.revision ?? newest.lastRevision }
      : await resolveTime(store, chain, { path, time: spec.time, now: deps.clock.wall() })
  const moment = momentAt(chain, position)
  if (moment === undefined) {
    throw new SourceError(
      [missingRevisionMessage(path, chain, position), ...chain.problems].join('; '),
    )
  }
  return { store, chain, history: position.history, moment }
}

/**
 * Opens the backup as a source at the requested moment. Throws SourceError, SnapshotError or
 * CorruptionError.
 */
export async function openBackupSource(
  deps: StoreDeps & { clock: Clock },
  spec: MomentSpec,
): Promise<Source> {
  const { clock } = deps
  const { store, chain, history, moment } = await resolveMoment(deps, spec)
  const records = await openMomentRecords(store, moment)
  const { revision } = moment
  return new BackupSource(spec.path, { store, chain, history, revision, records, clock })
}

interface OpenBackup {
  store: Store
  chain: Chain
  history: string
  revision: number
  records: Records
  clock: Clock
}

class BackupSource extends RecordsSource {
  readonly hasChangeTimes = true
  readonly #backup: OpenBackup
  /**
   * The runs (sequences of revisions without gaps) of this source's history. A backup has several
   * histories if its cluster was restored or replaced.
   */
  readonly #runs: readonly Run[]
  /** Caches, for each running cluster, the keys that it has changed since the end of the backup. */
  readonly #changedSinceBackup = new WeakMap<
    LiveCluster,
    ReturnType<typeof findKeysChangedSinceBackup>
  >()

  constructor(name: string, backup: OpenBackup) {
    super(name, backup.records, backup.revision)
    this.#backup = backup
    this.#runs = backup.chain.runs.filter(
      ({ segments: [first] }) => first?.header.history === backup.history,
    )
  }

  override get timeline(): string {
    return `history ${this.#backup.history}`
  }

  /**
   * Yields the changes from the backup's snapshots and segments (files of changes), including those
   * that the cluster has compacted since.
   */
  override changes(range: KeyRange): AsyncIterable<readonly Change[]> {
    const { store, revision } = this.#backup
    return readKeyHistory(store, this.#runs, { interval: toInterval(range), revision })
  }

  changesUntil(range: KeyRange, to: number): AsyncIterable<readonly Change[]> | undefined {
    const { store, revision: after } = this.#backup
    const segments = segmentsBetween(this.#runs, { after, to })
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
    const pendingKeys =
      this.#changedSinceBackup.get(liveCluster) ??
      findKeysChangedSinceBackup(this.#backup, liveCluster, changedKeysMax)
    this.#changedSinceBackup.set(liveCluster, pendingKeys)
    const laterKeys = await pendingKeys
    if (laterKeys === undefined) return undefined
    const last = lastSegment(this.#backup.chain)?.lastRevision ?? 0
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
    const { store, revision: ownRevision } = this.#backup
    const [after, to] = [Math.min(ownRevision, revision), Math.max(ownRevision, revision)]
    const query = { interval: toInterval(range), after, to, maxKeys: changedKeysMax }
    const keys = await findChangedKeys(store, this.#runs, query)
    if (keys === undefined) return undefined
    return [...new Set([...keys, ...laterKeys])].sort()
  }
}

async function resolveTime(
  store: Store,
  chain: Chain,
  { path, time: timeText, now }: { path: string; time: string; now: number },
): Promise<{ history: string; revision: number }> {
  const time = parseTime(timeText, now)
  if (time > now)
    throw new SourceError(`${timeText} is in the future: it is ${formatLocalTime(now)}`)
  const result = await revisionAtTime(store, chain, time)
  if (result.kind === 'found') return result
  throw new SourceError(
    `${path} has no data for ${formatLocalTime(time)}: ${explainMissingTime(result)}`,
  )
}

function explainMissingTime(result: Exclude<TimeLookup, { kind: 'found' }>): string {
  if (result.kind === 'tooEarly') return `it begins at ${formatLocalTime(result.firstTime)}`
  if (result.kind === 'tooLate') return `it ends at ${formatLocalTime(result.last)}`
  const { before, after } = result
  const interval = `from ${formatLocalTime(before.time)} to ${formatLocalTime(after.time)}`
  const span = `${interval} the backup was not running`
  return `${span}; the nearest moments are @${before.revision} before and @${after.revision} after`
}

function missingRevisionMessage(
  path: string,
  chain: Chain,
  { history, revision }: { history: string; revision: number },
): string {
  const covered = coveredRevisionRanges(chain, history)
  const before = covered.findLast(({ to }) => to < revision)?.to
  const after = covered.find(({ from }) => from > revision)?.from
  const [first, last] = [covered[0]?.from ?? 0, covered.at(-1)?.to ?? 0]
  if (first > revision) return compactedRevisionMessage(path, revision, first)
  if (covered.length > 0 && last < revision) return futureRevisionMessage(path, revision, last)
  const problem = `${path} does not have revision ${revision}`
  if (covered.length === 0 && chain.problems.length > 0) return problem
  if (covered.length === 0) return `${problem}: its first snapshot is not finished`
  return `${problem}; the nearest moments are @${before} and @${after}`
}
