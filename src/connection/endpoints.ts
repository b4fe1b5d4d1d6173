// This module parses endpoints into addresses and decides whether to use TLS.
//
//   endpoint                    address           uses TLS
//   127.0.0.1:2379, [::1]:2379  as written        if a TLS setting is given
//   http://host:2379/ignored    host:2379         never
//   https://host:2379           host:2379         always
//   unix:a/b, unix://a/b        the socket a/b    if a TLS setting is given
//   unix:///a/b                 the socket /a/b   if a TLS setting is given
//   unixs:…                     as for unix:      always
//
// The first endpoint decides on TLS for all of them. There is no default port. An invalid endpoint
// is not an error here, because the others may work, and etcdctl does not fail before the first
// call either.

import { withoutUserInfo } from '../platform/user-info.js'
import type { Address } from '../protocol/grpc/client/channel.js'
import type { ConnectOptions, TlsSettings } from './connection.js'
import { ConnectionError } from './errors.js'

export interface ParsedEndpoints {
  readonly addresses: readonly Address[]
  readonly secure: boolean
  /** A description of each endpoint that is not a valid address. */
  readonly problems: readonly string[]
}

/** Parses a list of endpoints. Throws a ConnectionError if the list is empty. */
export function parseEndpoints(texts: readonly string[], tls: TlsSettings): ParsedEndpoints {
  const [first, ...others] = texts.map((text) => parseEndpoint(withoutUserInfo(text.trim())))
  if (first === undefined) throw new ConnectionError('etcdclient: no available endpoints')
  const addresses: Address[] = []
  const problems: string[] = []
  for (const { target } of [first, ...others]) {
    if (typeof target === 'string') problems.push(target)
    else addresses.push(target)
  }
  return { addresses, problems, secure: first.secure ?? isTlsSet(tls) }
}

export const usesTls = ({ endpoints, tls }: Pick<ConnectOptions, 'endpoints' | 'tls'>): boolean =>
  endpoints.length > 0 && parseEndpoints(endpoints, tls).secure

/**
 * Returns whether any TLS setting is given, in which case endpoints without a scheme, and unix:
 * endpoints, use TLS.
 */
export function isTlsSet(tls: TlsSettings): boolean {
  return (
    (tls.cert ?? tls.key ?? tls.cacert) !== undefined ||
    tls.serverName !== undefined ||
    tls.insecureSkipVerify ||
    !tls.insecureTransport
  )
}

interface ParsedEndpoint {
  /** The address, or a description of why the endpoint is invalid. */
  target: Address | string
  /**
   * Whether the scheme requires TLS (true) or rules it out (false). Undefined if the TLS settings
   * decide.
   */
  secure: boolean | undefined
}

/**
 * Splits an endpoint into its optional scheme and the rest. Both letter cases are spelled out
 * because compiling with the `i` flag would add a millisecond to every command.
 */
const schemeAndRest = /^([Uu][Nn][Ii][Xx][Ss]?(?=:)|[A-Za-z][A-Za-z0-9+.-]*(?=:\/\/))?:?(.*)$/s

function parseEndpoint(text: string): ParsedEndpoint {
  const [, scheme = '', rest = ''] = schemeAndRest.exec(text) ?? []
  switch (scheme.toLowerCase()) {
    case '':
      return { target: parseHostPort(text, text), secure: undefined }
    case 'http':
    case 'https':
      return { target: parseHostPort(extractHostPort(rest), text), secure: scheme.length === 5 }
    case 'unix':
    case 'unixs': {
      const path = rest.replace(/^\/\//, '')
      const target = path === '' ? `endpoint "${text}" has no socket path` : { path }
      return { target, secure: scheme.length === 5 ? true : undefined }
    }
    default:
      return { target: `endpoint "${text}" has the unknown scheme ${scheme}`, secure: undefined }
  }
}

/** Extracts `host:port` from `//host:port/path?query`. */
const extractHostPort = (rest: string): string => /^(?:\/\/)?([^/?#]*)/.exec(rest)?.[1] ?? ''

/**
 * `context show` prints a list in brackets, and guides put placeholders in them. A list is split at
 * its commas, so an endpoint may have only one of the two. Those of an IPv6 address do not count.
 */
const isEnclosed = (endpoint: string): boolean =>
  /^[[<"']|[\]>"']$/.test(endpoint.replace(/\[[\da-f]*:[\da-f]*:[^[\]]*\]/i, 'host'))

function parseHostPort(text: string, endpoint: string): Address | string {
  const match = /^(?:\[([^\]]*)\]|([^:[<"']*)):([0-9]+)$/.exec(text)
  if (match === null) {
    if (isEnclosed(endpoint))
      return `endpoint "${endpoint}" has brackets or quotes that are not part of an address`
    const hasPort = /:[^:\]]+$/.test(text)
    return `endpoint "${endpoint}" ${hasPort ? 'is not of the form HOST:PORT' : 'has no port'}`
  }
  const port = Number(match[3])
  if (port > 65535) return `endpoint "${endpoint}" has the invalid port ${port}`
  // An empty host means the local machine, as in Go.
  return { host: (match[1] ?? match[2]) || 'localhost', port }
}
