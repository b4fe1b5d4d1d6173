// This module compares the hosts in the URLs of members with a host that a user has typed. It
// resolves no names, because they may mean something else on the members' network.

import { isIPv6 } from 'node:net'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { hostOf } from '../../output/columns/member-columns.js'

/** A member that has not started has only peer URLs. */
export const urlsOf = ({ peerURLs, clientURLs }: Member): readonly string[] => [
  ...peerURLs,
  ...clientURLs,
]

export const hasHost = (member: Member, host: string): boolean =>
  urlsOf(member).some((url) => normalizedHostOf(url) === normalizeHost(host))

/** etcd keeps the user and the password of a URL, which are no part of its host. */
export const normalizedHostOf = (url: string): string =>
  normalizeHost(hostOf(url.replace(/(?<=:\/\/)[^/]*@/, '')))

/** Returns the same text for all spellings of a DNS name or an IP address. */
export function normalizeHost(host: string): string {
  const lowerCase = host.toLowerCase()
  // In a URL, the `%` before the zone of an IPv6 address is written `%25`.
  const [address = '', zone] = lowerCase.replace(/^\[(.*)\]$/, '$1').split(/%(?:25)?/)
  if (!isIPv6(address)) return lowerCase.replace(/(?<=.)\.$/, '')
  const shortest = new URL(`http://[${address}]`).hostname.slice(1, -1)
  return zone === undefined ? shortest : `${shortest}%${zone}`
}
