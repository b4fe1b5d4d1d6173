// This module inspects a client port or a peer port for `doctor`, on the route that commands take.
import { inspectEndpoint } from '../../../connection/diagnosis/http-probe.js'
import { routeThrough } from '../../../connection/proxy/tunnel.js'
import type { CommandContext } from '../../command.js'
import { transportFromFlags } from '../../runtime/cluster/connect-options.js'

export type PortProbe = NonNullable<Awaited<ReturnType<typeof inspectEndpoint>>>

export async function probePort(
  { globals, lookup, clock }: CommandContext,
  endpoint: string,
  { timeoutMs }: { timeoutMs: number },
): Promise<PortProbe | undefined> {
  const { tls, proxy } = transportFromFlags(globals)
  const deps = { clock, timeoutMs, ...routeThrough(proxy, { lookup }) }
  // Unreadable TLS files have already been reported as a finding.
  return inspectEndpoint(endpoint, tls, deps).catch(() => undefined)
}
