// This module selects the members for `defrag --cluster --skip-unreachable`.

import { memberLabel } from '../../../connection/diagnosis/member-status.js'
import { surveyMembers } from '../../framework/cluster/member-survey.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { escapeControlCharacters } from '../../output/display-text.js'

/** Returns one endpoint of each member that responds, and names the others on standard error. */
export async function listReachableEndpoints(ctx: CommandContext): Promise<readonly string[]> {
  // --command-timeout is for the defragmentation, and may be many minutes.
  const views = await surveyMembers(ctx, { timeoutMs: ctx.globals.dialTimeoutMs || 2000 })
  const endpoints: string[] = []
  for (const view of views) {
    // A member that rejects the status request is not skipped, so that its error is reported.
    const endpoint =
      view.result?.endpoint ?? (view.isResponding ? view.member.clientURLs[0] : undefined)
    if (endpoint !== undefined) endpoints.push(endpoint)
    else {
      const notice = `member ${memberLabel(view)} is skipped: ${view.problem}`
      ctx.warning(escapeControlCharacters(notice))
    }
  }
  if (endpoints.length === 0) throw new CommandError('no member responds')
  return endpoints
}
