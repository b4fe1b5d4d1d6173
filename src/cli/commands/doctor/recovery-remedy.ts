// This module chooses how to recover damaged files: replace the member, restore, or salvage.
import { resolve, sep } from 'node:path'
import { findCluster, type MemberCluster } from '../../../data/salvage/log/cluster.js'
import { surveyLog } from '../../../data/salvage/log/survey.js'
import type { DatabaseInfo, SnapshotInspection } from '../../../data/snapshot/checks/examine.js'
import type { CommandContext } from '../../framework/command.js'
import { formatSuggestedCommand } from '../../framework/hints/suggested-command.js'
import { formatRestoreCommand } from '../snapshot/restore-command.js'

export interface CheckedPaths {
  readonly path: string
  readonly walDir?: string | undefined
}

/** Returns the remedy, with a line for each alternative. */
export async function chooseRemedy(
  ctx: CommandContext,
  { path, walDir }: CheckedPaths,
  { wal, database }: SnapshotInspection,
): Promise<string> {
  const walArgs = walDir === undefined ? [] : ['--wal-dir', walDir]
  const isInside = `${resolve()}${sep}`.startsWith(`${resolve(path)}${sep}`)
  const target = isInside ? resolve(path, '../salvaged.db') : 'salvaged.db'
  const args = ['snapshot', 'save', target, '--from', path, ...walArgs, '--salvage']
  const salvage = formatSuggestedCommand(args)
  if (wal === undefined)
    return `use another snapshot; if there is none, save what is readable: ${salvage}`
  const cluster = await readCluster(ctx, { path, walDir }, database)
  const { members, local: member } = cluster
  const voterCount = members.filter(({ isLearner }) => !isLearner).length
  const backup = ctx.settings.context?.backupLocation
  const alternatives: string[] = []
  if (members.length === 0) {
    alternatives.push(
      'if the cluster has other members with a quorum, ' + 'replace this one with `member replace`',
    )
  } else if (voterCount === 2 && !member?.isLearner) {
    alternatives.push(
      'if the other member is intact, restart it once with --force-new-cluster, ' +
        'and add this one again',
    )
  } else if (voterCount > 2 || member?.isLearner) {
    const replaceArgs = ['member', 'replace', member?.id.toString(16) ?? 'NAME']
    const replace = formatCommandOfOthers(replaceArgs, cluster, ctx)
    alternatives.push(`if the other members have a quorum, replace this one: ${replace}`)
  }
  if (backup !== undefined) {
    const restore = formatRestoreCommand(
      { source: backup, oldDataDir: path, oldWalDir: walDir, member },
      ctx,
    )
    alternatives.push(
      `if this member belongs to the context ${ctx.settings.context?.name}, ` +
        `restore its backup: ${restore}`,
    )
  }
  alternatives.push(`save the member's data to a file, and restore that file: ${salvage}`)
  return alternatives.join('\notherwise, ')
}

/**
 * Returns the step that precedes the remedy for a divergence, if the cluster has other members.
 * Most of them may have applied the request in the same way, and the others are then replaced.
 */
export async function chooseComparison(
  ctx: CommandContext,
  paths: CheckedPaths,
  { database }: SnapshotInspection,
): Promise<string | undefined> {
  const cluster = await readCluster(ctx, paths, database)
  if (cluster.members.length <= 1) return undefined
  const compare = formatCommandOfOthers(['endpoint', 'hashkv', '--cluster'], cluster, ctx)
  return (
    `first start this member, and compare the members: ${compare}\n` +
    'if it agrees with the majority, keep it, and replace any member that differs; if it does not:'
  )
}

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

/** Formats a command for the context, or else for the other voters of the cluster. */
export function formatCommandOfOthers(
  args: readonly string[],
  { members, local }: MemberCluster,
  ctx: CommandContext,
): string {
  if (ctx.settings.context !== undefined) return formatSuggestedCommand(args, ctx)
  const endpoints = members
    .filter(({ id, isLearner }) => id !== local?.id && !isLearner)
    .flatMap(({ clientUrls }) => clientUrls)
  return endpoints.length > 0
    ? formatSuggestedCommand(args, ctx, { endpoints })
    : `run \`${args.join(' ')}\` with the client URLs of the other members as --endpoints`
}
