// files.ts: doctor --from: are the files of a member or a snapshot sound, which etcd opens them,
// and what would an upgrade trip over? Each trap is a bug of a release of etcd that left its mark
// in the files; what follows from it was seen by starting the next versions on such directories.
import { kindOf } from '../../../data/backup/file-names.js'
import { verifyBackup } from '../../../data/backup/verify.js'
import { isBackup } from '../../../data/keyspace/backup.js'
import {
  type DatabaseFacts,
  type Examined,
  examine,
  type LogFacts,
} from '../../../data/snapshot/examine.js'
import type { CommandContext } from '../../framework/context.js'
import { withSource } from '../../framework/sources.js'
import { humanSize } from '../../output/numbers.js'
import { storeOf } from '../backup/folder.js'
import { type FileFinding, seen } from './finding.js'
import { storedTypes } from './stored-types.js'

export async function fileFindings(ctx: CommandContext, path: string): Promise<FileFinding[]> {
  const { files } = ctx
  if (await isBackup(path, files)) return backupFindings(ctx, path)
  const examined = await examine(path, { files })
  const { database, log } = examined
  const sizeBytes = (await files.stat(examined.file))?.size ?? 0
  const findings = [...soundness(path, examined, sizeBytes)]
  if (database === undefined) return findings
  findings.push(...versions(database))
  if (log === undefined) findings.push(...inSnapshot(database))
  else if (!('problem' in log)) findings.push(...traps(database, log))
  if (findings.some(({ result }) => result === 'failure')) return findings
  const from = { kind: 'path', path } as const
  return [...findings, ...(await withSource(ctx, from, (source) => storedTypes(ctx, source)))]
}

/** A folder of `backup follow`: the proof of all of it, and what its newest snapshot says. */
async function backupFindings(ctx: CommandContext, path: string): Promise<FileFinding[]> {
  const { files } = ctx
  const store = await storeOf(ctx, path)
  const { snapshotCount, comparedCount, problems } = await verifyBackup({
    ...{ store, files, tell: () => {} },
  })
  const [first] = problems
  if (first !== undefined) {
    const remedy = 'backup verify lists all; what lies before and behind can still be restored'
    const what = `${first}; ${problems.length} in all`
    return [{ step: 'database', result: 'failure', problem: 'damagedBackup', seen: what, remedy }]
  }
  const newest = (await files.list(path))
    .filter((name) => kindOf(name) === 'db')
    .sort()
    .at(-1)
  const again = `${comparedCount} made again from the changes`
  const sound = seen('database', `sound, ${snapshotCount} snapshots, ${again}`)
  if (newest === undefined) return [sound]
  const [, ...others] = await fileFindings(ctx, `${path}/${newest}`)
  return [sound, ...others]
}

function* soundness(
  path: string,
  { file, report, database, log }: Examined,
  sizeBytes: number,
): Iterable<FileFinding> {
  const [first] = report.findings
  if (first !== undefined) {
    const place = first.offset === 0 ? '' : ` at ${first.offset}`
    yield {
      step: 'database',
      result: 'failure',
      problem: 'damagedDatabase',
      seen: `${file}${place}: ${first.what}; ${report.findingCount} in all`,
      remedy:
        log === undefined
          ? 'take another backup'
          : 'remove the member and add it again, so that it copies the data from the ' +
            'others, or restore a backup',
    }
  } else {
    const isCopy = log === undefined && report.digest === 'missing'
    const hint = isCopy ? '; a copy without a digest, so restore it with --skip-hash-check' : ''
    yield seen('database', `sound, ${humanSize(sizeBytes)}${hint}`)
  }
  if (log === undefined) return
  if ('problem' in log) {
    yield {
      step: 'log',
      result: 'failure',
      problem: 'damagedLog',
      seen: log.problem,
      remedy:
        'remove the member and add it again. If it is the last one, create a new one from ' +
        'its database: ' +
        `snapshot restore ${file} --skip-hash-check loses the changes that only the log has`,
    }
  } else if (database !== undefined && database.index > log.lastIndex) {
    yield {
      step: 'log',
      result: 'failure',
      problem: 'shortLog',
      seen: `the database is at entry ${database.index}, and the log ends at ${log.lastIndex}`,
      remedy: `the directory has parts of different members: find the log that belongs to ${path}`,
    }
  } else {
    const torn = log.isTorn ? '; its last write is incomplete, which the next start repairs' : ''
    yield seen('log', `sound, up to entry ${log.lastIndex}${torn}`)
  }
}

