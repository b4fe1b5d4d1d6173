// This module implements `member add --if-absent`, which accepts a member that an earlier or a
// concurrent run has added. A member has no name until it starts, so its peer URLs identify it.

import { findByPeerUrls, hasStarted, nameOrId } from '../../../health/member-status.js'
import type { Member, MemberAddResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../command.js'
import { readMembers, staleListError } from './current-members.js'

interface WantedMember {
  readonly name: string
  readonly peerUrlList: readonly string[]
}

interface Addition {
  readonly response: MemberAddResponse
  readonly wasPresent?: boolean
}

/** Calls `add` unless the cluster already has the member. */
export async function addIfAbsent(
  ctx: CommandContext,
  wanted: WantedMember,
  add: () => Promise<Addition>,
): Promise<Addition> {
  const earlier = await findAddition(ctx, wanted)
  if (earlier !== undefined) return earlier
  try {
    return await add()
  } catch (error) {
    // The loser of a race can get almost any error, including a timeout, so only the list decides.
    const concurrent = await findAddition(ctx, wanted).catch(() => undefined)
    if (concurrent === undefined) throw error
    return concurrent
  }
}

/** Describes a present member as if it had just been added. Returns undefined if it is absent. */
async function findAddition(
  ctx: CommandContext,
  wanted: WantedMember,
): Promise<Addition | undefined> {
  const { header, members, isCurrent } = await readMembers(ctx)
  const member = findMember(members, wanted)
  // Adding a voter to a single member costs the quorum until that voter starts, and it needs the
  // printed settings for that. In any other case, a list that may be stale is no evidence.
  if (!isCurrent && (member === undefined || hasStarted(member))) throw staleListError()
  if (member === undefined) return undefined
  if (hasStarted(member) && ctx.audience.gets('remedy')) {
    const remedy = 'if that is lost, use `member replace`'
    ctx.hint(`${member.name} has started before, so it needs its data directory; ${remedy}`)
  }
  return { response: { header, member, members }, wasPresent: true }
}

/**
 * Returns the member that has exactly the wanted peer URLs, and the wanted name or none yet.
 * @throws CommandError if another member has the name or one of the URLs
 */
function findMember(
  members: readonly Member[],
  { name, peerUrlList }: WantedMember,
): Member | undefined {
  const owner = findByPeerUrls(members, peerUrlList)
  if (owner !== undefined) {
    const { peerURLs } = owner
    const hasSameUrls =
      peerURLs.every((it) => peerUrlList.includes(it)) &&
      peerUrlList.every((it) => peerURLs.includes(it))
    if (hasSameUrls && owner.name === name) return owner
    if (!hasSameUrls || hasStarted(owner)) throw conflictError(owner)
  }
  const namesake = members.find((member) => hasStarted(member) && member.name === name)
  if (namesake !== undefined) throw conflictError(namesake)
  return owner
}

function conflictError(member: Member): CommandError {
  const conflict = `the cluster already has the member ${nameOrId(member)} at ${member.peerURLs}`
  const remedy = 'use `member update` if it has moved, or `member replace` if it has lost its data'
  return new CommandError(`nothing was changed: ${conflict}; ${remedy}`)
}
