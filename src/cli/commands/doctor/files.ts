// This module implements `doctor --from` for a data directory, a snapshot or a backup. The facts
// come from data/, and the modules that it calls turn them into findings.

import { verifyBackup } from '../../../data/backup/maintenance/verify.js'
import { fileKindOf } from '../../../data/backup/store/file-names.js'
import { examineMember } from '../../../data/examination/examine-member.js'
import { isBackup } from '../../../data/keyspace/backups/backup-source.js'
import { inspectSnapshot } from '../../../data/snapshot/checks/examine.js'
import { isEmptyDataDir } from '../../../data/snapshot/wal/member-records.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, UsageError } from '../../command.js'
import { openCommandSource } from '../../runtime/sources/sources.js'
import { formatSuggestedCommand } from '../../runtime/suggested/suggested-command.js'
import { withSpinner } from '../../runtime/terminal/progress-line.js'
import { openBackupStore } from '../backup/folder.js'
import { asksForRecovery, type CheckedPaths } from './checked-paths.js'
import { type FileFinding, okFileFinding, runFileCheck, unmeasuredFileFinding } from './finding.js'
import { checkIntegrity, isFailedJoin } from './integrity.js'
import { formatReplaceOnMachine } from './other-members.js'
import type { FileProblem } from './problems.js'
import { planMemberRecovery } from './recovery.js'
import {
  checkAlarms,
  checkRemoval,
  checkStartConditions,
  describeExclusion,
} from './start-conditions.js'
import { checkStoredTypes } from './stored-types.js'
import { checkMemberUpgrade, checkSnapshotUpgrade } from './upgrade-problems.js'

/** Checks the data directory, snapshot file or backup at `path`. */
export async function checkFiles(ctx: CommandContext, paths: CheckedPaths): Promise<FileFinding[]> {
  const { files } = ctx
  const { path, walDir } = paths
  const isDirectory = (await files.stat(path))?.isDirectory === true
  if (
    isDirectory &&
    ((await files.exists(`${path}/member`)) || (await isEmptyDataDir(path, files)))
  )
    return checkDataDir(ctx, paths)
  if (walDir !== undefined) throw new UsageError('--wal-dir needs --from with a data directory')
  if (asksForRecovery(paths))
    throw new UsageError('--member-dir and --lost need --from with a data directory')
  if (await isBackup(path, files)) return checkBackup(ctx, paths)
  return isDirectory ? checkDataDir(ctx, paths) : checkSnapshot(ctx, paths)
}

async function checkDataDir(ctx: CommandContext, paths: CheckedPaths): Promise<FileFinding[]> {
  const { files, random } = ctx
  const { path, walDir } = paths
  const member = await withSpinner(ctx, `Checking ${path}`, (progress) =>
    examineMember({ dataDir: path, walDir }, { files, random, progress }),
  )
  const integrity = await checkIntegrity(ctx, paths, member)
  const others = await checkOtherMembers(ctx, paths, integrity)
  // A recovery of the whole cluster also decides what becomes of a removed member.
  const isRecovered = asksForRecovery(paths) && hasFailure(others)
  const removal = isRecovered ? [] : await checkRemoval(ctx, paths, member)
  const findings = [
    ...integrity,
    ...checkStartConditions(paths, member),
    ...checkAlarms(member),
    ...(removal.length > 0 ? removal : others),
    ...checkMemberUpgrade(member, (id) =>
      formatReplaceOnMachine(id, member.database?.members ?? [], ctx),
    ),
  ]
  if (member.database === undefined || isFailedJoin(paths, member)) return findings
  if (walDir !== undefined && !hasFailure(integrity))
    ctx.warning('Kubernetes objects that are only in the WAL were not examined')
  const objectsPath = walDir === undefined ? path : member.file
  return [...findings, ...(await checkObjects(ctx, objectsPath, integrity))]
}

/**
 * Plans the recovery that the operator asks for, or compares the member with the cluster that the
 * command line names, unless the remedy for a damage has done that.
 */
