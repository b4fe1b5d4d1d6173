// This module lets commands identify a member by its name (`member remove m3`) or by a peer URL,
// where etcdctl accepts only IDs. `member remove` also accepts a host. An existing member ID takes
// precedence over a name that looks like an ID, and a name over a host. A line that must behave as
// in etcdctl takes only IDs.

import type { Member, MemberListResponse } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import {
  type CommandContext,
  type CommandLine,
  describeHexParseError,
  parseHex,
  UsageError,
} from '../../command.js'
import { describeEmpty } from '../../command-line/arguments/declaration.js'
import {
  describeHexForm,
  describeIdForm,
  describeRounding,
} from '../../command-line/arguments/id-form.js'
import { isProxyList, refuseProxyList } from './grpc-proxy.js'
import { hasHost } from './member-host.js'

/** A command-line argument that identifies a member by ID, name, peer URL or host. */
export interface MemberRef {
  /** The argument as typed. */
  readonly argument: string
  /** The member ID in decimal, as in API messages. Empty if the argument is not a valid ID. */
  readonly memberId: string
  /** The argument as typed, to be tried as a name or URL. It is absent if only IDs are accepted. */
  readonly name?: string
  /** Whether `name` is also tried as a host. */
  readonly acceptsHost?: boolean
  /** Returns the command's own advice for an argument that selects none of `members`. */
  readonly adviseOnAbsence?: (argument: string, members: readonly Member[]) => string | undefined
}

/**
 * Parses a member argument without contacting the cluster. `describeInvalidId` returns etcdctl's
 * message for an argument that is not a valid ID.
 */
export function parseMemberRef(
  arg: string,
  line: Pick<CommandLine, 'isDropIn'> | undefined,
  describeInvalidId: (problem: string) => string,
): MemberRef {
  const problem = describeHexParseError(arg, 'unsigned')
  const acceptsNames = line?.isDropIn === false
  // A member that has not started has the empty name.
  if (problem !== undefined && (!acceptsNames || arg === '')) {
    const hint = acceptsNames ? describeEmpty('the member argument') : describeIdForm(arg, 'member')
    throw new UsageError(describeInvalidId(problem), 'invalidArguments', hint)
  }
  const memberId = problem === undefined ? String(parseHex(arg)) : ''
  return acceptsNames ? { argument: arg, memberId, name: arg } : { argument: arg, memberId }
}

export interface ResolvedMember {
  /** The ID in decimal. */
  readonly memberId: string
  /** The cluster whose member list had this ID, if the list was read. */
  readonly clusterId?: string | undefined
  /** The result of `adviseOnAbsence`, in case the server does not know this ID either. */
  readonly advice?: string | undefined
}

/** Returns the ID of the member, looking up its name in the member list if necessary. */
export async function resolveMember(
  ctx: CommandContext,
  ref: MemberRef,
  describeInvalidId: (problem: string) => string,
): Promise<ResolvedMember> {
  const { memberId, name } = ref
  if (name === undefined) return { memberId }
  const { cluster } = await ctx.connect()
  const listPromise = cluster.memberList({ linearizable: false }, ctx.commandTimeout())
  // A valid ID works without the member list, so in that case a failure to list the members is
  // ignored. If the cluster is unreachable, the command's own request will report that.
  const list = memberId === '' ? await listPromise : await listPromise.catch(() => undefined)
  if (list === undefined) return { memberId }
  const { members, header } = await refreshForHost(ctx, ref, list)
  const match = findMember(members, ref)
  if (match !== undefined) return { memberId: match.ID, clusterId: header?.cluster_id }
  const advice = ref.adviseOnAbsence?.(name, members)
  if (memberId !== '') {
    // The list may be out of date, so the server decides. A name such as `e1` is a valid ID.
    if (!isProxyList(list)) ctx.hint(describeMembers(name, members))
    return { memberId, advice: isProxyList(list) ? undefined : advice }
  }
  refuseProxyList(list)
  if (isUrl(name)) {
    const known = members.flatMap(({ peerURLs }) => peerURLs).join(', ')
    const message = `no member has the peer URL ${name}; the peer URLs are ${known}`
    throw new UsageError(message, 'invalidArguments', advice)
  }
  const message = describeInvalidId(describeHexParseError(name, 'unsigned') ?? '')
  const hint = [describeMembers(name, members), advice].filter(Boolean).join('; ')
  throw new UsageError(message, 'invalidArguments', hint)
}

/** Unlike a name, a host can pass from one member to another, so it needs a current list. */
async function refreshForHost(
  ctx: CommandContext,
  ref: MemberRef,
  list: MemberListResponse,
): Promise<MemberListResponse> {
  if (findByIdOrName(list.members, ref) || filterByHost(list.members, ref).length === 0) return list
  return (await import('./current-members.js')).readCurrentMembers(ctx)
}

/**
 * Returns the member that the argument selects, or undefined if it selects none.
 * @throws UsageError if several members have the name or the host
 */
export function findMember(members: readonly Member[], ref: MemberRef): Member | undefined {
  const named = findByIdOrName(members, ref)
  if (named !== undefined) return named
  const matches = filterByHost(members, ref)
  if (matches.length <= 1) return matches[0]
  const problem = `several members have the host ${ref.argument}`
  const candidates = matches.map(describeMember).join(', ')
  throw new UsageError(`${problem}: ${candidates}; specify an ID`, 'failure')
}

function findByIdOrName(members: readonly Member[], ref: MemberRef): Member | undefined {
  const { memberId, name } = ref
  const owner = members.find(({ ID }) => ID === memberId)
  if (owner !== undefined || name === undefined) return owner
  const [match, ...otherMatches] = members.filter((member) => isNamedBy(member, name))
  if (otherMatches.length > 0)
    throw new UsageError(`several members are named ${name}; specify an ID`, 'failure')
  return match
}

const filterByHost = (members: readonly Member[], { name, acceptsHost }: MemberRef): Member[] =>
  name !== undefined && acceptsHost ? members.filter((member) => hasHost(member, name)) : []

/** Returns the name and the ID of a member. One without a name is known by its peer URLs. */
export const describeMember = ({ name, ID, peerURLs }: Member): string =>
  `${name || `the unstarted member at ${peerURLs.join(',')}`} (${hexId(ID)})`

/** Returns the hint for an argument that names no member. */
function describeMembers(argument: string, members: readonly Member[]): string {
  const hexIdOf = ({ ID }: Member): string => hexId(ID)
  const isOtherForm = members.some((it) => argument === it.ID || argument === `0x${hexIdOf(it)}`)
  if (isOtherForm) return describeHexForm(argument)
  const names = members.map((it) => `${it.name || 'an unstarted one'} (${hexIdOf(it)})`)
  const list = `the members are ${names.join(', ')}`
  return describeRounding(argument, list) ?? list
}

/** Returns whether an argument is the name or a peer URL of a member. */
export const isNamedBy = ({ name, peerURLs }: Member, argument: string): boolean =>
  name === argument || peerURLs.some((url) => normalizeUrl(url) === normalizeUrl(argument))

/** `parseMemberRef` takes white space for a name, which no member would have. */
export const isBlank = (argument: string): boolean => /^[\s"']*$/.test(argument)

export const isUrl = (argument: string): boolean => argument.includes('://')

const normalizeUrl = (url: string): string => url.toLowerCase().replace(/\/$/, '')
