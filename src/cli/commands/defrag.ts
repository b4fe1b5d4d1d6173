// `defrag` shrinks the database file of each endpoint to the size of its contents. A member serves
// no other requests while it is being defragmented, so endpoints are processed one at a time. With
// --data-dir, the command defragments the file of a stopped member.

import { errorMessage } from '../../platform/error-message.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import { formatGoDuration } from '../../protocol/etcd/duration.js'
import { type CommandContext, CommandExit, defineCommand, etcdctl } from '../command.js'
import {
  type EndpointTarget,
  elapsedNs,
  isFatalError,
  listEndpoints,
  withEndpoint,
} from '../runtime/cluster/endpoints.js'
import { requireSingleCluster } from '../runtime/cluster/single-cluster.js'
import { checkKeep, parseKeep } from './compaction/keep.js'
import {
  type MinFree,
  parseMinFree,
  shouldDefragmentEndpoint,
  type Threshold,
} from './defrag/min-free.js'
import { declareDataDirFlag, runOfflineDefrag } from './defrag/offline.js'

export const defragCommand = defineCommand({
  origin: etcdctl('cluster'),
  declareArgs: (command) =>
    command
      .option('--cluster', 'use the endpoints of all cluster members', false)
      .option(
        '--rolling',
        'with --cluster: wait for each member to recover, and process the leader last',
        false,
      )
      .option('--skip-unreachable', 'with --cluster: skip members that do not respond', false)
      .option(
        '--min-free <amount>',
        'skip members where less than this can be freed, such as 40% or 500MB',
        parseMinFree,
      )
      .option(
        '--compact <revisions>',
        'first discard the history, except this many revisions',
        parseKeep,
      )
      .option(
        '--yes',
        "with --compact: compact even if the context's backup lacks revisions",
        false,
      )
      .option('--disarm', 'with --cluster: afterwards disarm the alarm NOSPACE', false)
      .add(declareDataDirFlag)
      .needs('rolling', 'cluster')
      .needs('skip-unreachable', 'cluster')
      .needs('disarm', 'cluster')
      .needs('yes', 'compact')
      .conflicts('skip-unreachable', ['rolling'])
      .conflicts(
        'data-dir',
        ['rolling', 'skip-unreachable', 'min-free', 'compact', 'disarm'],
        'is for a stopped member',
      ),
  options(options) {
    if (options.compact !== undefined) checkKeep('--compact', options.compact)
    return options
  },
  async run(ctx, options) {
    if (options.dataDir !== '') return runOfflineDefrag(ctx, options)
    await (options.rolling ? runRolling(ctx, options) : runOnEndpoints(ctx, options))
  },
})

interface DefragOptions {
  readonly cluster: boolean
  readonly rolling: boolean
  readonly skipUnreachable: boolean
  readonly minFree?: MinFree | undefined
  readonly compact?: bigint | undefined
  readonly yes: boolean
  readonly disarm: boolean
}

async function runRolling(ctx: CommandContext, options: DefragOptions): Promise<void> {
  const { requireHealthyMembers, runRollingDefrag } = await import('./defrag/rolling.js')
  // A compaction cannot be undone, so a run that will be refused must not begin with one.
  if (options.compact !== undefined) await requireHealthyMembers(ctx)
  const threshold = await compactIfRequested(ctx, options)
  await runRollingDefrag(ctx, threshold).catch(explainActiveAlarm(ctx, options))
  if (options.disarm) {
    const { disarmNoSpace } = await import('./defrag/disarm.js')
    await disarmNoSpace(ctx)
  }
}

async function runOnEndpoints(ctx: CommandContext, options: DefragOptions): Promise<void> {
  if (options.disarm) await requireSingleCluster(ctx, { ignoresCommandTimeout: true })
  const members = options.cluster ? await import('./defrag/reachable.js') : undefined
  const reachable = options.skipUnreachable && (await members?.listReachableEndpoints(ctx))
  const endpoints = reachable || (await listEndpoints(ctx, options))
  if (endpoints.some(({ target }) => !target)) await members?.refuseUnlistedMembers(ctx)
  const threshold = await compactIfRequested(ctx, options)
  await defragmentEach(ctx, endpoints, threshold).catch(explainActiveAlarm(ctx, options))
  if (!options.disarm) return
  const { disarmNoSpace } = await import('./defrag/disarm.js')
  const ids = new Set(endpoints.map(({ target }) => target?.member.ID))
  await disarmNoSpace(ctx, ({ member }) => !ids.has(member.ID))
}

const explainActiveAlarm =
  (ctx: CommandContext, { disarm }: DefragOptions) =>
  (error: unknown): never => {
    const advice =
      'promote or remove a learner, which etcd cannot defragment, ' +
      'and use --skip-unreachable without --rolling for a member that is down'
    if (disarm) ctx.warning(`no alarm was disarmed, because a member has failed; ${advice}`)
    throw error
  }

/** Returns the threshold of --min-free, which depends on the outcome. */
async function compactIfRequested(
  ctx: CommandContext,
  flags: DefragOptions,
): Promise<Threshold | undefined> {
  const { compact, minFree } = flags
  if (compact === undefined) return minFree && { minFree, isAfterCompaction: false }
  const { compactMembers } = await import('./defrag/compact.js')
  const isAfterCompaction = await compactMembers(ctx, compact, flags)
  return minFree && { minFree, isAfterCompaction }
}

/** Continues after an endpoint has failed, and throws at the end. */
async function defragmentEach(
  ctx: CommandContext,
  endpoints: readonly EndpointTarget[],
  threshold: Threshold | undefined,
): Promise<void> {
  let failureCount = 0
  for (const target of endpoints) {
    if (threshold && !(await shouldDefragmentEndpoint(ctx, target, threshold))) continue
    const startMs = ctx.clock.now()
    let { endpoint } = target
    const failure = await withEndpoint(ctx, target, ({ maintenance }, usedEndpoint) => {
      endpoint = usedEndpoint
      return maintenance.defragment(ctx.commandTimeout())
    }).then(
      () => undefined,
      (error) => {
        if (isFatalError(error)) throw error
        return { error }
      },
    )
    const took = `took ${formatGoDuration(elapsedNs(ctx, startMs))}`
    if (failure === undefined) {
      await ctx.out.write(`Finished defragmenting etcd member[${endpoint}]. ${took}\n`)
    } else {
      failureCount++
      await ctx.advise({ kind: 'endpointError', error: failure.error })
      const reason = errorMessage(failure.error)
      ctx.writeStderr(`Failed to defragment etcd member[${endpoint}]. ${took}. (${reason})\n`)
    }
  }
  if (failureCount > 0) throw new CommandExit(ExitCode.failure)
}