async function checkOtherMembers(
  ctx: CommandContext,
  paths: CheckedPaths,
  integrity: readonly FileFinding[],
): Promise<FileFinding[]> {
  const isRequested = asksForRecovery(paths)
  const isPlanned = integrity.some(({ remedy }) => remedy !== undefined)
  if (isPlanned || !(isRequested || hasClusterFlag(ctx))) return []
  const { plan, steps, exclusion } = await planMemberRecovery(ctx, paths)
  const failure = (problem: FileProblem, seen: string): FileFinding[] => [
    { step: 'members', result: 'failure', problem, seen, remedy: steps },
  ]
  // A plan that compares or restores the members may still need the data in these files.
  const mayNeedFiles =
    plan.kind !== 'replaceMember' &&
    (isRequested || plan.kind === 'queryAgain' || plan.doubt !== undefined)
  if (exclusion !== undefined && !mayNeedFiles) return [describeExclusion(ctx, paths, exclusion)]
  if (plan.kind === 'replaceMember') {
    const seen = 'the other members have a quorum, so nothing needs a recovery; start this member'
    return [okFileFinding('members', seen)]
  }
  if (plan.kind === 'queryAgain')
    return failure('notCompared', 'this member could not be compared with the running ones')
  if (plan.doubt !== undefined) {
    const seen = 'the running members may have another history, so do not start this one yet'
    return failure('otherHistory', seen)
  }
  if (isRequested) return failure('noQuorum', 'the cluster needs a recovery')
  const seen = 'no quorum of other members responds, so this member was not compared with them'
  const hasOthers = plan.kind === 'collectMembers'
  return hasOthers ? [unmeasuredFileFinding('members', seen)] : []
}

/** The environment and the current context do not count, so that a check of files stays offline. */
const hasClusterFlag = ({ settings }: CommandContext): boolean =>
  settings.context?.isExplicit === true ||
  settings.all.some(
    ({ flag, origin }) => origin === 'flag' && ['endpoints', 'discoverySrv'].includes(flag.key),
  )

async function checkSnapshot(ctx: CommandContext, paths: CheckedPaths): Promise<FileFinding[]> {
  const { path } = paths
  const inspection = await withSpinner(ctx, `Checking ${path}`, (progress) =>
    inspectSnapshot(path, { files: ctx.files, progress }),
  )
  const integrity = await checkIntegrity(ctx, paths, inspection)
  if (inspection.database === undefined) return integrity
  return [
    ...integrity,
    ...checkSnapshotUpgrade(inspection.database),
    ...(await checkObjects(ctx, path, integrity)),
  ]
}

const hasFailure = (findings: readonly FileFinding[]): boolean =>
  findings.some(({ result }) => result === 'failure')

/** Checks the Kubernetes objects at `path`, unless the findings on its `integrity` show damage. */
async function checkObjects(
  ctx: CommandContext,
  path: string,
  integrity: readonly FileFinding[],
): Promise<readonly FileFinding[]> {
  if (hasFailure(integrity)) {
    ctx.warning('Kubernetes objects were not examined, because the files are damaged')
    return []
  }
  return runFileCheck('kubernetes', () =>
    withSpinner(ctx, 'Checking Kubernetes objects', async () => {
      // The source's warning suggests a salvage, which would contradict the remedy of `doctor`.
      const source = await openCommandSource(ctx, { kind: 'path', path })
      return checkStoredTypes(ctx, source).finally(() => source.close())
    }),
  )
}

/** Verifies a whole `backup follow` directory, and then checks its newest snapshot. */
async function checkBackup(ctx: CommandContext, paths: CheckedPaths): Promise<FileFinding[]> {
  const { path } = paths
  const { files } = ctx
  const store = await openBackupStore(ctx, path)
  const { snapshotCount, comparedCount, problems } = await verifyBackup({
    store,
    wall: ctx.clock.wall,
  })
  const [firstProblem] = problems
  const checked = `${formatCount(snapshotCount, 'snapshot')} checked`
  const compared =
    comparedCount === 0 ? '' : `, ${comparedCount} compared with a replay of the change log`
  const backupFinding: FileFinding =
    firstProblem === undefined
      ? okFileFinding('database', `intact, ${checked}${compared}`)
      : {
          step: 'database',
          result: 'failure',
          problem: 'damagedBackup',
          seen: `${firstProblem}; ${formatCount(problems.length, 'problem')} in total`,
          remedy:
            'revisions before and after the damage can still be restored; list all problems: ' +
            formatSuggestedCommand(['backup', 'verify', path], ctx),
        }
  const newestSnapshot = (await files.list(path))
    .filter((name) => fileKindOf(name) === 'db')
    .sort()
    .at(-1)
  if (newestSnapshot === undefined) return [backupFinding]
  const snapshotFindings = await runFileCheck('version', async () => {
    // The verification of the backup has covered the integrity of this snapshot.
    const [, ...others] = await checkSnapshot(ctx, { ...paths, path: `${path}/${newestSnapshot}` })
    return others
  })
  return [backupFinding, ...snapshotFindings]
}
