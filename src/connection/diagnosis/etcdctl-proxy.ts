// This module recognizes a failed connection that etcdctl would have made through a proxy. etcdctl
// follows the rules of Go's `http.ProxyFromEnvironment`, and uses HTTPS_PROXY even for endpoints
// without TLS. tsctl ignores that variable, and uses only the proxy of --proxy-url.
import { BlockList, isIP } from 'node:net'
import type { Environment } from '../connection.js'
import type { Observation, Symptom } from './diagnosis.js'

/** The symptoms of a network that allows connections only through its proxy. */
const blockedSymptoms: ReadonlySet<Symptom> = new Set([
  ...(['noSuchHost', 'noNameServer', 'noRoute', 'refused'] as const),
  ...(['noAnswer', 'silent', 'hungUp', 'other'] as const),
])

/**
 * Adds a note about the proxy if it may explain the observation. The note refers to the variable
 * instead of showing its value, which may include a password.
 */
export function withProxyNote(observation: Observation, env: Environment): Observation {
  // A Unix socket has no `address`, and is never proxied.
  const { address: host, port } = observation.facts
  if (!blockedSymptoms.has(observation.symptom) || host === undefined || port === undefined) {
    return observation
  }
  const variable = findProxyVariable({ host, port }, env)
  if (variable === undefined) return observation
  const note =
    `${variable} is set, but unlike etcdctl, tsctl does not use it and connects directly; ` +
    `to use it, add --proxy-url=${formatProxyVariable(variable, env)}`
  return { ...observation, facts: { ...observation.facts, note } }
}

/** Returns the variable in the syntax of this machine's shell. Go allows it to have no scheme. */
function formatProxyVariable(name: string, env: Environment): string {
  const scheme = env[name]?.includes('://') ? '' : 'http://'
  return `"${scheme}$${process.platform === 'win32' ? 'env:' : ''}${name}"`
}

interface Target {
  /** A name, or an IP address without brackets. */
  readonly host: string
  readonly port: string
}

/** Returns the name of the variable whose proxy etcdctl would use for `target`, if there is one. */
export function findProxyVariable(target: Target, env: Environment): string | undefined {
  const exclusions = (env.NO_PROXY || env.no_proxy || '').toLowerCase().split(',')
  const isDirect =
    target.host === 'localhost' ||
    [...loopbackRanges, ...exclusions].some((entry) => isExcludedBy(entry.trim(), target))
  return isDirect ? undefined : ['HTTPS_PROXY', 'https_proxy'].find((name) => env[name])
}

const loopbackRanges = ['127.0.0.0/8', '::1']

/**
 * An entry of NO_PROXY is `*`, a CIDR range, or an address or a domain with an optional port. A
 * domain includes its subdomains, and with a leading `.` or `*.` it matches only those.
 */
function isExcludedBy(entry: string, { host, port }: Target): boolean {
  if (entry === '*') return true
  const [, network, prefixLength] = /^(.+)\/(\d+)$/.exec(entry) ?? []
  if (network !== undefined) return isInSubnet(host, network, Number(prefixLength))
  const [, bracketed, plain, entryPort] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(entry) ?? []
  const name = bracketed ?? plain ?? entry
  if (name === '' || (entryPort !== undefined && entryPort !== port)) return false
  if (isIP(name) !== 0) return isInSubnet(host, name, bitCountOf(name))
  if (isIP(host) !== 0) return false
  const domain = name.replace(/^\*\./, '.')
  const hostName = host.toLowerCase()
  return domain.startsWith('.') ? hostName.endsWith(domain) : `.${hostName}`.endsWith(`.${domain}`)
}

const bitCountOf = (address: string): number => (isIP(address) === 4 ? 32 : 128)
const familyOf = (address: string) => (isIP(address) === 4 ? 'ipv4' : 'ipv6')

function isInSubnet(host: string, network: string, prefixLength: number): boolean {
  if (isIP(host) === 0 || isIP(network) === 0 || prefixLength > bitCountOf(network)) return false
  const subnet = new BlockList()
  subnet.addSubnet(network, prefixLength, familyOf(network))
  return subnet.check(host, familyOf(host))
}
