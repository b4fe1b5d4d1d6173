// This module decides which non-gRPC HTTP requests the client port accepts. The rules are etcd's
// and apply to every path, including the JSON gateway:
//
//   --host-whitelist   Without TLS, the Host header must be in the list. A web page can
//                      point its own name at localhost ("DNS rebinding"), but cannot make
//                      the browser send a different Host header.
//   --cors             Pages from these origins are allowed to read the response.
//
// With --client-cert-auth, a certificate's common name identifies the user. The gateway cannot pass
// that identity on, so once authentication is enabled, a gateway request is rejected if its
// certificate has a common name.
import { type Reply, textError } from './reply.js'

interface AccessRules {
  /** The allowed origins, such as http://app.example:8080. `*` allows all. */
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
  return { headers: rules.cors.includes(origin) ? corsHeaders(origin) : {} }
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
