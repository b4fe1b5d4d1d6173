// A command may name a context and select some of its members with --endpoints. This module decides
// whether the endpoints are the context's own, so that its credentials may be sent to them.

import { absoluteEndpoint } from '../cluster/absolute-endpoint.js'
import type { ClusterContext } from '../flags/global-flags.js'

/**
 * Returns whether the context lists every endpoint. An endpoint may omit the scheme, but `http://`
 * does not match `https://`, because the login would then be sent in plain text.
 */
export function areOwnEndpoints(endpoints: readonly string[], context: ClusterContext): boolean {
  const listed = listedEndpoints(context)
  const isListed = ({ scheme, address }: SplitEndpoint): boolean =>
    listed.some((it) => it.address === address && (!scheme || !it.scheme || it.scheme === scheme))
  return endpoints.length > 0 && endpoints.map(split).every(isListed)
}

/** Returns whether the scheme of the context's endpoints selects TLS. The first one decides. */
export const hasTlsScheme = (context: ClusterContext): boolean =>
  listedEndpoints(context)[0]?.scheme === 'https'

interface SplitEndpoint {
  readonly scheme: string | undefined
  readonly address: string
}

const listedEndpoints = ({ values: { endpoints } }: ClusterContext): SplitEndpoint[] =>
  Array.isArray(endpoints) ? endpoints.map(split) : []

function split(endpoint: string): SplitEndpoint {
  const [, scheme, address = ''] =
    /^(?:(https?):\/\/)?(.*?)\/?$/s.exec(absoluteEndpoint(endpoint)) ?? []
  return { scheme, address }
}
