// This module builds the command that starts the new member of `member replace`.
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { parseMemberUrl } from '../../../protocol/etcd/member-url.js'
import type { SuggestedArg } from '../../runtime/suggested/suggested-command.js'

const nameVariable = 'MEMBER_NAME'

/** Stands for a name that is not known. A shell that reads it fails unless the variable is set. */
export const unknownName = `\${${nameVariable}:?}`

/** Returns the argument for `text`, in which the variable replaces `unknownName`. */
export const withNameVariable = (text: string): SuggestedArg =>
  text.includes(unknownName) ? { variable: nameVariable, between: text.split(unknownName) } : text

/** A member that was added to the cluster but has not started. */
export interface NewMember {
  readonly id: string
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clientUrls: readonly string[]
}

/**
 * Returns the client URLs of the member that replaces `oldMember`. On the same machine they stay as
 * they are, because clients may use another network than members do. On a new machine, only the
 * host of its peer URL is known, which is combined with the old ports. A member that never started
 * has no client URLs, so it gets the default port, with TLS if its peer URL has TLS.
 */
export function replacementClientUrls(
  oldMember: Pick<Member, 'peerURLs' | 'clientURLs'>,
  peerUrls: readonly string[],
): readonly string[] {
  const [peerUrl = ''] = peerUrls
  const host = isUnixUrl(peerUrl) ? 'localhost' : urlHost(peerUrl)
  if (oldMember.clientURLs.length === 0)
    return [`${parseMemberUrl(peerUrl).scheme === 'https' ? 'https' : 'http'}://${host}:2379`]
  const oldHosts = oldMember.peerURLs.map(urlHost)
  if (peerUrls.some((url) => oldHosts.includes(urlHost(url)))) return oldMember.clientURLs
  const urls = oldMember.clientURLs.map((url) => {
    const { scheme, port } = parseMemberUrl(url)
    return isUnixUrl(url) ? url : `${scheme}://${host}:${port}`
  })
  return [...new Set(urls)]
}

/**
 * Returns the arguments that start the new member. The flags are the same for `tsctl server` and
 * etcd.
 */
export function serverStartArgs(
  { id, name, peerUrls, clientUrls }: NewMember,
  members: readonly Member[],
): readonly string[] {
  const initialCluster = members.flatMap((member) =>
    member.peerURLs.map((url) => `${member.ID === id ? name : member.name}=${url}`),
  )
  const flags = {
    name,
    'initial-cluster-state': 'existing',
    'initial-cluster': initialCluster.join(','),
    'initial-advertise-peer-urls': peerUrls.join(','),
    'listen-peer-urls': formatListenUrls(peerUrls),
    'advertise-client-urls': clientUrls.join(','),
    'listen-client-urls': formatListenUrls(clientUrls),
  }
  return Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value])
}

const isUnixUrl = (url: string): boolean => parseMemberUrl(url).scheme.startsWith('unix')

/** Returns the host of `url`, in brackets if it is an IPv6 address. */
function urlHost(url: string): string {
  const { host } = parseMemberUrl(url)
  return host.includes(':') ? `[${host}]` : host
}

const formatListenUrls = (urls: readonly string[]): string =>
  [...new Set(urls.map(toListenUrl))].join(',')

/**
 * Returns the URL to listen on. A server must bind to an IP address, so a host name is replaced
 * with 0.0.0.0.
 */
function toListenUrl(url: string): string {
  const { scheme, host, port } = parseMemberUrl(url)
  const isHostName = !/^[\d.]+$/.test(host) && !host.includes(':') && host !== 'localhost'
  return isHostName && !isUnixUrl(url) ? `${scheme}://0.0.0.0:${port}` : url
}
