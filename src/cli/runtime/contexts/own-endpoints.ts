// A command may name a context and select some of its members with --endpoints. This module decides
// whether the endpoints are the context's own, so that its credentials may be sent to them, and
// whether its guard covers them.

import type { ClusterContext, SelectedEndpoints } from '../../command-line/flags/global-flags.js'
import { absoluteEndpoint } from '../cluster/absolute-endpoint.js'

type Values = ClusterContext['values']

/**
 * Implements `ClusterContext.overridesFor`. An endpoint may omit the scheme, but `http://` does not
 * match `https://`, because the login would then be sent in plain text.
 */
export function overridesForEndpoints(
  values: Values,
  { endpoints, discoverySrv }: SelectedEndpoints,
): Values | undefined {
  const listed = Array.isArray(values.endpoints) ? values.endpoints.map(split) : []
  const given = endpoints.map(split)
  const isListed = ({ scheme, address }: SplitEndpoint): boolean =>
    listed.some((it) => it.address === address && (!scheme || !it.scheme || it.scheme === scheme))
  if (discoverySrv !== '' || given.length === 0 || !given.every(isListed)) return undefined
  // The first endpoint decides on TLS, which must not be lost because it has no scheme.
  const needsTls = listed[0]?.scheme === 'https' && given[0]?.scheme === undefined
  return needsTls ? { insecureTransport: false } : {}
}

/**
 * Returns whether the context lists one of `endpoints`. This adds only a guard, so it ignores the
 * differences in spelling that `overridesForEndpoints` must respect.
 */
export function listsAnyEndpoint(values: Values, endpoints: readonly string[]): boolean {
  const entries: string[] = Array.isArray(values.endpoints) ? values.endpoints : []
  // YAML reads a list without its commas, or without a space after its dash, as one entry.
  const listed = entries.flatMap((it) => [it, ...it.split(/(?:^|[\s;])+-?/)]).map(normalizeAddress)
  return endpoints.some((endpoint) => listed.includes(normalizeAddress(endpoint)))
}

/** Like `listsAnyEndpoint`, for the text of a file that cannot be parsed. */
export function mentionsAnyEndpoint(text: string, endpoints: readonly string[]): boolean {
  const normalized = text.toLowerCase().replace(/localhost|\[::1\]|0\.0\.0\.0/g, '127.0.0.1')
  // The file may name a socket by a relative path.
  const names = endpoints.map((it) => normalizeAddress(it).toLowerCase().replace(/.*\//s, ''))
  return names.some((name) => normalized.includes(name))
}

/** Returns the path of a Unix socket, or else the host and the port. */
function normalizeAddress(endpoint: string): string {
  const text = absoluteEndpoint(endpoint)
  const [, socket] = /^unixs?:(?:\/\/)?(.*)$/is.exec(text) ?? []
  const [, address = ''] = /^(?:\w+:\/\/)?([^/?#]*)/.exec(text.toLowerCase()) ?? []
  const hostAndPort = address.replace(/:0+(?=\d+$)/, ':')
  return socket ?? hostAndPort.replace(/^(localhost|\[::1\]|0\.0\.0\.0)?(?=:\d+$)/, '127.0.0.1')
}

interface SplitEndpoint {
  readonly scheme: string | undefined
  readonly address: string
}

function split(endpoint: string): SplitEndpoint {
  const [, scheme, address = ''] =
    /^(?:(https?):\/\/)?(.*?)\/?$/s.exec(absoluteEndpoint(endpoint)) ?? []
  return { scheme, address }
}
