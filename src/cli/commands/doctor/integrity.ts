// This module reports for `doctor --from` whether a database and its WAL are damaged, and adds the
// remedy.

import path from 'node:path'
import { errorMessage } from '../../../platform/error-message.js'
import type { CommandContext } from '../../command.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'
import { asksForRecovery, type CheckedPaths } from './checked-paths.js'
import { checkForDamage, type Inspection, replaysOntoOlderDatabase } from './damage.js'
import type { FileFinding } from './finding.js'
import { formatCommandOfOthers, readCluster } from './other-members.js'
import { chooseOutputDir, hasNamedCluster, planMemberRecovery } from './recovery.js'
import { doctorArgs } from './recovery-steps.js'

/** Returns the finding for the database, followed by those for the log of a data directory. */
export async function checkIntegrity(
  ctx: CommandContext,
  paths: CheckedPaths,
  inspection: Inspection,
): Promise<FileFinding[]> {
  if (isFailedJoin(paths, inspection)) return describeFailedJoin(ctx, paths)
  const findings = checkForDamage(inspection)
  if (findings.every(({ result }) => result === 'ok')) return findings
  const join = inspection.isUnused && !asksForRecovery(paths) ? adviseOnJoin(ctx) : ''
  const remedy = join + (await describeRemedy(ctx, paths, inspection))
  return findings.map((finding) => (finding.result === 'ok' ? finding : { ...finding, remedy }))
}

/**
 * etcd leaves the same empty database if it is started after the loss of all its files. --wal-dir
 * confirms that loss, so it always leads to the recovery.
 */
export const isFailedJoin = (paths: CheckedPaths, { isUnused, database }: Inspection): boolean =>
  !!isUnused && database !== undefined && paths.walDir === undefined && !asksForRecovery(paths)

/** Scripts test the values of `problem`, so they are those of the checks that have failed. */
function describeFailedJoin(ctx: CommandContext, paths: CheckedPaths): FileFinding[] {
  const loss = 'if it has run before, check --data-dir and --wal-dir, or print the recovery'
  const remedy = `${adviseOnJoin(ctx)}${loss}:\n  ${formatLossConfirmation(ctx, paths)}`
  const seen = 'the database is empty: the member has never joined, or has lost all its files'
  return [
    { step: 'database', result: 'failure', problem: 'damagedDatabase', seen, remedy },
    { step: 'log', result: 'failure', problem: 'damagedLog', seen: 'there is no WAL', remedy },
  ]
}

const formatAtNamedCluster = (ctx: CommandContext, args: readonly string[]): string =>
  formatSuggestedCommand(args, hasNamedCluster(ctx) ? ctx : undefined)

const adviseOnJoin = (ctx: CommandContext): string =>
  'if the member has never joined, compare its --initial-cluster with this list, and start it ' +
  `again:\n  ${formatAtNamedCluster(ctx, ['member', 'list'])}\n`

const formatLossConfirmation = (ctx: CommandContext, paths: CheckedPaths): string =>
  formatAtNamedCluster(ctx, doctorArgs({ ...paths, walDir: defaultWalDirOf(paths) }))

const defaultWalDirOf = (paths: CheckedPaths): string => path.join(paths.path, 'member', 'wal')

async function describeRemedy(ctx: CommandContext, paths: CheckedPaths, inspection: Inspection) {
  const { wal, database, comparison } = inspection
  if (wal === undefined) {
    const target = path.join(await chooseOutputDir(ctx, paths), 'salvaged.db')
    const args = ['snapshot', 'save', target, '--from', paths.path, '--salvage']
    const salvage = formatSuggestedCommand(args)
    return `use another snapshot; if there is none, save what is readable: ${salvage}`
  }
  const mayHaveWalDir =
    paths.walDir === undefined && !(await ctx.files.exists(defaultWalDirOf(paths)))
  const withWalDir = 'if etcd runs with --wal-dir, run this command again with it\notherwise, '
  // The commands of a plan need the same confirmation, and must not fail halfway through it.
  if (mayHaveWalDir && (await ctx.files.exists(path.join(paths.path, 'member', 'snap')))) {
    const confirm = formatLossConfirmation(ctx, paths)
    return `${withWalDir}confirm that the WAL is lost, which prints the recovery:\n  ${confirm}`
  }
  const recovery = await describeRecovery(ctx, paths)
  if (paths.walDir !== undefined && replaysOntoOlderDatabase(inspection)) {
    const restore = 'repeat that restore with --replace and --wal-dir'
    return `if the directory was restored, ${restore}\notherwise, ${recovery}`
  }
  if (mayHaveWalDir) return withWalDir + recovery
  if (comparison?.records?.divergence === undefined) return recovery
  const limit = 'a salvage keeps these records as they are, and does not bring back a lost write'
  const cluster = await readCluster(ctx, paths, database)
  if (cluster.members.length <= 1) return `${recovery}\n${limit}`
  // Most members may have applied the request in the same way, and the others are then replaced.
  const compare = formatCommandOfOthers(['endpoint', 'hashkv', '--cluster'], cluster, ctx)
  return [
    `first start this member, and compare the members: ${compare}`,
    'if it agrees with the majority, keep it, and replace any member that differs; if it does not:',
    recovery,
    limit,
  ].join('\n')
}

/** The findings are printed even if no plan can be made, unless a plan was requested. */
async function describeRecovery(ctx: CommandContext, paths: CheckedPaths): Promise<string> {
  try {
    return (await planMemberRecovery(ctx, paths)).steps
  } catch (error) {
    if (asksForRecovery(paths) || ctx.signal.aborted) throw error
    return `no recovery could be planned: ${errorMessage(error)}`
  }
}