const minorOf = (version: string | undefined): number => Number(version?.split('.')[1] ?? 0)

/** The newest that this build was tried with. */
const newestMinor = 8

function* versions({ storageVersion, clusterVersion }: DatabaseFacts): Iterable<FileFinding> {
  const minor = Math.max(minorOf(storageVersion), minorOf(clusterVersion))
  if (minor === 0) yield seen('version', 'has no version; etcd 3.4 and later can open it')
  else if (minor > newestMinor) yield seen('version', `etcd 3.${minor} and later open it`)
  else {
    const next = 'one minor version at a time in a cluster of several'
    yield seen('version', `of etcd 3.${minor}; that and later ones open it, ${next}`)
  }
}

const repaired =
  'start etcd 3.5.26 or a later 3.5 on every member first, which corrects this; then upgrade'

/** The members of the database, which count from 3.6 on, beside those of the log. */
function* traps(database: DatabaseFacts, log: LogFacts): Iterable<FileFinding> {
  const { members } = database
  const agreed = log.members
  const returning = members.filter(({ id }) => agreed?.has(id) === false)
  const learners = members.filter(
    ({ id, isLearner }) => isLearner && agreed?.get(id)?.isLearner === false,
  )
  const isOld = minorOf(database.storageVersion) < 6
  if (isOld && returning.length > 0) {
    yield {
      step: 'members',
      result: 'failure',
      problem: 'returningMembers',
      seen:
        `the database still has removed members: ${returning.map(named).join(', ')}; ` +
        'with etcd 3.6 they come back and count for the majority',
      remedy: repaired,
    }
  }
  if (isOld && learners.length > 0) {
    yield {
      step: 'members',
      result: 'failure',
      problem: 'forgottenPromotion',
      seen:
        `promoted, but still learners in the database: ${learners.map(named).join(', ')}; ` +
        'with etcd 3.6 they have no vote, and with two of them no member starts',
      remedy: repaired,
    }
  }
  if (returning.length === 0 && learners.length === 0) {
    const voters = members.filter(({ isLearner }) => !isLearner)
    yield seen(
      'members',
      `${voters.length} with a vote, ${members.length - voters.length} learners`,
    )
  }
  if (log.oldRequestCount > 0) {
    yield {
      step: 'upgrade',
      result: 'warning',
      problem: 'oldRequests',
      seen: `the log has ${log.oldRequestCount} requests of the v2 API; etcd 3.7.0 to 3.7.3 panic`,
      remedy: 'skip those versions: upgrade from 3.6 to 3.7.4 or later',
    }
  } else yield seen('upgrade', 'later versions of etcd know all requests in the log')
}

/** Only the database is there, so nothing can be compared. */
function* inSnapshot({ storageVersion, members }: DatabaseFacts): Iterable<FileFinding> {
  const learners = members.filter(({ isLearner }) => isLearner)
  yield seen('members', `${members.map(named).join(', ')}; a restore replaces them`)
  if (minorOf(storageVersion) >= 6) return
  yield {
    step: 'upgrade',
    result: 'warning',
    problem: 'membersUnknown',
    seen:
      learners.length > 0
        ? `${learners.length} learners: an upgrade to 3.6 treats them as learners, even if ` +
          `they were promoted`
        : 'a snapshot does not show whether an upgrade to 3.6 brings back removed members',
    remedy:
      'check the directory of a stopped member, or upgrade to etcd 3.5.26 or a later ' +
      '3.5 first',
  }
}

const named = ({ id, name, peerUrls }: DatabaseFacts['members'][number]): string =>
  `${name || id.toString(16)} (${peerUrls.join(', ')})`
