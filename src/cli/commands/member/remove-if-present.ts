// This module implements `member remove --if-present`, which accepts that an earlier or a
// concurrent run has removed the member. Only a current member list is evidence of that.

import type { MemberListResponse, MemberRemoveResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, goQuote, UsageError } from '../../command.js'
import { describePossiblePresence } from './absence.js'
import { readCurrentMembers } from './current-members.js'
import { findMember, type MemberRef } from './member-ref.js'
import { removeMember } from './removal.js'

interface Removal {
  readonly response: MemberRemoveResponse
  /** It is undefined if this run has removed no member. */
  readonly memberId: string | undefined
}

/** Removes the member unless it is absent. `confirm` throws to prevent the removal. */
export async function removeIfPresent(
  ctx: CommandContext,
  ref: MemberRef,
  confirm: (memberId: string) => Promise<void>,
): Promise<Removal> {
  const list = await readCurrentMembers(ctx)
  const memberId = findMember(list.members, ref)?.ID
  if (memberId === undefined) {
    const doubt = describePossiblePresence(ref.argument, list.members)
    if (doubt !== undefined) throw new UsageError(`nothing was changed: ${doubt}`, 'failure')
    return reportAbsence(ctx, ref, list)
  }
  await confirm(memberId)
  const clusterId = list.header?.cluster_id
  try {
    return { response: await removeMember(ctx, { memberId, clusterId }), memberId }
  } catch (error) {
    // The loser of a race can get almost any error, including a timeout, so only the list decides.
    const later = await readCurrentMembers(ctx).catch(() => undefined)
    if (later === undefined || later.header?.cluster_id !== clusterId) throw error
    if (later.members.some(({ ID }) => ID === memberId)) throw error
    // A member that has joined meanwhile may be a replacement, with the same name or host.
    const joined = later.members.filter(({ ID }) => !list.members.some((it) => it.ID === ID))
    if (describePossiblePresence(ref.argument, joined) !== undefined) throw error
    return reportAbsence(ctx, ref, later)
  }
}

/**
 * The member list stands in for the response, so `-w json` and `-w protobuf` print the members as
 * they do after a removal. The other formats print no row.
 */
function reportAbsence(ctx: CommandContext, ref: MemberRef, list: MemberListResponse): Removal {
  ctx.hint(`the cluster has no member ${goQuote(ref.argument)}, so there is nothing to remove`)
  return { response: list, memberId: undefined }
}
