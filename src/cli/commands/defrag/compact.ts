// `defrag --compact` compacts the history before any member is measured or defragmented.

import { targetOf } from '../../../health/cluster-view.js'
import { withEndpoint } from '../../framework/cluster/endpoints.js'
import { surveyMembers } from '../../framework/cluster/member-survey.js'
import type { CommandContext } from '../../framework/command.js'
import { compact } from '../compaction/compact.js'
import { rollingCallOptions, statusTimeout } from './timeouts.js'

/** Returns false if `keep` covers the whole history. */
export async function compactMembers(
  ctx: CommandContext,
  keep: bigint,
  { cluster, rolling, yes }: { cluster: boolean; rolling: boolean; yes: boolean },
): Promise<boolean> {
  const callOptions = rolling ? rollingCallOptions(ctx) : ctx.commandTimeout()
  const revision = await compact(ctx, { revision: 0n, keep, physical: true, yes }, callOptions)
  if (revision === undefined) return false
  // Only the member that got the request is known to have finished. Each other one rejects the same
  // request once it has finished too. Any other error is left for the defragmentation to report.
  const request = { revision: String(revision), physical: true }
  const views = cluster ? await surveyMembers(ctx, statusTimeout(ctx)) : []
  await Promise.allSettled(
    views.map(async (view) => {
      if (view.result === undefined) return
      const target = { endpoint: view.result.endpoint, target: targetOf(view, views) }
      await withEndpoint(ctx, target, ({ kv }) => kv.compact(request, callOptions))
    }),
  )
  return true
}
