// This module reads the metrics of some members once, with the transport of the command.

import type { MemberReading } from '../../../connection/metrics/metrics-reader.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../command.js'
import { transportFromFlags } from './connect-options.js'

/** `endpoints` are tried before the URLs that the members advertise. It never rejects. */
export async function readMemberMetrics(
  { env, clock, globals, signal }: CommandContext,
  members: readonly Member[],
  { endpoints, timeoutMs }: { endpoints: readonly string[]; timeoutMs: number },
): Promise<MemberReading[]> {
  const { MetricsReader } = await import('../../../connection/metrics/metrics-reader.js')
  const options = { ...transportFromFlags(globals), env, clock, timeoutMs }
  return new MetricsReader({ ...options, endpoints, metricsEndpoints: [] }).read(members, signal)
}
