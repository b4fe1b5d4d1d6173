// This module reads the quotas of the members whose status does not contain one. Before etcd 3.6,
// only the metrics have it.

import type { MemberView } from '../../../health/cluster-view.js'
import { type MemberQuotas, quotasOf } from '../../../health/database-space.js'
import type { CommandContext } from '../../command.js'
import { readMemberMetrics } from './member-metrics.js'

export async function readQuotas(
  ctx: CommandContext,
  reports: readonly MemberView[],
  timeoutMs: number,
): Promise<MemberQuotas> {
  const lacking = reports.filter(({ result }) => result?.status.dbSizeQuota === '0')
  if (lacking.length === 0) return new Map()
  const members = lacking.map(({ member }) => member)
  const endpoints = lacking.flatMap(({ result }) => result?.endpoint ?? [])
  return quotasOf(await readMemberMetrics(ctx, members, { endpoints, timeoutMs }))
}
