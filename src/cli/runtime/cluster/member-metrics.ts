// This module reads the metrics of members with the transport of the command.

import type {
  MemberReading,
  MetricsReader,
  MetricsReaderOptions,
} from '../../../health/metrics/metrics-reader.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../command.js'
import { transportFromFlags } from './connect-options.js'

/** Returns a reader that remembers where it has found each member, for repeated readings. */
export async function createMetricsReader(
  { env, clock, globals }: CommandContext,
  options: Pick<MetricsReaderOptions, 'endpoints' | 'metricsEndpoints' | 'timeoutMs'>,
): Promise<MetricsReader> {
  const { MetricsReader } = await import('../../../health/metrics/metrics-reader.js')
  return new MetricsReader({ ...options, ...transportFromFlags(globals), env, clock })
}

/** `endpoints` are tried before the URLs that the members advertise. It never rejects. */
export async function readMemberMetrics(
  ctx: CommandContext,
  members: readonly Member[],
  options: { endpoints: readonly string[]; timeoutMs: number },
): Promise<MemberReading[]> {
  const reader = await createMetricsReader(ctx, { ...options, metricsEndpoints: [] })
  return reader.read(members, ctx.signal)
}
