// This module decides which non-gRPC HTTP requests the client port accepts. The rules apply to
// every path, including the JSON gateway and its WebSockets:
//
//   --host-whitelist   Without TLS, the Host header must be in the list. A web page can
//                      point its own name at localhost ("DNS rebinding"), but cannot make
//                      the browser send a different Host header.
//   --cors             A request with an Origin header must come from one of these origins. etcd
//                      only omits the CORS headers, which stops neither a write nor a WebSocket.
//
// With --client-cert-auth, a certificate's common name identifies the user. The gateway cannot pass
// that identity on, so once authentication is enabled, a gateway request is rejected if its
// certificate has a common name.
import { isIP } from 'node:net'
import { normalizeOrigin } from './origin.js'
import { type Reply, textError } from './reply.js'

interface AccessRules {
  /** The allowed origins, as `normalizeOrigin` returns them. `*` allows all. */
  cors: readonly string[]
  /** The allowed host names, without ports. `*` allows all. */
  hostWhitelist: readonly string[]
  /**
   * Whether users are identified by their certificate's common name, which the gateway would
   * silently ignore.
   */
  isCommonNameUser: boolean
}

interface AccessRequest {
  /** The host of the request, including its port if it has one. */
  host: string
  /** The Origin header, or '' if there is none. */
  origin: string
  isTls: boolean
  /** The common name of the verified client certificate, or '' if there is none. */
  commonName: string
  isGateway: boolean
}

/**
 * The result of `checkAccess`: a possible rejection, and the CORS headers to add to the response.
 */
export interface AccessDecision {
  /** The error response to send, or undefined if the request is allowed. */
  rejection?: Reply
  headers: Readonly<Record<string, string>>
}

export function checkAccess(rules: AccessRules, request: AccessRequest): AccessDecision {
  const { host, origin, isTls, isGateway, commonName } = request
  if (!isTls) {
    const name = stripPort(host)
    if (!isAllowed(rules.hostWhitelist, name))
      return { rejection: unrecognizedHostReply(name), headers: {} }
  } else if (rules.isCommonNameUser && isGateway && commonName !== '') {
    return { rejection: textError(400, commonNameIgnoredMessage), headers: {} }
  }
  if (rules.cors.includes('*')) return { headers: corsHeaders('*') }
  if (origin === '') return { headers: {} }
  const normalized = normalizeOrigin(origin)
  if (normalized !== undefined) {
    if (rules.cors.includes(normalized)) return { headers: corsHeaders(origin) }
    if (isOwnOrigin(normalized, request)) return { headers: {} }
  }
  return { rejection: forbiddenOriginReply(normalized), headers: {} }
}

/**
 * Returns whether `origin` is that of the server, which some WebSocket libraries send. Without TLS,
 * a matching host name is not enough, because DNS rebinding makes a website's own name match.
 */
function isOwnOrigin(origin: string, { host, isTls }: AccessRequest): boolean {
  if (origin !== normalizeOrigin(`${isTls ? 'https' : 'http'}://${host}`)) return false
  const { hostname } = new URL(origin)
  return isTls || hostname === 'localhost' || isIP(hostname.replace(/^\[|\]$/g, '')) !== 0
}

function forbiddenOriginReply(origin: string | undefined): Reply {
  const remedy =
    origin === undefined
      ? "only --cors='*' allows it, together with every website"
      : `to allow it, start the server with --cors='${origin}'`
  return textError(403, `the origin of this request is not allowed; ${remedy}`)
}

const isAllowed = (list: readonly string[], name: string): boolean =>
  list.includes('*') || list.includes(name)

const corsHeaders = (origin: string): Record<string, string> => ({
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Origin': origin,
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
})

/**
 * Removes the port from host:port or [host]:port, as Go does. Any other text is returned unchanged.
 */
export function stripPort(host: string): string {
  const [, bracketed, unbracketed] = /^(?:\[([^[\]]*)\]|([^:[\]]*)):[^:[\]]*$/.exec(host) ?? []
  return bracketed ?? unbracketed ?? host
}

const commonNameIgnoredMessage =
  'CommonName of client sending a request against gateway will be ignored and not used as expected'

/** Builds etcd's response to an unrecognized Host header, which explains how to fix the problem. */
const unrecognizedHostReply = (name: string): Reply =>
  textError(
    421,
    `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(name)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`,
  )
