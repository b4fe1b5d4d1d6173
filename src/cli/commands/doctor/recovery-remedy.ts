// This module chooses how to recover damaged files: replace the member, restore, or salvage.
import { resolve, sep } from 'node:path'
import { findCluster } from '../../../data/salvage/log/cluster.js'
import { surveyLog } from '../../../data/salvage/log/survey.js'
import type { SnapshotInspection } from '../../../data/snapshot/checks/examine.js'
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
  const survey = await surveyLog(walDir ?? `${path}/member/wal`, ctx.files)
  const stored = { members: database?.members ?? [], index: database?.consistentIndex ?? 0 }
  const { members, local: member } = await findCluster(
    survey,
    { snapDir: `${path}/member/snap`, stored },
    ctx.files,
  )
  const voterCount = members.filter(({ isLearner }) => !isLearner).length
  const others = members.filter(({ id, isLearner }) => id !== member?.id && !isLearner)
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
    const endpoints = others.flatMap(({ clientUrls }) => clientUrls)
    const replaceArgs = ['member', 'replace', member?.id.toString(16) ?? 'NAME']
    const hasContext = ctx.settings.context !== undefined
    const replace =
      hasContext || endpoints.length > 0
        ? formatSuggestedCommand(replaceArgs, ctx, hasContext ? undefined : { endpoints })
        : `run \`${replaceArgs.join(' ')}\` with their client URLs as --endpoints`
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
