// `check datascale` writes a large number of keys and reports how much the memory use of the first
// endpoint grows.

import { ConnectionError } from '../../../connection/errors.js'
import { HttpGetError, httpGet } from '../../../health/http-get.js'
import { parseMemberMetrics } from '../../../health/metrics/member-metrics.js'
import { errorMessage } from '../../../platform/error-message.js'
import { ExitCode } from '../../../platform/process/exit-codes.js'
import { type CommandContext, CommandExit } from '../../command.js'
import { transportFromFlags } from '../../runtime/cluster/connect-options.js'
import { catchInterrupts } from '../../runtime/process/interrupts.js'
import { startProgressBar } from '../../runtime/terminal/progress-line.js'
import { type LoadReport, runLoad } from './load.js'
import { type CheckOptions, formatFailureLines, setUpCheck } from './setup.js'

export interface DatascaleOptions extends CheckOptions {
  keyCount: number
  /** The number of concurrent clients. */
  clients: number
}

const keyBytes = 512
const valueBytes = 512

/**
 * Runs the check. A signal ends the load early, but the keys are still deleted and the result is
 * still reported.
 */
export async function runDatascale(ctx: CommandContext, options: DatascaleOptions): Promise<void> {
  const { prefix, clients, keyCount } = options
  const hint = `etcdctl del --prefix ${prefix}`
  const { send, cleanUp } = await setUpCheck(ctx, options, { keyBytes, valueBytes, hint })
  const before = await measureMemory(ctx)
  const workloadText = `${keyCount} key-value pairs, ${keyBytes + valueBytes} bytes per key-value`
  await ctx.out.write(
    `Start data scale check for work load [${workloadText}, ${clients} concurrent clients].\n`,
  )
  const { errors } = await writeKeys(ctx, options, send)
  const after = await measureMemory(ctx, before).finally(cleanUp)
  if (errors.size > 0) {
    await ctx.out.write(
      formatFailureLines(errors)
        .map((line) => `${line}\n`)
        .join(''),
    )
    throw new CommandExit(ExitCode.failure)
  }
  const megabytes = ((after.bytes - before.bytes) / (1024 * 1024)).toFixed(2)
  await ctx.out.write(`PASS: Approximate system memory used : ${megabytes} MB.\n`)
}

async function writeKeys(
  ctx: CommandContext,
  { keyCount, clients }: DatascaleOptions,
  send: (client: number) => Promise<unknown>,
): Promise<LoadReport> {
  const bar = await startProgressBar(ctx, { total: keyCount, unit: 'keys' })
  const { signal, stop } = catchInterrupts(ctx)
  const onDone = (): void => bar.advance()
  try {
    return await runLoad(ctx.clock, { clients, count: keyCount, send, onDone, signal })
  } finally {
    stop()
    bar.stop()
  }
}

interface Measurement {
  readonly bytes: number
  /** It is undefined if the metrics do not name their member. */
  readonly memberId: string | undefined
}

/** A load balancer may choose several other members before it chooses the same one again. */
const attemptCountMax = 30

/** Measures the member at the first endpoint, and after the load the same member as `before`. */
async function measureMemory(ctx: CommandContext, before?: Measurement): Promise<Measurement> {
  const [endpoint = ''] = await ctx.endpoints()
  let problem: string | undefined = `${endpoint} is a load balancer that now chooses other members`
  for (let attempt = 0; attempt < attemptCountMax; attempt++) {
    const { reading, memberId } = await fetchResidentMemory(endpoint, ctx)
    if ('problem' in reading || reading.bytes <= 0) {
      problem = 'problem' in reading ? reading.problem : undefined
      break
    }
    if (before === undefined || memberId === before.memberId) return { ...reading, memberId }
  }
  if (problem !== undefined) await ctx.out.write(`${problem}\n`)
  const when = before === undefined ? 'before' : 'after'
  await ctx.out.write(
    `FAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`,
  )
  throw new CommandExit(ExitCode.failure)
}

const proxyHint =
  'behind a proxy that forwards only gRPC, give the address of a member in --endpoints'

const memoryMetric = 'process_resident_memory_bytes'

/** The resident memory in bytes, or etcdctl's message for why it could not be read. */
type MemoryReading = { bytes: number } | { problem: string }

async function fetchResidentMemory(
  endpoint: string,
  ctx: CommandContext,
): Promise<{ reading: MemoryReading; memberId?: string | undefined }> {
  const { globals, env, clock } = ctx
  const options = { ...transportFromFlags(globals), env, clock, idleTimeoutMs }
  try {
    const { status, text } = await httpGet(endpoint, '/metrics', options)
    // A member serves its metrics to every client that it lets connect.
    if (status >= 400) ctx.hint(proxyHint)
    return { reading: parseResidentMemory(text), memberId: parseMemberMetrics(text)?.id }
  } catch (error) {
    if (error instanceof HttpGetError && error.symptom === 'grpcOnly') ctx.hint(proxyHint)
    const errorKind = error instanceof ConnectionError ? 'client certificate error' : 'fetch error'
    return { reading: { problem: `${errorKind}: ${errorMessage(error)}` } }
  }
}

export function parseResidentMemory(metrics: string): MemoryReading {
  const line = metrics.split('\n').findLast((candidate) => candidate.startsWith(memoryMetric))
  const text = line?.slice(memoryMetric.length).trim() ?? ''
  if (text === '') return { problem: `could not find: ${memoryMetric}` }
  const bytes = Number(text)
  return Number.isNaN(bytes) ? { problem: `parse error: ${text} is not a number` } : { bytes }
}

/**
 * The idle timeout of the metrics request, so that a stalled server cannot block the check forever.
 */
const idleTimeoutMs = 10_000
