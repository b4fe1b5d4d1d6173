// `endpoint health --local` checks whether a member is alive, for use as a liveness probe. It uses
// HTTP, which needs no credentials, and does not depend on consensus, because restarting a member
// when quorum is lost would make the outage worse.

import { httpGet } from '../../../health/http-get.js'
import { errorMessage } from '../../../platform/error-message.js'
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import { type CommandContext, CommandError } from '../../command.js'
import { healthColumns } from '../../output/columns/result-columns.js'
import type { EndpointHealth } from '../../output/result.js'
import { transportFromFlags } from '../../runtime/cluster/connect-options.js'
import { elapsedNs } from '../../runtime/cluster/endpoints.js'

/** The paths to try in order. Older servers do not have /livez. */
const livenessPaths = ['/livez', '/health?serializable=true']

export async function runLocalHealth(ctx: CommandContext): Promise<void> {
  const rows = await Promise.all(
    (await ctx.endpoints()).map((endpoint) => checkLiveness(ctx, endpoint)),
  )
  if (ctx.out.format.isText) {
    for (const row of await ctx.out.filterRows(healthColumns, rows)) {
      const took = formatGoDuration(row.tookNs ?? 0n)
      if (row.health) await ctx.out.write(`${row.endpoint} is alive: took = ${took}\n`)
      else ctx.writeStderr(`${row.endpoint} is not alive: ${row.error}\n`)
    }
  } else await ctx.out.print({ kind: 'endpointHealth', rows })
  if (rows.every(({ health }) => health)) return
  throw new CommandError('unhealthy member')
}

async function checkLiveness(ctx: CommandContext, endpoint: string): Promise<EndpointHealth> {
  const { env, clock, globals } = ctx
  const options = {
    ...transportFromFlags(globals),
    env,
    clock,
    idleTimeoutMs: globals.commandTimeoutMs,
  }
  const startMs = ctx.clock.now()
  let error = ''
  try {
    for (const path of livenessPaths) {
      const { status, text } = await httpGet(endpoint, path, options)
      error = status === 200 ? '' : `${status} ${text.trim()}`
      if (status !== 404) break
    }
  } catch (failure) {
    error = errorMessage(failure)
  }
  return { endpoint, health: error === '', tookNs: elapsedNs(ctx, startMs), error }
}
