// This module implements `doctor --from` for files. It checks whether a data directory, snapshot or
// backup is intact, which etcd versions can open it, and whether an upgrade would fail. The upgrade
// checks look for data that bugs in etcd releases left in the files. The effect of each bug was
// confirmed by starting later versions of etcd on an affected directory. "The log" is the member's
// write-ahead log (WAL), which a snapshot does not have.

import { verifyBackup } from '../../../data/backup/maintenance/verify.js'
import { fileKindOf } from '../../../data/backup/store/file-names.js'
import { isBackup } from '../../../data/keyspace/backups/backup-source.js'
import {
  type DatabaseInfo,
  inspectSnapshot,
  type WalInfo,
} from '../../../data/snapshot/checks/examine.js'
import { formatCount } from '../../../platform/plural.js'
import { type CommandContext, UsageError } from '../../framework/command.js'
import { formatSuggestedCommand } from '../../framework/hints/suggested-command.js'
import { withSource } from '../../framework/sources/sources.js'
import { openBackupStore } from '../backup/folder.js'
import { type FileFinding, okFileFinding, runFileCheck } from './finding.js'
import { checkIntegrity } from './integrity.js'
import type { CheckedPaths } from './recovery-remedy.js'
import { checkStoredTypes } from './stored-types.js'

/** Checks the data directory, snapshot file or backup at `path`. */
export async function checkFiles(ctx: CommandContext, paths: CheckedPaths): Promise<FileFinding[]> {
  const { files } = ctx
  const { path, walDir } = paths
  if (walDir !== undefined && !(await files.exists(`${path}/member`))) {
    throw new UsageError('--wal-dir needs --from with a data directory')
  }
  if (await isBackup(path, files)) return checkBackup(ctx, path)
  const inspection = await inspectSnapshot(path, { files, walDir })
  const { database, wal } = inspection
  const findings = await checkIntegrity(ctx, paths, inspection)
  const isDamaged = findings.some(({ result }) => result === 'failure')
  if (database === undefined) return findings
  findings.push(...checkVersions(database))
  if (wal === undefined) findings.push(...checkSnapshotMembers(database))
  else if (!('problem' in wal)) findings.push(...checkUpgradeProblems(database, wal))
  if (isDamaged) {
    ctx.warning('Kubernetes objects were not examined, because the files are damaged')
    return findings
  }
  if (walDir !== undefined)
    ctx.warning('Kubernetes objects that are only in the WAL were not examined')
  const objectsPath = walDir === undefined ? path : inspection.file
  const objectFindings = await runFileCheck('kubernetes', () =>
    withSource(ctx, { kind: 'path', path: objectsPath }, (source) => checkStoredTypes(ctx, source)),
  )
  return [...findings, ...objectFindings]
}

/** Verifies a whole `backup follow` directory, and then checks its newest snapshot. */
async function checkBackup(ctx: CommandContext, path: string): Promise<FileFinding[]> {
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
    const [, ...others] = await checkFiles(ctx, { path: `${path}/${newestSnapshot}` })
    return others
  })
  return [backupFinding, ...snapshotFindings]
}

const minorVersion = (version: string | undefined): number => Number(version?.split('.')[1] ?? 0)

/** The newest minor version of etcd that this build was tested with. */
const newestMinor = 8

function* checkVersions({ storageVersion, clusterVersion }: DatabaseInfo): Iterable<FileFinding> {
  const minor = Math.max(minorVersion(storageVersion), minorVersion(clusterVersion))
  if (minor === 0) {
    yield okFileFinding('version', 'no version is recorded; etcd 3.4 and later can open it')
    return
  }
  const versions = `written by etcd 3.${minor}; etcd 3.${minor} and later can open it`
  const upgradeNote = minor > newestMinor ? '' : ' (upgrade a cluster one minor version at a time)'
  yield okFileFinding('version', versions + upgradeNote)
}

const membershipRemedy =
  'before you upgrade to 3.6, run etcd 3.5.26 or a later 3.5 on every member, which repairs this'

/**
 * Checks for known upgrade problems. It compares the member list in the database with the one in
 * the log, because etcd relies on the database's list from 3.6 on. It also looks for requests of
 * the v2 API in the log.
 */
function* checkUpgradeProblems(database: DatabaseInfo, log: WalInfo): Iterable<FileFinding> {
  const { members } = database
  const logMembers = log.members
  const removedMembers = members.filter(({ id }) => logMembers?.has(id) === false)
  const learners = members.filter(
    ({ id, isLearner }) => isLearner && logMembers?.get(id)?.isLearner === false,
  )
  const isOld = minorVersion(database.storageVersion) < 6
  if (isOld && removedMembers.length > 0) {
    yield {
      step: 'members',
      result: 'failure',
      problem: 'returningMembers',
      seen:
        `the database still has removed members: ${removedMembers.map(formatMember).join(', ')}; ` +
        'etcd 3.6 treats them as members again and counts them for the quorum',
      remedy: membershipRemedy,
    }
  }
  if (isOld && learners.length > 0) {
    yield {
      step: 'members',
      result: 'failure',
      problem: 'forgottenPromotion',
      seen:
        'the database still lists promoted members as learners: ' +
        `${learners.map(formatMember).join(', ')}; on etcd 3.6 they cannot vote, ` +
        'and if there are two or more, no member starts',
      remedy: membershipRemedy,
    }
  }
  if (removedMembers.length === 0 && learners.length === 0) {
    const voters = members.filter(({ isLearner }) => !isLearner)
    const learnerCount = formatCount(members.length - voters.length, 'learner')
    yield okFileFinding('members', `${formatCount(voters.length, 'voter')}, ${learnerCount}`)
  }
  if (log.v2RequestCount > 0) {
    yield {
      step: 'upgrade',
      result: 'warning',
      problem: 'oldRequests',
      seen:
        `the WAL has ${formatCount(log.v2RequestCount, 'v2 API request')}, ` +
        'on which etcd 3.7.0 to 3.7.3 panic',
      remedy: 'skip those versions: upgrade from 3.6 to 3.7.4 or later',
    }
  } else yield okFileFinding('upgrade', 'later versions of etcd support all requests in the WAL')
}

/** Reports on the members of a snapshot, which has no log to compare them with. */
function* checkSnapshotMembers({ storageVersion, members }: DatabaseInfo): Iterable<FileFinding> {
  const learners = members.filter(({ isLearner }) => isLearner)
  yield okFileFinding('members', `${members.map(formatMember).join(', ')}; a restore replaces them`)
  if (minorVersion(storageVersion) >= 6) return
  yield {
    step: 'upgrade',
    result: 'warning',
    problem: 'membersUnknown',
    seen:
      learners.length > 0
        ? `the snapshot lists ${formatCount(learners.length, 'learner')}; ` +
          'if one was already promoted, etcd 3.6 will treat it as a learner again'
        : 'an upgrade to etcd 3.6 can bring back removed members; ' +
          'a snapshot does not show whether this cluster is affected',
    remedy:
      'check the data directory of a stopped member, or upgrade to etcd 3.5.26 or a later ' +
      '3.5 first',
  }
}

const formatMember = ({ id, name, peerUrls }: DatabaseInfo['members'][number]): string =>
  `${name || id.toString(16)} (${peerUrls.join(', ')})`
