// `ClusterMonitor` collects what `top` and the web UI show of a running cluster: the members'
// metrics and health, and the writes below a prefix. Whatever it cannot get is part of its result.

import type { Connection } from '../../../connection/connect.js'
import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import { directoryRanges } from '../../../data/keyspace/key-directory.js'
import type { WriteGrouping } from '../../../data/keyspace/writes/write-counter.js'
import { WriteTally } from '../../../data/keyspace/writes/write-tally.js'
import {
  extendWritePeriod,
  type WritePeriod,
  WriteWatch,
} from '../../../data/keyspace/writes/write-watch.js'
import type { ClusterHealth } from '../../../health/cluster-health.js'
import type { MemberView } from '../../../health/cluster-view.js'
import {
  joinPeriods,
  type MemberPeriod,
  PeriodTracker,
} from '../../../health/metrics/member-period.js'
import type { MemberReading, MetricsReader } from '../../../health/metrics/metrics-reader.js'
import { waitAtMost } from '../../../platform/time/pause.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { lacksRootRole, maintenanceCommands } from '../../advice/maintenance-commands.js'
import type { CommandContext } from '../../command.js'
import { createMetricsReader } from '../../runtime/cluster/member-metrics.js'
import { confirmSurvey, surveyMembers } from '../../runtime/cluster/member-survey.js'
import { type MemberTimeout, memberTimeoutMs } from '../../runtime/cluster/member-timeout.js'
import { type Alarms, readAlarms } from './alarms.js'
import { assessSpace } from './findings/space.js'
import { findReadableRanges } from './readable-ranges.js'

export interface MonitorOptions {
  readonly grouping: WriteGrouping
  readonly metricsEndpoints: readonly string[]
}

/** What happened in a period. */
export interface Activity {
  readonly members: readonly MemberPeriod[]
  /** The latest assessment, or undefined if none has finished yet. */
  readonly health?: ClusterHealth | undefined
  /** The alarms at the end of the period, or undefined if they could not be read. */
  readonly alarms: Alarms | undefined
  readonly grouping: WriteGrouping
  readonly writes: WritePeriod
  /** The ranges that were watched, if the user may not read all requested keys. */
  readonly readableRanges: readonly KeyRange[] | undefined
  /** Whether the connection of the watch was open at the end of the period, but did not respond. */
  readonly isWatchStalled?: boolean
  /** The time at the end of the period in which the watch was interrupted or stalled. */
  readonly unwatchedMs?: number
  /** Whether the user lacks the role root, which most remedies need. */
  readonly lacksRoot?: boolean
  /** The commands that maintain the database, while it is full or nearly full. */
  readonly maintenanceFacts?: Observation['facts'] | undefined
}

export const sampleIntervalMs = 1000

/** The live views show the sum of this many samples. */
export const liveSampleCount = 10

/** A member that takes longer is reported as missing, so that it does not hold up the others. */
const timeout: MemberTimeout = { timeoutMs: 2000 }

/** An assessment connects to every member, so it is made less often than a sample. */
const samplesPerAssessment = 10

export class ClusterMonitor {
  readonly #ctx: CommandContext
  readonly #connection: Connection
  readonly #reader: MetricsReader
  readonly #tracker = new PeriodTracker()
  readonly #closing = new AbortController()
  /** Aborted when the monitor is closed or the command is interrupted. */
  readonly #signal: AbortSignal
  #views: readonly MemberView[]
  #health: ClusterHealth | undefined
  #pendingAssessment: Promise<void> | undefined
  #sampleCount = 0
  #lacksRoot = false
  #maintenanceFacts: Activity['maintenanceFacts']
  /** The connection for the watch, and the follower that it prefers. */
  #follower: { id: string; connection: Connection } | undefined
  #keys:
    | {
        watch: WriteWatch
        grouping: WriteGrouping
        probeKey: Buffer
        readable: Activity['readableRanges']
      }
    | undefined

  private constructor(
    ctx: CommandContext,
    deps: { connection: Connection; reader: MetricsReader; views: readonly MemberView[] },
  ) {
    this.#ctx = ctx
    this.#signal = AbortSignal.any([this.#closing.signal, ctx.signal])
    this.#connection = deps.connection
    this.#reader = deps.reader
    this.#views = deps.views
  }

