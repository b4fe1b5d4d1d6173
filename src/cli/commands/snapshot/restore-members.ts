// This module completes the options of `snapshot restore --replace` once the old member has been
// read: it takes the members from there unless they are given, and chooses the start revision.

import type { MemberFlags } from '../../../data/recovery/replace/kept-members.js'
import { findKeptMembers } from '../../../data/recovery/replace/kept-members.js'
import type { OldMember } from '../../../data/recovery/replace/old-member.js'
import {
  dataDirOf,
  parseInitialMembers,
  type RestoreOptions,
} from '../../../data/snapshot/member/restore.js'
import { adviseStartRevision } from '../../../data/snapshot/member/start-revision.js'
import { type CommandContext, CommandError, UsageError } from '../../command.js'
import { quoteForLocalShell } from '../../runtime/suggested/suggested-command.js'
import { memberArgs } from './restore-steps.js'

export function completeOptions(
  ctx: CommandContext,
  given: RestoreOptions,
  { old, explicitFlags }: { old: OldMember; explicitFlags: ReadonlySet<string> },
): RestoreOptions {
  const kept = explicitFlags.has('initial-cluster')
    ? undefined
    : requireKeptMembers(given, { old, explicitFlags })
  const options = withStartRevision({ ...given, ...kept }, old, ctx.clock.wall())
  if (kept !== undefined) ctx.writeStderr(`keeping the old members: ${formatFlags(kept)}\n`)
  return options
}

function requireKeptMembers(
  given: RestoreOptions,
  { old, explicitFlags }: { old: OldMember; explicitFlags: ReadonlySet<string> },
): MemberFlags {
  const subject = `data-dir "${dataDirOf(given)}"`
  const { problem, flags } = findKeptMembers(old.cluster)
  if (problem !== undefined) {
    const advice =
      flags === undefined
        ? 'check --data-dir, or add the --name and --initial-advertise-peer-urls of this member, ' +
          'and the --initial-cluster of all members, which the restore of an intact member prints'
        : `to restore only the voting members that have started, add ${formatFlags(flags)}`
    throw new CommandError(`${subject} ${problem}; ${advice}`)
  }
  const sortUrls = (urls: string): string => urls.split(',').sort().join(',')
  const hasOtherName = explicitFlags.has('name') && given.name !== flags.name
  const hasOtherUrls =
    explicitFlags.has('initial-advertise-peer-urls') &&
    sortUrls(given.initialAdvertisePeerUrls) !== sortUrls(flags.initialAdvertisePeerUrls)
  if (!hasOtherName && !hasOtherUrls) return flags
  throw new CommandError(
    `${subject} belongs to member ${flags.name} at ${flags.initialAdvertisePeerUrls}; ` +
      `to keep that, omit ${hasOtherName ? '--name' : '--initial-advertise-peer-urls'}, ` +
      'and to change it, list all members in --initial-cluster',
  )
}

/** Clients have seen the revisions of the old member, so a restore in place always raises them. */
function withStartRevision(options: RestoreOptions, old: OldMember, nowMs: number): RestoreOptions {
  if (typeof options.startRevision === 'number' || options.bumpRevision > 0) return options
  const highestKnownRevision = old.revision ?? 0
  const memberCount = parseInitialMembers(options).length
  if (memberCount === 1) return { ...options, startRevision: { nowMs, highestKnownRevision } }
  throw new UsageError(
    `the ${memberCount} members need a common --start-revision, so that no revision is reused; ` +
      adviseStartRevision(highestKnownRevision, { nowMs, memberCount }),
  )
}

const formatFlags = (flags: MemberFlags): string =>
  memberArgs(flags)
    .map((arg) => quoteForLocalShell(arg))
    .join(' ')
