// This module discovers endpoints through DNS. With --discovery-srv example.com, it queries two SRV
// names:
//
//   SRV name                            resulting endpoints
//   _etcd-client-ssl._tcp.example.com   https://host:port
//   _etcd-client._tcp.example.com       http://host:port (ignored with --insecure-discovery=false)
//
// With --discovery-srv-name N, the services are _etcd-client-ssl-N and _etcd-client-N.

import { errorMessage } from '../../../platform/error-message.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'
import { CommandError } from '../../errors.js'
import type { SrvRecord } from '../streams/io.js'

export interface DiscoveryDeps {
  resolveSrv(name: string): Promise<readonly SrvRecord[]>
  warning(text: string): void
}

type DiscoveryOptions = Pick<
  GlobalOptions,
  'discoverySrv' | 'discoverySrvName' | 'insecureDiscovery' | 'endpoints'
>

/**
 * Returns the discovered endpoints, or --endpoints if there are none. Throws if both lookups fail.
 */
export async function discoverEndpoints(
  options: DiscoveryOptions,
  { resolveSrv, warning }: DiscoveryDeps,
): Promise<readonly string[]> {
  const suffix = options.discoverySrvName === '' ? '' : `-${options.discoverySrvName}`
  const lookUp = async (service: string, scheme: string): Promise<string[]> => {
    const records = await resolveSrv(`_${service}${suffix}._tcp.${options.discoverySrv}`)
    const sortedRecords = [...records].sort((a, b) => a.priority - b.priority)
    return sortedRecords.map(({ name, port }) => `${scheme}://${name}:${port}`)
  }
  const [secure, insecure] = await Promise.allSettled([
    lookUp('etcd-client-ssl', 'https'),
    lookUp('etcd-client', 'http'),
  ])
  if (secure.status === 'rejected' && insecure.status === 'rejected') {
    const reasons = `${errorMessage(secure.reason)} and ${errorMessage(insecure.reason)}`
    const message = `dns lookup errors: ${reasons}`
    throw new CommandError(message, { cause: insecure.reason })
  }
  const endpoints = secure.status === 'fulfilled' ? [...secure.value] : []
  for (const endpoint of insecure.status === 'fulfilled' ? insecure.value : []) {
    if (options.insecureDiscovery) endpoints.push(endpoint)
    else warning(`ignoring discovered insecure endpoint "${endpoint}"`)
  }
  return endpoints.length > 0 ? endpoints : options.endpoints
}
