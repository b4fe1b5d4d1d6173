// `TimelineLoader` combines the revisions that a cluster still has, those in its backup, and their
// known times into one timeline. It rereads the backup periodically, because the backup keeps
// growing.

import {
  type BackupRange,
  formatRevisions,
  isRestorable,
} from '../../../../data/backup/chain/ranges.js'
import type {
  BackupTimes,
  BackupTimesReader,
} from '../../../../data/keyspace/backups/backup-times.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { errorMessage } from '../../../../platform/error-message.js'
import { GeneralError } from '../../../../platform/operating-error.js'
import type { CommandContext } from '../../../command.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import type { BackupLoss, Timeline as TimelineResult } from '../protocol.js'
import type { LiveFeed } from '../session/live-feed.js'
import {
  addObservation,
  downsample,
  type Interval,
  maxTimelineObservations,
  mergeObservations,
  type RevisionObservation,
  revisionTime,
} from './revision-times.js'

/** The time from the end of one read of the backup until the next may start. */
const backupCacheMs = 10_000

interface TimelineDeps {
  readonly isCluster: boolean
  /** The path that may hold a backup, or undefined if there is no such path. */
  readonly folder: string | undefined
  readonly live: Pick<LiveFeed, 'observations'>
  /** Returns a key or prefix that the user may read. */
  readablePath(): string
}

interface BackupInfo {
  readonly times: BackupTimes
  readonly observations: readonly RevisionObservation[]
  readonly problem: string | undefined
}

const noBackupTimes: BackupTimes = { ranges: [], snapshotRevisions: [], samples: [] }

export class TimelineLoader {
  readonly #ctx: CommandContext
  readonly #deps: TimelineDeps
  #reader: BackupTimesReader | undefined
  #cachedBackup: Promise<BackupInfo> | undefined
  #cacheExpiresAtMs = 0

  constructor(ctx: CommandContext, deps: TimelineDeps) {
    this.#ctx = ctx
    this.#deps = deps
  }

  async load(source: Source): Promise<TimelineResult> {
    const { times, problem } = await this.#backupInfo()
    const newest = await source.revision()
    const sourceRange = { from: await this.#oldestRevision(source), to: newest }
    const ranges = mergeRanges([...times.ranges.filter(isRestorable), sourceRange])
    const gaps = ranges
      .slice(1)
      .map(({ from }, index) => ({ from: ranges[index]?.to ?? 0, to: from }))
    return {
      oldest: Math.max(1, ranges[0]?.from ?? newest),
      newest,
      gaps: gaps.map(({ from, to }) => ({ from: from + 1, to: to - 1 })),
      backupLosses: times.ranges
        .filter((range) => !isRestorable(range))
        .map((range) => toBackupLoss(range, newest)),
      snapshots: [...times.snapshotRevisions],
      observations: [...downsample(await this.#observations(), maxTimelineObservations)],
      problem,
    }
  }

  /** Returns the oldest revision that the source itself has, not counting its backup. */
  async #oldestRevision(source: Source): Promise<number> {
    const path = this.#deps.readablePath()
    const key = path === '' ? undefined : argToBytes(path)
    return (await source.oldestRevision?.(key)) ?? source.revision()
  }

  /** Returns a function that estimates when a revision was written. */
  async loadTimes(): Promise<(revision: number) => Interval | undefined> {
    const observations = await this.#observations()
    return (revision) => revisionTime(observations, revision)
  }

  /** Returns the known times of revisions, from the backup and from this session's watch. */
  async #observations(): Promise<readonly RevisionObservation[]> {
    const { observations } = await this.#backupInfo()
    return mergeObservations(observations, this.#deps.live.observations)
  }

  #backupInfo(): Promise<BackupInfo> {
    const { clock } = this.#ctx
    if (this.#cachedBackup === undefined || clock.now() > this.#cacheExpiresAtMs) {
      this.#cacheExpiresAtMs = Number.POSITIVE_INFINITY
      this.#cachedBackup = this.#readBackup().finally(() => {
        this.#cacheExpiresAtMs = clock.now() + backupCacheMs
      })
    }
    return this.#cachedBackup
  }

  async #readBackup(): Promise<BackupInfo> {
    const observations: RevisionObservation[] = []
    const { folder, isCluster } = this.#deps
    const noBackup = { times: noBackupTimes, observations, problem: undefined }
    if (folder === undefined) return noBackup
    // These modules are loaded lazily, because most clusters have no backup and loading them would
    // delay showing the first keys.
    const [{ isBackup }, { BackupTimesReader }] = await Promise.all([
      import('../../../../data/keyspace/backups/backup-source.js'),
      import('../../../../data/keyspace/backups/backup-times.js'),
    ])
    try {
      if (!(await isBackup(folder, this.#ctx.files))) {
        // A snapshot file or a data directory is not a backup and does not need one, so this is not
        // an error.
        if (!isCluster) return noBackup
        throw new GeneralError('no backup was found there')
      }
      this.#reader ??= new BackupTimesReader(folder, this.#ctx)
      const times = await this.#reader.read()
      for (const { revision, time } of times.samples) addObservation(observations, revision, time)
      return { times, observations, problem: undefined }
    } catch (error) {
      const reason = errorMessage(error)
      return { times: noBackupTimes, observations, problem: `${folder} cannot be read: ${reason}` }
    }
  }
}

function toBackupLoss(range: BackupRange, newest: number): BackupLoss {
  const { from, to = Math.max(from, newest), cause } = range
  return { from, to, description: `the backup lacks ${formatRevisions(range)}: ${cause}` }
}

/** Sorts ranges of revisions and merges those that overlap or are adjacent. */
function mergeRanges(ranges: readonly Interval[]): Interval[] {
  const merged: Interval[] = []
  for (const range of [...ranges].sort((a, b) => a.from - b.from)) {
    const last = merged.at(-1)
    if (last === undefined || range.from > last.to + 1) merged.push(range)
    else merged.splice(-1, 1, { from: last.from, to: Math.max(last.to, range.to) })
  }
  return merged
}
