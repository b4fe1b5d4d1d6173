// This module observes a cluster for a fixed time and returns one report.

import { pause } from '../../../platform/time/pause.js'
import type { CommandContext } from '../../command.js'
import { scheduleWaitingNotice } from '../../runtime/waiting-notice.js'
import {
  type Activity,
  ClusterMonitor,
  extendActivity,
  type MonitorOptions,
  sampleIntervalMs,
} from './monitor.js'
import { buildReport, type Ranking, type Report } from './report.js'

interface MeasureOptions extends MonitorOptions {
  readonly ranking: Ranking
  readonly durationMs: number
}

/**
 * After an interrupt, the report covers the time until then, and is undefined if there was no
 * sample yet. Throws if neither the metrics nor the keys can be read.
 */
export async function measureOnce(
  ctx: CommandContext,
  options: MeasureOptions,
): Promise<Report | undefined> {
  const { clock } = ctx
  const monitor = await ClusterMonitor.start(ctx, options)
  ctx.catchInterrupts()
  const { signal } = ctx
  const cancelNotice = scheduleWaitingNotice(ctx, `measuring for ${options.durationMs / 1000} s`)
  const deadline = clock.now() + options.durationMs
  let total: Activity | undefined
  try {
    for (let isLast = false; !isLast; ) {
      isLast = deadline - clock.now() < 1.5 * sampleIntervalMs
      const delayMs = isLast ? deadline - clock.now() : sampleIntervalMs
      await pause(ctx, delayMs, { signal }).catch(() => {})
      const activity = await monitor.sample()
      if (signal.aborted) break
      total = total === undefined ? activity : extendActivity(total, activity)
      const { error } = total.writes
      if (error && total.members.every(({ sample }) => sample === undefined)) throw error
    }
    if (total !== undefined && !signal.aborted)
      total = { ...total, health: await monitor.waitForHealth() }
  } finally {
    cancelNotice()
    await monitor.close()
  }
  return total && buildReport(ctx, total, options.ranking)
}
