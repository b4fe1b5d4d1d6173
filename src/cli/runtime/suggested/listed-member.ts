// This module says what to do about a listed member that prevents a change of the membership.

import { hasStarted, nameOrId } from '../../../health/member-status.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { Hint } from '../../output/notice.js'
import type { commandArgs } from './command-args.js'

interface Formatter {
  /** Formats a tsctl command line for the cluster. */
  format(...args: Parameters<typeof commandArgs>): string
}

/** Returns the remedy for adding a member whose name or peer URL `owner` already has. */
export function describeListedMember(
  owner: Member,
  shared: 'name' | 'peer URL',
  formatter: Formatter,
): Hint {
  if (!hasStarted(owner)) return startOrRemove(owner, formatter)
  const problem = `member ${nameOrId(owner)} has this ${shared}`
  return {
    text: `${problem}; choose another, or, if that member has lost its data, replace it`,
    command: formatter.format(['member', 'replace'], [hexId(owner.ID)]),
  }
}

export const startOrRemove = ({ ID, peerURLs }: Member, { format }: Formatter): Hint => ({
  text: `the new member at ${peerURLs.join(', ')} has not started; start it, or remove it`,
  command: format(['member', 'remove'], [hexId(ID)]),
})
