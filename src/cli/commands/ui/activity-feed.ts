// `ActivityFeed` supplies the figures of `top` to the cluster view of the web UI. It observes the
// cluster only while a browser asks for them, because that costs the members processor time.

import { diagnosisTable } from '../../../connection/diagnosis/diagnosis.js'
import { loadDiagnoses } from '../../../connection/diagnosis/load-diagnoses.js'
import { finiteBoundMs } from '../../../health/metrics/histogram.js'
import { pause } from '../../../platform/time/pause.js'
import { bytesToArg, type CommandContext } from '../../command.js'
import type { ActivitySample, ClusterActivity, PrefixOrder } from '../../ui/model/protocol.js'
import { describeWrites } from '../top/coverage.js'
import { toSentence } from '../top/findings/finding.js'
import {
  type Activity,
  ClusterMonitor,
  liveSampleCount,
  sampleIntervalMs,
  sumActivities,
} from '../top/monitor.js'
import { buildMemberRow, buildReport, perSecond } from '../top/report.js'

/** The observation ends after this long without a request from a browser. */
const idleTimeoutMs = 10_000

/** The charts show five minutes. */
const sampleCountMax = 300

const prefixCountMax = 8

const allKeys = { directory: { prefix: Buffer.alloc(0), separator: Buffer.from('/') }, depth: 2 }

export class ActivityFeed {
  readonly #ctx: CommandContext
  readonly #closing = new AbortController()
  #samples: ActivitySample[] = []
  #activities: Activity[] = []
  #requestedAtMs = 0
  /** This promise exists while the cluster is observed, and resolves once the monitor runs. */
  #started: Promise<void> | undefined

  constructor(ctx: CommandContext) {
    this.#ctx = ctx
  }

  /** Returns what has been observed so far. Rejects if the cluster cannot be reached. */
  async read(order: PrefixOrder): Promise<ClusterActivity> {
    this.#requestedAtMs = this.#ctx.clock.now()
    this.#started ??= this.#start()
    await this.#started
    const total = sumActivities(this.#activities)
    if (total === undefined) return { samples: [], seconds: 0, prefixes: undefined, findings: [] }
    const ranking = { order, limit: prefixCountMax }
    const { prefixes, findings, durationMs, examined } = buildReport(this.#ctx, total, ranking)
    const rows = prefixes.map(({ prefix, ...figures }) => ({
      ...figures,
      prefix: prefix && bytesToArg(prefix),
      recentRates: prefix === undefined ? [] : this.#recentRates(prefix, order),
    }))
    return {
      samples: this.#samples,
      seconds: Math.round(durationMs / 1000),
      prefixes: rows.length > 0 || examined.includes(describeWrites(total)) ? rows : undefined,
      // The view already shows the findings that `top` shares with `doctor`, but only as they were
      // when it was opened. Load comes and goes, so it is shown here too.
      findings: findings
        .filter(({ problem }) => problem in loadDiagnoses || !(problem in diagnosisTable))
        .map((finding) => ({ ...finding, message: toSentence(finding) })),
    }
  }

  close(): void {
    this.#closing.abort()
  }

  #recentRates(prefix: Buffer, order: PrefixOrder): number[] {
    return this.#activities.map(({ writes: { tally, durationMs } }) =>
      perSecond(tally.get(prefix.toString('latin1'))?.[order] ?? 0, durationMs),
    )
  }

  #start(): Promise<void> {
    const starting = ClusterMonitor.start(this.#ctx, { grouping: allKeys, metricsEndpoints: [] })
    // When the observation fails or ends, the next `read` starts a new one. A failure to start also
    // rejects the returned promise.
    const reset = (): void => {
      this.#started = undefined
      this.#samples = []
      this.#activities = []
    }
    starting.then((monitor) => this.#observe(monitor)).then(reset, reset)
    return starting.then(() => undefined)
  }

  async #observe(monitor: ClusterMonitor): Promise<void> {
    const { clock } = this.#ctx
    try {
      while (clock.now() - this.#requestedAtMs < idleTimeoutMs) {
        await pause({ clock }, sampleIntervalMs, { signal: this.#closing.signal })
        const activity = await monitor.sample()
        this.#activities = [...this.#activities, activity].slice(-liveSampleCount)
        this.#samples = [...this.#samples, toSample(activity, clock.wall())].slice(-sampleCountMax)
      }
    } finally {
      await monitor.close()
    }
  }
}

const toSample = ({ members }: Activity, time: number): ActivitySample => ({
  time,
  members: members.map(buildMemberRow).map((row) => ({
    name: row.name,
    readsPerSecond: row.readsPerSecond,
    fsyncP99Ms: row.fsyncP99 && finiteBoundMs(row.fsyncP99),
    commitP99Ms: row.commitP99 && finiteBoundMs(row.commitP99),
    watchers: row.watchers,
  })),
})
