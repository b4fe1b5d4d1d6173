// `defrag` shrinks the database file of each endpoint to the size of its contents. A member serves
// no other requests while it is being defragmented, so endpoints are processed one at a time. With
// --data-dir, the command defragments the file of a stopped member.

import { errorMessage } from '../../platform/error-message.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import { formatGoDuration } from '../../protocol/etcd/duration.js'
import {
  elapsedNs,
  isFatalError,
  listEndpoints,
  withEndpoint,
} from '../framework/cluster/endpoints.js'
import { CommandExit, defineCommand, UsageError } from '../framework/command.js'
import { parseMinFree, shouldDefragmentEndpoint } from './defrag/min-free.js'
import { declareDataDirFlag, runOfflineDefrag } from './defrag/offline.js'

export const defragCommand = defineCommand({
  declareArgs: (command) =>
    declareDataDirFlag(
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
        ),
    ),
  options(options) {
    const { rolling, skipUnreachable, cluster, dataDir } = options
    if (rolling && (!cluster || dataDir !== '')) {
      throw new UsageError('--rolling needs --cluster')
    }
    if (skipUnreachable && (!cluster || rolling || dataDir !== '')) {
      throw new UsageError('--skip-unreachable needs --cluster, and cannot be used with --rolling')
    }
    if (options.minFree !== undefined && dataDir !== '') {
      throw new UsageError(
        '--min-free needs a running member, so it cannot be used with --data-dir',
      )
    }
    return options
  },
  async run(ctx, options) {
    if (options.dataDir !== '') return runOfflineDefrag(ctx, options)
    const { minFree } = options
    if (options.rolling) return (await import('./defrag/rolling.js')).runRollingDefrag(ctx, minFree)
    let failureCount = 0
    const members = options.cluster ? await import('./defrag/reachable.js') : undefined
    const reachable = options.skipUnreachable && (await members?.listReachableEndpoints(ctx))
    const endpoints = reachable || (await listEndpoints(ctx, options))
    if (endpoints.some(({ target }) => !target)) await members?.refuseUnlistedMembers(ctx)
    for (const target of endpoints) {
      if (minFree && !(await shouldDefragmentEndpoint(ctx, target, minFree))) continue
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
        await ctx.write(`Finished defragmenting etcd member[${endpoint}]. ${took}\n`)
      } else {
        failureCount++
        const { explainEndpointError } = await import('../framework/hints/explain-error.js')
        const reason = errorMessage(failure.error)
        ctx.writeStderr(explainEndpointError(failure.error, ctx))
        ctx.writeStderr(`Failed to defragment etcd member[${endpoint}]. ${took}. (${reason})\n`)
      }
    }
    if (failureCount > 0) throw new CommandExit(ExitCode.failure)
  },
})