  get #members(): readonly Member[] {
    return this.#views.map(({ member }) => member)
  }

  /** Starts the first period. Throws unless the endpoints lead to exactly one cluster. */
  static async start(ctx: CommandContext, options: MonitorOptions): Promise<ClusterMonitor> {
    const connection = await ctx.connect()
    const views = await surveyMembers(ctx, timeout)
    const timeoutMs = memberTimeoutMs(ctx, timeout)
    const members = views.map(({ member }) => member)
    const endpoints = await ctx.endpoints()
    const { metricsEndpoints } = options
    const reader = await createMetricsReader(ctx, { endpoints, metricsEndpoints, timeoutMs })
    const monitor = new ClusterMonitor(ctx, { connection, reader, views })
    monitor.#assess(async () => views)
    monitor.#lacksRoot = await lacksRootRole({ ctx, connection, timeoutMs })
    await monitor.#chooseFollower(await reader.read(members, ctx.signal))
    await monitor.observe(options.grouping)
    // Events queue up while the watch is set up, and would raise the first rates. They arrive
    // during this reading, and are discarded.
    monitor.#tracker.advance(await reader.read(members, ctx.signal))
    monitor.#keys?.watch.take()
    return monitor
  }

  /** Counts the writes of another directory from now on. */
  async observe(grouping: WriteGrouping): Promise<void> {
    const ranges = directoryRanges(grouping.directory)
    const error = await this.#startWatch(grouping, { ranges, readable: undefined })
    if (!isEtcdError(error, 'permissionDenied')) return
    const readable = await findReadableRanges(this.#ctx, grouping.directory)
    if (readable.ranges.length === 0) return
    const shown = readable.isComplete ? undefined : readable.ranges
    await this.#startWatch(grouping, { ranges: readable.ranges, readable: shown })
  }

  /** Ends the current period and starts the next. It must not be called concurrently. */
  async sample(): Promise<Activity> {
    if (this.#keys === undefined) throw new Error('internal error: no watch was started')
    const { watch, grouping, readable, probeKey } = this.#keys
    const writes = watch.take()
    if (++this.#sampleCount % samplesPerAssessment === 0)
      this.#assess(() => surveyMembers(this.#ctx, { ...timeout, fallbackMembers: this.#members }))
    const signal = this.#signal
    const [readings, probe] = await Promise.all([
      this.#reader.read(this.#members, signal),
      this.#probe(),
    ])
    const revisions = readings.flatMap(({ sample }) => sample?.metrics.revision ?? [])
    if (revisions.length > 0) watch.recordRevision(Math.max(...revisions))
    else void this.#readRevision(watch, probeKey)
    // A member that hangs keeps its connections open, so the watch would not notice for a while.
    const isFollowerLost = readings.some(({ id, sample }) => id === this.#follower?.id && !sample)
    if (isFollowerLost && !signal.aborted && (await this.#chooseFollower(readings))) {
      void watch.watchOn(this.#follower?.connection ?? this.#connection)
    }
    const members = this.#tracker.advance(readings)
    // A watch without events looks the same whether nothing is written or its connection stalls.
    const isSilent = writes.tally.isEmpty && !writes.isInterrupted && writes.error === undefined
    const isWatchStalled = isSilent && probe === undefined && !signal.aborted
    const alarms = probe?.alarms
    this.#maintenanceFacts =
      assessSpace(alarms ?? [], members).length === 0
        ? undefined
        : (this.#maintenanceFacts ?? (await this.#findMaintenanceCommands()))
    return {
      members,
      health: this.#health,
      alarms,
      grouping,
      writes,
      readableRanges: readable,
      isWatchStalled,
      unwatchedMs: isWatchStalled || writes.isInterrupted ? writes.durationMs : 0,
      lacksRoot: this.#lacksRoot,
      maintenanceFacts: this.#maintenanceFacts,
    }
  }

  /** Returns the latest assessment, after waiting for one that is in progress. */
  async waitForHealth(): Promise<ClusterHealth | undefined> {
    await this.#pendingAssessment
    return this.#health
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#keys?.watch.close()
    await this.#follower?.connection.close()
  }

  /** The command for a defragmentation depends on where each member can be reached. */
  #findMaintenanceCommands(): Promise<Observation['facts']> {
    const timeoutMs = memberTimeoutMs(this.#ctx, timeout)
    const deps = { ctx: this.#ctx, connection: this.#connection, members: this.#views, timeoutMs }
    return maintenanceCommands(deps)
  }

  /** Reads the alarms on the connection of the watch. Returns undefined if it does not respond. */
  #probe(): Promise<{ alarms: Alarms | undefined } | undefined> {
    const connection = this.#follower?.connection ?? this.#connection
    const timeoutMs = memberTimeoutMs(this.#ctx, timeout)
    const pending = readAlarms(connection, { deadlineMs: 2 * timeoutMs })
    const limit = { clock: this.#ctx.clock, ms: timeoutMs, signal: this.#signal }
    return waitAtMost(
      pending.then((alarms) => ({ alarms })),
      limit,
    ).catch(() => undefined)
  }

  /** Returns the error if the server rejects the watch. */
  async #startWatch(
    grouping: WriteGrouping,
    { ranges, readable }: { ranges: readonly KeyRange[]; readable: Activity['readableRanges'] },
  ): Promise<Error | undefined> {
    const { clock } = this.#ctx
    this.#keys?.watch.close()
    const watch = new WriteWatch(grouping, ranges, clock)
    this.#keys = {
      watch,
      grouping,
      readable,
      probeKey: ranges[0]?.key ?? grouping.directory.prefix,
    }
    if (this.#closing.signal.aborted) return undefined
    // Without a leader no watch is created, but the members' metrics are still of use.
    const created = watch.watchOn(this.#follower?.connection ?? this.#connection)
    await waitAtMost(created, { clock, ms: this.#ctx.globals.commandTimeoutMs })
    return watch.take().error
  }

  /**
   * Directs watches to a follower, which spares the leader from sending every value once more.
   * Returns false, and changes nothing, if no member is known to respond on a client URL.
   */
  async #chooseFollower(readings: readonly MemberReading[]): Promise<boolean> {
    const endpoints = await this.#ctx.endpoints()
    const clientUrls = [...endpoints, ...this.#members.flatMap(({ clientURLs }) => clientURLs)]
    const [best] = readings
      .flatMap(({ id, sample }) => (sample ? [{ id, ...sample }] : []))
      .filter(({ id, endpoint }) => clientUrls.includes(endpoint) && !this.#isLearner(id))
      // A follower with a slow disk has a lower revision, and would deliver the events late.
      .sort((a, b) => (b.metrics.revision ?? 0) - (a.metrics.revision ?? 0))
      .sort((a, b) => Number(a.metrics.isLeader) - Number(b.metrics.isLeader))
    if (best === undefined || readings.length < 2) return false
    const previous = this.#follower
    // The command's own endpoints follow, so that the watch resumes there if the follower dies.
    const preferred = { endpoints: [...new Set([best.endpoint, ...endpoints])] }
    const connection = await this.#ctx.connect(preferred).catch(() => undefined)
    if (connection === undefined) return false
    this.#follower = { id: best.id, connection }
    this.#keys?.watch.close()
    await previous?.connection.close()
    if (this.#closing.signal.aborted) await connection.close()
    return !this.#closing.signal.aborted
  }

  /** A learner serves no watches. */
  #isLearner(id: string): boolean {
    return this.#members.some(({ ID, isLearner }) => isLearner && hexId(ID) === id)
  }

  /** Assesses the cluster in the background, because a confirmation takes several samples. */
  #assess(survey: () => Promise<readonly MemberView[]>): void {
    this.#pendingAssessment ??= survey()
      .then((views) => confirmSurvey(this.#ctx, views, { ...timeout, signal: this.#signal }))
      .catch(() => undefined)
      .then((health) => {
        this.#health = health
        // If the survey fails, the known members remain, and their metrics show what is wrong.
        this.#views = health?.members ?? this.#views
        this.#pendingAssessment = undefined
      })
  }

  /** Without metrics, a read supplies the revision against which the watch's delay is measured. */
  async #readRevision(watch: WriteWatch, key: Buffer): Promise<void> {
    const deadlineMs = memberTimeoutMs(this.#ctx, timeout)
    const response = await this.#connection.kv
      .range({ key, serializable: true, keys_only: true }, { deadlineMs })
      .catch(() => undefined)
    if (response?.header) watch.recordRevision(Number(response.header.revision))
  }
}

/** Adds a later period to `total`, whose tally is modified. */
export const extendActivity = (total: Activity, later: Activity): Activity => ({
  ...later,
  members: joinPeriods(total.members, later.members),
  writes: extendWritePeriod(total.writes, later.writes),
  // A watch that resumes receives the events that it has missed.
  unwatchedMs: later.unwatchedMs ? (total.unwatchedMs ?? 0) + later.unwatchedMs : 0,
})

/** Returns the sum of consecutive periods without modifying them. */
export function sumActivities([first, ...rest]: readonly Activity[]): Activity | undefined {
  if (first === undefined) return undefined
  const tally = new WriteTally()
  tally.addAll(first.writes.tally)
  return rest.reduce(extendActivity, { ...first, writes: { ...first.writes, tally } })
}
