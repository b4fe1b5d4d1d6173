// A second cluster that is given as a URL uses the command's connection flags and variables. This
// module lists the exceptions, which describe only the command's own cluster.
import type { GlobalFlagKey, GlobalOptions } from '../../command-line/flags/global-flags.js'

/** Returns the flags whose values in `own` do not apply to the cluster at `endpoints`. */
export function flagsOfFirstCluster(
  own: Pick<GlobalOptions, 'endpoints' | 'user'>,
  endpoints: readonly string[],
): readonly GlobalFlagKey[] {
  const ownAddresses = own.endpoints.map(addressOf)
  if (endpoints.every((endpoint) => ownAddresses.includes(addressOf(endpoint)))) return []
  // A token is valid only in the cluster that issued it, so a user logs in to the other cluster.
  return own.user.isEmpty ? ['tlsServerName'] : ['tlsServerName', 'authJwtToken']
}

const addressOf = (endpoint: string): string => endpoint.replace(/^https?:\/\/|\/$/g, '')
