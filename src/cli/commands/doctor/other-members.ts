// This module formats commands for the other members of a stopped member's cluster.
import { withoutPeerUrls } from '../../../connection/reach-member.js'
import { findCluster, type MemberCluster } from '../../../data/salvage/log/cluster.js'
import { surveyLog } from '../../../data/salvage/log/survey.js'
import type { DatabaseInfo } from '../../../data/snapshot/checks/examine.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { MemberRecord } from '../../../storage/schema.js'
import type { CommandContext } from '../../command.js'
import type { ClusterSettings } from '../../runtime/suggested/cluster-args.js'
import {
  formatSuggestedCommand,
  type SuggestedArg,
} from '../../runtime/suggested/suggested-command.js'
import type { CheckedPaths } from './checked-paths.js'

/** Reads the member's cluster from whatever is left of its files. */
export async function readCluster(
  { files }: CommandContext,
  { path, walDir = `${path}/member/wal` }: CheckedPaths,
  database: DatabaseInfo | undefined,
): Promise<MemberCluster> {
  const stored = { members: database?.members ?? [], index: database?.consistentIndex ?? 0 }
  const survey = await surveyLog(walDir, files)
  return findCluster(survey, { snapDir: `${path}/member/snap`, stored }, files)
}

/** Formats the command that replaces any member, on whose machine it is to be run. */
export function formatReplaceOnMachine(
  id: bigint,
  members: readonly MemberRecord[],
  ctx: CommandContext,
): string {
  const args = ['member', 'replace', hexId(id), '--data-dir', { variable: 'DATA_DIR' }]
  return formatCommandOfOthers(args, { members, local: { id } }, ctx)
}

/** Formats a command for the context, or else for the other voters of the cluster. */
export function formatCommandOfOthers(
  args: readonly SuggestedArg[],
  { members, local }: { members: readonly MemberRecord[]; local: { id: bigint } | undefined },
  ctx: CommandContext,
): string {
  if (ctx.settings.context !== undefined) return formatSuggestedCommand(args, ctx)
  const voters = members.filter(({ id, isLearner }) => id !== local?.id && !isLearner)
  return formatCommandAtMembers(args, voters, ctx)
}

/** Formats a command for the client URLs of `members`, or with a placeholder if they have none. */
export function formatCommandAtMembers(
  args: readonly SuggestedArg[],
  members: readonly MemberRecord[],
  ctx: ClusterSettings,
): string {
  const endpoints = members.flatMap((it) => withoutPeerUrls(it.clientUrls, it.peerUrls))
  return endpoints.length > 0
    ? formatSuggestedCommand(args, ctx, { endpoints })
    : formatSuggestedCommand(['--endpoints', { variable: 'ENDPOINTS' }, ...args])
}
