// `check perf` writes at a steady rate for one minute, and passes if the throughput, the slowest
// request and the standard deviation of the latency are within limits.

import { errorMessage } from '../../../platform/error-message.js'
import { ExitCode } from '../../../platform/process/exit-codes.js'
import { type CommandContext, CommandExit } from '../../command.js'
import { catchInterrupts } from '../../runtime/process/interrupts.js'
import { startProgressBar } from '../../runtime/terminal/progress-line.js'
import { type LoadReport, runLoad } from './load.js'
import { type CheckOptions, formatFailureLines, setUpCheck } from './setup.js'

export interface PerfOptions extends CheckOptions {
  /** The target rate in writes per second. */
  perSecond: number
  /** The number of concurrent clients. */
  clients: number
  durationMs: number
}

const keyBytes = 256
const valueBytes = 1024

/**
 * Runs the check. A signal ends the load early, but the keys are still deleted and the result is
 * still reported.
 */
export async function runPerf(ctx: CommandContext, options: PerfOptions): Promise<void> {
  const hint = `'etcdctl del --prefix ${options.prefix}'`
  const { send, cleanUp } = await setUpCheck(ctx, options, { keyBytes, valueBytes, hint })
  const report = await runTimedLoad(ctx, options, send)
  try {
    await cleanUp()
  } catch (error) {
    await ctx.out.write(`FAIL: Cleanup failed during key deletion: ERROR(${errorMessage(error)})\n`)
  }
  const { lines, isPassed } = evaluatePerfReport(report, options.perSecond)
  await ctx.out.write(lines.map((line) => `${line}\n`).join(''))
  if (!isPassed) throw new CommandExit(ExitCode.failure)
}

async function runTimedLoad(
  ctx: CommandContext,
  { perSecond, clients, durationMs }: PerfOptions,
  send: (client: number) => Promise<unknown>,
): Promise<LoadReport> {
  const bar = await startProgressBar(ctx, { total: durationMs / 1000, unit: 's' })
  const ticker = ctx.clock.every(1000, () => bar.advance())
  const { signal, stop } = catchInterrupts(ctx)
  try {
    return await runLoad(ctx.clock, { clients, perSecond, durationMs, send, signal })
  } finally {
    stop()
    ticker.cancel()
    bar.stop()
  }
}

/** The fraction of the target rate that the throughput must exceed. */
const throughputRatioMin = 0.9
const latencySecondsMax = 0.5
const stddevSecondsMax = 0.1

/** Compares a load report with the limits, and returns etcdctl's result lines. */
export function evaluatePerfReport(
  { perSecond, slowestSeconds, stddevSeconds, errors }: LoadReport,
  targetPerSecond: number,
): { lines: string[]; isPassed: boolean } {
  const lines = formatFailureLines(errors)
  let isPassed = errors.size === 0
  const addResult = (isOk: boolean, passText: string, failText: string): void => {
    lines.push(isOk ? `PASS: ${passText}` : failText)
    if (!isOk) isPassed = false
  }
  const rate = `${Math.floor(perSecond) + 1} writes/s`
  const isEnough = perSecond / targetPerSecond > throughputRatioMin
  addResult(isEnough, `Throughput is ${rate}`, `FAIL: Throughput too low: ${rate}`)
  const slowest = `${slowestSeconds.toFixed(6)}s`
  const isFast = slowestSeconds <= latencySecondsMax
  // As in etcdctl, the failure lines for the slowest request and the standard deviation have no
  // FAIL prefix. Scripts match the exact output.
  addResult(isFast, `Slowest request took ${slowest}`, `Slowest request took too long: ${slowest}`)
  const stddev = `${stddevSeconds.toFixed(6)}s`
  addResult(stddevSeconds <= stddevSecondsMax, `Stddev is ${stddev}`, `Stddev too high: ${stddev}`)
  return { lines: [...lines, isPassed ? 'PASS' : 'FAIL'], isPassed }
}
