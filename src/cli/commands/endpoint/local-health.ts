// local-health.ts: endpoint health --local: whether a member is alive, for a probe beside it. It
// asks over HTTP, which takes no user, and for nothing that other members would have to agree to:
// whoever restarts a member because the majority is gone makes it worse.

import { httpPage } from '../../../connection/diagnosis/http-page.js'
import { durationText } from '../../../protocol/etcd/duration.js'
import { tlsSettings } from '../../framework/connecting.js'
import { type CommandContext, CommandError } from '../../framework/context.js'
import { elapsedNs, messageOf } from '../../framework/endpoints.js'
import type { EndpointHealth } from '../../output/result.js'

/** Older servers lack the first. */
const paths = ['/livez', '/health?serializable=true']

export async function runLocalHealth(ctx: CommandContext): Promise<void> {
  const rows = await Promise.all(ctx.globals.endpoints.map((one) => healthOf(ctx, one)))
  if (ctx.globals.writeOut === 'simple') {
    for (const row of rows) {
      const took = durationText(row.tookNs ?? 0n)
      if (row.health) await ctx.write(`${row.endpoint} is alive: took = ${took}\n`)
      else ctx.warn(`${row.endpoint} is not alive: ${row.error}\n`)
    }
  } else await ctx.print({ kind: 'endpointHealth', rows })
  if (rows.every(({ health }) => health)) return
  throw new CommandError('unhealthy member', { exitCode: 1 })
}

async function healthOf(ctx: CommandContext, endpoint: string): Promise<EndpointHealth> {
  const { env, clock, globals } = ctx
  const options = { tls: tlsSettings(globals), env, clock, silenceMs: globals.commandTimeoutMs }
  const start = ctx.clock.now()
  let error = ''
  try {
    for (const path of paths) {
      const { status, text } = await httpPage(endpoint, path, options)
      error = status === 200 ? '' : `${status} ${text.trim()}`
      if (status !== 404) break
    }
  } catch (failure) {
    error = messageOf(failure)
  }
  return { endpoint, health: error === '', tookNs: elapsedNs(ctx, start), error }
}
