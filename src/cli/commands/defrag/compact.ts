// `defrag --compact` compacts the history before any member is measured or defragmented.

import { targetOf } from '../../../health/cluster-view.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../command.js'
import {
  type EndpointTarget,
  listEndpoints,
  withEndpoint,
} from '../../runtime/cluster/endpoints.js'
import { surveyMembers } from '../../runtime/cluster/member-survey.js'
import { compact } from '../compaction/compact.js'
import type { MinFree } from './min-free.js'
import { rollingCallOptions, statusTimeout } from './timeouts.js'

interface CompactOptions {
  readonly cluster: boolean
  readonly rolling: boolean
  readonly yes: boolean
  readonly minFree?: MinFree | undefined
}

/**
 * bbolt counts a page as free only after a later commit that began when no reader used the page,
 * and etcd closes its previous reader in the background. Since etcd 3.5, a rejected physical
 * compaction makes such a commit. Two are usually enough, and the others are a margin.
 */
const commitsBeforeMeasuring = 5

/** Returns false if `keep` covers the whole history. */
export async function compactMembers(
  ctx: CommandContext,
  keep: bigint,
  { cluster, rolling, yes, minFree }: CompactOptions,
): Promise<boolean> {
  const callOptions = rolling ? rollingCallOptions(ctx) : ctx.commandTimeout()
  const revision = await compact(ctx, { revision: 0n, keep, physical: true, yes }, callOptions)
  if (revision === undefined) return false
  // Only the member that got the request is known to have finished. Each other one rejects the same
  // request once it has finished too. Any other error is left for the defragmentation to report.
  const request = { revision: String(revision), physical: true }
  const repeatCount = minFree === undefined ? Number(cluster) : commitsBeforeMeasuring
  const targets = repeatCount === 0 ? [] : await listTargets(ctx, { cluster })
  await Promise.allSettled(
    targets.map((target) =>
      withEndpoint(ctx, target, async ({ kv }) => {
        for (let count = 0; count < repeatCount; count++)
          await kv.compact(request, callOptions).catch(ignoreCompacted)
      }),
    ),
  )
  return true
}

function ignoreCompacted(error: unknown): void {
  if (!isEtcdError(error, 'compacted')) throw error
}

async function listTargets(
  ctx: CommandContext,
  { cluster }: { cluster: boolean },
): Promise<readonly EndpointTarget[]> {
  if (!cluster) return listEndpoints(ctx, { cluster })
  const views = await surveyMembers(ctx, statusTimeout(ctx))
  return views.flatMap((view) =>
    view.result ? { endpoint: view.result.endpoint, target: targetOf(view, views) } : [],
  )
}
