// This module lets commands identify a member by its name (`member remove m3`) or by a peer URL,
// where etcdctl accepts only IDs. An existing member ID takes precedence over a name that looks
// like an ID. When the program is invoked as `etcdctl`, only IDs are accepted.

import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import {
  type CommandContext,
  type CommandLine,
  describeHexParseError,
  parseHex,
  UsageError,
} from '../../framework/command.js'
import { refuseProxyList } from './grpc-proxy.js'

/** A command-line argument that identifies a member by ID, name or peer URL. */
export interface MemberRef {
  /** The member ID in decimal, as in API messages. Empty if the argument is not a valid ID. */
  readonly memberId: string
  /** The argument as typed, to be tried as a name or URL. It is absent if only IDs are accepted. */
  readonly name?: string
}

/**
 * Parses a member argument without contacting the cluster. `invalidIdError` builds etcdctl's error
 * for an argument that is not a valid ID.
 */
export function parseMemberRef(
  arg: string,
  line: Pick<CommandLine, 'program'> | undefined,
  invalidIdError: (problem: string) => UsageError,
): MemberRef {
  const problem = describeHexParseError(arg, 'unsigned')
  const acceptsNames = line?.program === 'tsctl'
  if (problem !== undefined && !acceptsNames) throw invalidIdError(problem)
  const memberId = problem === undefined ? String(parseHex(arg)) : ''
  return acceptsNames ? { memberId, name: arg } : { memberId }
}

/** Returns the decimal ID of the member, looking up its name in the member list if necessary. */
export async function resolveMemberId(
  ctx: CommandContext,
  { memberId, name }: MemberRef,
  invalidIdError: (problem: string) => UsageError,
): Promise<string> {
  if (name === undefined) return memberId
  const { cluster } = await ctx.connect()
  const listPromise = cluster.memberList({ linearizable: false }, ctx.startCommandTimeout()())
  // A valid ID works without the member list, so in that case a failure to list the members is
  // ignored. If the cluster is unreachable, the command's own request will report that.
  const list = memberId === '' ? await listPromise : await listPromise.catch(() => undefined)
  if (list === undefined) return memberId
  const { members } = list
  if (members.some(({ ID }) => ID === memberId)) return memberId
  const [match, ...otherMatches] = members.filter((member) => isNamedBy(member, name))
  if (otherMatches.length > 0)
    throw new UsageError(`several members are named ${name}; specify an ID`, 'failure')
  if (match !== undefined) return match.ID
  if (memberId !== '') return memberId
  refuseProxyList(list)
  if (isUrl(name)) {
    const known = members.flatMap(({ peerURLs }) => peerURLs).join(', ')
    throw new UsageError(`no member has the peer URL ${name}; the peer URLs are ${known}`)
  }
  throw invalidIdError(describeHexParseError(name, 'unsigned') ?? '')
}

/** Returns whether an argument is the name or a peer URL of a member. */
export const isNamedBy = ({ name, peerURLs }: Member, argument: string): boolean =>
  name === argument || peerURLs.some((url) => normalizeUrl(url) === normalizeUrl(argument))

export const isUrl = (argument: string): boolean => argument.includes('://')

const normalizeUrl = (url: string): string => url.toLowerCase().replace(/\/$/, '')
