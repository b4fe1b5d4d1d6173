// This module decides how far a member's log may be replayed, and whether entries have been lost
// after its last one.
import type { Files } from '../../../platform/files/files.js'
import type { LogSurvey } from './survey.js'

export interface LogEnd {
  /** The last entry of the log that is replayed. */
  readonly endIndex: number
  /** The number of entries up to `endIndex` that the member does not know to be committed. */
  readonly uncommittedCount: number
  /** The highest index that the member is known to have committed. */
  readonly reachedIndex: number
  /** Whether the log begins with the first entry of a cluster that was not restored. */
  readonly startsEmpty: boolean
  /** The reason why the member may have acknowledged writes after `endIndex`. */
  readonly problem: string | undefined
  readonly notices: readonly string[]
}

interface MemberFacts {
  readonly snapDir: string
  readonly walDir: string
  /** The highest consistent index of any commit of the database. */
  readonly consistentIndex: number
  /** The number of voters, or 0 if it is unknown. */
  readonly voterCount: number
  readonly includesUncommitted: boolean
}

export async function findLogEnd(
  survey: LogSurvey,
  facts: MemberFacts,
  files: Files,
): Promise<LogEnd> {
  const { log, snapshots, end } = survey
  const { walDir, voterCount } = facts
  const positions = [...snapshots, ...(await listSnapPositions(facts.snapDir, files))]
  const reachedIndex = positions.reduce(
    (max, { index }) => Math.max(max, index),
    Math.max(survey.commitIndex, facts.consistentIndex),
  )
  // The only voter commits its whole log when it starts. Other voters may have replaced an entry.
  const committedIndex = voterCount === 1 ? log.lastIndex : Math.min(log.lastIndex, reachedIndex)
  const endIndex = facts.includesUncommitted ? log.lastIndex : committedIndex
  // A snapshot from the leader replaces the entries up to its index.
  const loggedIndex = Math.max(log.lastIndex, snapshots.at(-1)?.index ?? 0)
  const problems = [
    loggedIndex === 0 &&
      `${walDir} has no readable WAL entries, so the last writes may be missing; ` +
        'if the WAL is in another directory, add --wal-dir',
    loggedIndex < reachedIndex &&
      `the WAL ends at entry ${loggedIndex}, but the member had reached entry ${reachedIndex}`,
    end === 'damaged' && `the WAL is damaged after entry ${loggedIndex}`,
    survey.lacksFreeSpace &&
      `the last WAL file is cut or full, so entries after ${loggedIndex} may be missing`,
    endIndex < log.lastIndex &&
      `the WAL entries after ${endIndex} were not applied, ` +
        'because this member does not know whether its cluster committed them',
  ]
  const notices = [
    end === 'torn' &&
      'the last write to the WAL is incomplete, and was ignored, as etcd ignores it',
    ...survey.repairCopies.map(({ file, isCurrent }) =>
      isCurrent
        ? `a start has cut the end off the WAL, so it was read from ${file}`
        : `${file} has what a start cut off the WAL; ` +
          'it was not used, because the WAL has changed since then',
    ),
    voterCount > 1 &&
      `the cluster has ${voterCount} voting members; the others may have newer data`,
  ]
  return {
    endIndex,
    uncommittedCount: endIndex - committedIndex,
    reachedIndex,
    startsEmpty: await logStartsEmpty(survey, facts.snapDir, files),
    problem: problems.find((it) => it !== false),
    notices: notices.filter((it) => it !== false),
  }
}

/** Returns whether the log begins with the first entry of a cluster that was not restored. */
export async function logStartsEmpty(
  { log, snapshots }: LogSurvey,
  snapDir: string,
  files: Files,
): Promise<boolean> {
  const positions = [...snapshots, ...(await listSnapPositions(snapDir, files))]
  // Only a restore writes a snapshot in term 1, because the first election begins term 2.
  return log.firstIndex === 1 && !positions.some(({ index, term }) => index > 0 && term === 1)
}

/** Returns the positions in the names of the .snap files, which even a damaged file keeps. */
async function listSnapPositions(
  dir: string,
  files: Files,
): Promise<{ index: number; term: number }[]> {
  const names = (await files.exists(dir)) ? await files.list(dir) : []
  return names
    .filter((name) => /^[0-9a-f]{16}-[0-9a-f]{16}\.snap(\.broken)?$/.test(name))
    .map((name) => ({
      term: Number.parseInt(name, 16),
      index: Number.parseInt(name.slice(17), 16),
    }))
}
