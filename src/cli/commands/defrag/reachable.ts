// This module selects the members for `defrag --cluster`.

import { hasNoId } from '../../../connection/diagnosis/endpoint-query.js'
import { assessCluster } from '../../../health/cluster-health.js'
import { targetOf } from '../../../health/cluster-view.js'
import { memberLabel } from '../../../health/member-status.js'
import { type CommandContext, CommandError } from '../../command.js'
import { escapeControlCharacters } from '../../output/text/display-text.js'
import type { EndpointTarget } from '../../runtime/cluster/endpoints.js'
import { surveyMembers } from '../../runtime/cluster/member-survey.js'
import { statusTimeout } from './timeouts.js'

/** Returns one endpoint of each member that is not down, and names the others as skipped. */
export async function listReachableEndpoints(
  ctx: CommandContext,
): Promise<readonly EndpointTarget[]> {
  const views = await surveyMembers(ctx, statusTimeout(ctx))
  const endpoints: EndpointTarget[] = []
  for (const view of assessCluster({ members: views }).members) {
    // A member that rejects the status request or has no route is kept, so that its error is shown.
    const mayRun = view.isResponding || view.hasNoRoute
    const endpoint = view.result?.endpoint ?? (mayRun ? view.member.clientURLs[0] : undefined)
    if (endpoint !== undefined)
      endpoints.push(
        hasNoId(view.member) ? { endpoint } : { endpoint, target: targetOf(view, views) },
      )
    else {
      const notice = `member ${memberLabel(view)} is skipped: ${view.problem}`
      ctx.warning(escapeControlCharacters(notice))
    }
  }
  if (endpoints.length === 0) throw new CommandError('no member responds')
  return endpoints
}

/** Throws for a server that lists itself instead of the members, which is kine or an etcd proxy. */
export async function refuseUnlistedMembers(ctx: CommandContext): Promise<never> {
  await (await ctx.connect()).abilities.require('administration', ctx.commandTimeout())
  throw new CommandError(
    'nothing was defragmented: the endpoint is a proxy that does not list the members; ' +
      'give the address of a member in --endpoints',
  )
}
