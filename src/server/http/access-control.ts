// access-control.ts: whose requests over plain HTTP are heard. The rules are etcd's, and stand
// before every path of the client port, the JSON gateway included:
//
//   --host-whitelist   without TLS, the name that the client used for this server must be listed.
//                      A web page can make its own name point to localhost ("DNS rebinding"), but
//                      cannot make the browser say another name than that.
//   --cors             pages of these origins are told that they may read the answer.
//
// Behind --client-cert-auth a certificate's name would be the user; over the gateway it cannot be,
// so whoever shows one there is told so, once users matter.
import { type Reply, textError } from './reply.js'

interface AccessRules {
  /** As in http://app.example:8080; `*` allows all. */
  cors: readonly string[]
  /** Without ports; `*` allows all. */
  hostWhitelist: readonly string[]
  /** Users are known by their certificate, so a nameless gateway would mislead. */
  isCommonNameUser: boolean
}

interface AccessRequest {
  /** Host of the request, with its port if it has one. */
  host: string
  origin: string
  isTls: boolean
  /** Of a certificate that was checked; empty without one. */
  commonName: string
  isGateway: boolean
}

export interface AccessDecision {
  /** Undefined: go on. */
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

/** Without its port, if it has the form host:port or [host]:port, as for Go. */
export function stripPort(host: string): string {
  const [, bracketed, unbracketed] = /^(?:\[([^[\]]*)\]|([^:[\]]*)):[^:[\]]*$/.exec(host) ?? []
  return bracketed ?? unbracketed ?? host
}

const commonNameIgnoredMessage =
  'CommonName of client sending a request against gateway will be ignored and not used as expected'

/** etcd's words: they tell what to do. */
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
