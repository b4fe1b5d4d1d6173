// This module decides whether an argument that selects no member shows that the member is absent.
// It does not if it is another spelling of a member, because `member remove --if-present` would
// then succeed and leave that member in the cluster. A spelling only ever causes a refusal, so the
// comparisons here are much looser than those that select a member.

import { isIP } from 'node:net'
import { hasStarted } from '../../../health/member-status.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { goQuote } from '../../command.js'
import { normalizedHostOf, normalizeHost, urlsOf } from './member-host.js'
import { describeMember, isBlank, isUrl } from './member-ref.js'

/** Names --if-present, unless that flag would refuse the argument. */
export function adviseOnAbsence(argument: string, members: readonly Member[]): string | undefined {
  if (isBlank(argument) || describePossiblePresence(argument, members)) return undefined
  return 'to succeed if the member is already gone, add --if-present'
}

/** Returns why the member that `argument` means may be among `members`, or else undefined. */
export function describePossiblePresence(
  argument: string,
  members: readonly Member[],
): string | undefined {
  // The output of another command may bring white space, quotes or several items.
  const items = [argument.trim(), ...argument.split(/[\s,;="']+/)].filter((item) => item !== '')
  const similar = members.filter((member) => items.some((item) => resembles(member, item)))
  if (similar.length > 0) {
    const candidates = similar.map(describeMember).join(' or ')
    return `${goQuote(argument)} may mean ${candidates}; specify the ID in hexadecimal`
  }
  const unstarted = members.filter((member) => !hasStarted(member))
  if (unstarted.length === 0 || !mayBeName(argument)) return undefined
  const candidates = unstarted.map(describeMember).join(' or ')
  const reason = 'because a member has no name until it starts; specify an ID or a peer URL'
  return `${goQuote(argument)} may mean ${candidates}, ${reason}`
}

const resembles = (member: Member, text: string): boolean =>
  resemblesId(member.ID, text) ||
  (hasStarted(member) && resemblesHost(normalizeHost(member.name), normalizeHost(text))) ||
  urlsOf(member).some((url) => resemblesUrl(url, text))

/** A name such as `e1` begins some ID by chance, but one with this many digits does not. */
const abbreviatedIdDigitsMin = 8

/** IDs are compared as doubles, because jq and JavaScript round those of `-w json`. */
function resemblesId(id: string, text: string): boolean {
  if (/^\+?\d[\d.]*(e\+?\d+)?$/i.test(text) && Number(text) === Number(id)) return true
  const digits = /^(?:0x)?([\da-f]+)$/i.exec(text)?.[1]?.toLowerCase()
  if (digits === undefined) return false
  const isAbbreviation = digits.length >= abbreviatedIdDigitsMin && hexId(id).startsWith(digits)
  return isAbbreviation || Number(`0x${digits}`) === Number(id)
}

/** The scheme and the path do not count. Another port does, because it is another member's. */
function resemblesUrl(url: string, text: string): boolean {
  if (url.toLowerCase() === text.toLowerCase()) return true
  const own = splitAddress(url)
  const typed = splitAddress(text)
  return resemblesHost(own.host, typed.host) && (typed.port ?? own.port) === own.port
}

/** Splits a URL, a host, or a host with a port. */
function splitAddress(text: string): { host: string; port: number | undefined } {
  const address = text.replace(/^\w+:\/\//, '').replace(/(?<=.)\/.*/, '')
  const host = normalizeHost(address)
  if (isIP(host) !== 0) return { host, port: undefined }
  const port = /:(\d+)$/.exec(address)?.[1]
  return {
    host: normalizedHostOf(`http://${address}`),
    port: port === undefined ? undefined : Number(port),
  }
}

/** Compares normalized hosts. `node3` resembles `node3.example.com`. */
const resemblesHost = (a: string, b: string): boolean =>
  a === b || isShortFormOf(a, b) || isShortFormOf(b, a)

const isShortFormOf = (short: string, full: string): boolean =>
  full.startsWith(`${short}.`) && isIP(full) === 0

/** An ID is a random number of 16 digits, and one in a million has fewer than 12. */
const idPattern = /^[\da-f]{12,16}$/i

const mayBeName = (argument: string): boolean =>
  !isUrl(argument) && !idPattern.test(argument) && isIP(splitAddress(argument).host) === 0
