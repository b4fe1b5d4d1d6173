// This module reads the data directories of a failed cluster, and returns what a salvage of each
// would save. It writes nothing to them.
import path from 'node:path'
import { OperatingError } from '../../platform/operating-error.js'
import type { MemberRecord } from '../../storage/schema.js'
import { assessSalvage, type SalvageAssessment, type SalvageDeps } from '../salvage/salvage.js'
import { haveOtherHistories, type SampledPut } from '../salvage/sample.js'
import { SnapshotError } from '../snapshot/errors.js'
import { isEmptyDataDir } from '../snapshot/wal/member-records.js'
import type { OwnWrites } from './find-puts.js'
import {
  isComparable,
  isComplete,
  type MemberSource,
  type RecoverySource,
  rankSources,
} from './sources.js'

/** The directories are not those of one cluster, or not those of the named members. */
export class WrongDirectoryError extends OperatingError {
  readonly code = 'wrongMemberDirectory'
}

export interface MemberDirectory {
  /** The name under which the operator has given the directory. */
  readonly name?: string | undefined
  readonly path: string
  readonly walDir?: string | undefined
}

export interface ReadMembers {
  /** The members according to the newest log that names them. */
  readonly members: readonly MemberRecord[]
  /** The member to which the first directory belongs, even if it was removed. */
  readonly local: MemberRecord | undefined
  readonly clusterId: bigint | undefined
  readonly sources: readonly MemberSource[]
  /** The newest writes of the first directory. */
  readonly ownWrites: OwnWrites
  /** The names of the copies that have files, but from which no key could be read. */
  readonly unreadable: readonly string[]
  /** The names of the copies whose WAL is lost. */
  readonly withoutWal: readonly string[]
  /** Some committed puts of all directories. */
  readonly sample: readonly SampledPut[]
  /** The directory with the newest log. It is undefined if none has a log. */
  readonly newestLog: MemberDirectory | undefined
}

interface Reading extends MemberDirectory {
  name?: string | undefined
  readonly walOwner?: string | undefined
  readonly assessment: SalvageAssessment
}

/** An empty directory among `copies` stands for a member that has lost all its files. */
export async function readMembers(
  own: MemberDirectory,
  copies: readonly MemberDirectory[],
  deps: SalvageDeps,
): Promise<ReadMembers> {
  const first = await read(own, deps)
  const readings = [first]
  for (const copy of copies) {
    if (await isEmptyCopy(copy, deps)) continue
    await requireWal(copy, deps)
    const reading = await read(copy, deps)
    checkSameCluster(reading, readings)
    readings.push(reading)
  }
  const [newest = first, ...older] = readings.toSorted(compareLogs)
  const lists = [newest, ...older].map(({ assessment }) => assessment.cluster.members)
  // A purged WAL has only the ID of its member, whose name is then in the files of the others.
  const ownerOf = ({ assessment: { cluster, log } }: Reading): MemberRecord | undefined => {
    const record = cluster.localRecord ?? lists.flat().find(({ id }) => id === log.memberId)
    return record && withAttributes(record, lists.flat())
  }
  for (const reading of readings) {
    const owner = ownerOf(reading)?.name || undefined
    reading.name ??= owner
    if (owner !== undefined && owner !== reading.name) {
      throw new WrongDirectoryError(
        `${reading.path} is the data directory of ${owner}, not of ${reading.name}`,
      )
    }
  }
  const usable: Reading[] = []
  for (const reading of readings) {
    // A later leader may have replaced the uncommitted entries of an earlier term.
    const { lastTerm, uncommittedCount } = reading.assessment.log
    const isReplaced = uncommittedCount > 0 && lastTerm < newest.assessment.log.lastTerm
    usable.push(isReplaced ? await read(reading, deps, { includesUncommitted: false }) : reading)
  }

  const [clusterId] = readings.flatMap(({ assessment }) => assessment.log.clusterId ?? [])
  const members = (lists.find((list) => list.length > 0) ?? []).map((member) =>
    withAttributes(member, lists.flat()),
  )
  const newestLog = newest.assessment.log.lastIndex > 0 ? newest : undefined
  const { sample, newestKeys } = first.assessment
  const copiesWhere = (test: (assessment: SalvageAssessment) => boolean): string[] =>
    usable
      .slice(1)
      .flatMap(({ name, path, assessment }) => (test(assessment) ? (name ?? path) : []))
  return {
    members,
    local: ownerOf(first),
    clusterId,
    sources: toSources(usable),
    ownWrites: { lastPut: sample.at(-1), newestKeys },
    unreadable: copiesWhere(({ hasData }) => !hasData),
    withoutWal: copiesWhere(({ log }) => log.memberId === undefined && log.lastIndex === 0),
    sample: usable.flatMap(({ assessment }) => assessment.sample),
    newestLog,
  }
}

/**
 * All members have the same log, so the newest WAL can continue the database of another member, or
 * a snapshot of the backup. Returns those combinations, unless a source is complete by itself.
 */
export async function combineSources(
  sources: readonly RecoverySource[],
  log: MemberDirectory | undefined,
  deps: SalvageDeps,
): Promise<MemberSource[]> {
  const [best] = rankSources(sources)
  if (log === undefined || best === undefined || isComplete(best)) return []
  const walDir = log.walDir ?? path.join(log.path, 'member', 'wal')
  const readings: Reading[] = []
  for (const source of sources) {
    const database =
      source.kind === 'member'
        ? source
        : { name: 'the backup', path: isComparable(source) ? source.snapshotPath : undefined }
    if (database.path === undefined || database.path === log.path) continue
    const { name, path } = database
    try {
      readings.push(await read({ name, path, walDir, walOwner: log.name ?? log.path }, deps))
    } catch (error) {
      // The salvage refuses a snapshot that has no member in common with the WAL.
      if (!(error instanceof SnapshotError)) throw error
    }
  }
  return toSources(readings)
}

/**
 * A member can acknowledge a write before it records that the write is committed, so the end of its
 * log counts. Raft would commit it too, if this member were elected.
 */
async function read(
  directory: MemberDirectory & Pick<Reading, 'walOwner'>,
  deps: SalvageDeps,
  { includesUncommitted = true } = {},
): Promise<Reading> {
  const { path, walDir } = directory
  const assessment = await assessSalvage({ path, walDir, includesUncommitted }, deps)
  return { ...directory, assessment }
}

/** Orders the logs as a Raft election does, with the newest one first. */
const compareLogs = ({ assessment: a }: Reading, { assessment: b }: Reading): number =>
  b.log.lastTerm - a.log.lastTerm || b.log.lastIndex - a.log.lastIndex

async function isEmptyCopy({ name, path: dir }: MemberDirectory, { files }: SalvageDeps) {
  if (!(await files.stat(dir))?.isDirectory) {
    throw new WrongDirectoryError(
      `${dir} is not a directory; copy the data directory of ${name} there, ` +
        'or create it empty if that member has lost its files',
    )
  }
  return isEmptyDataDir(dir, files)
}

/** The WAL of a member with --wal-dir is easily forgotten, and has its newest writes. */
async function requireWal({ name, path: dir }: MemberDirectory, { files }: SalvageDeps) {
  const walDir = path.join(dir, 'member', 'wal')
  if (await files.exists(walDir)) return
  throw new WrongDirectoryError(
    `${walDir} is missing; if ${name} runs with --wal-dir, copy its WAL there, ` +
      'and if its WAL is lost, create that directory empty',
  )
}

function checkSameCluster(
  { name, path: dir, assessment }: Reading,
  earlier: readonly Reading[],
): void {
  const { cluster, log } = assessment
  const isOfOtherCluster = earlier.some(({ assessment: other }) => {
    if (log.clusterId !== undefined && other.log.clusterId !== undefined)
      return log.clusterId !== other.log.clusterId
    const [own, others] = [cluster.members, other.cluster.members]
    const sharesMember = own.some(({ id }) => others.some((it) => it.id === id))
    return own.length > 0 && others.length > 0 && !sharesMember
  })
  if (isOfOtherCluster) {
    throw new WrongDirectoryError(
      `${dir} belongs to another cluster than ${earlier[0]?.path}; if ${name} was already ` +
        'restored, complete that restore on the other members, and otherwise check the copy',
    )
  }
  const diverged = earlier.find((it) => haveOtherHistories(it.assessment.sample, assessment.sample))
  if (diverged !== undefined) {
    throw new WrongDirectoryError(
      `${dir} and ${diverged.path} have different writes at the same revisions, so a member has ` +
        'started again without its data; run this command on a member with the right data, and ' +
        'give an empty directory for each member with the wrong data',
    )
  }
}

/** Damaged files can have a member's ID without its name or its URLs. */
function withAttributes(member: MemberRecord, all: readonly MemberRecord[]): MemberRecord {
  const records = [member, ...all.filter(({ id }) => id === member.id)]
  return {
    ...member,
    name: records.find(({ name }) => name !== '')?.name ?? '',
    peerUrls: records.find(({ peerUrls }) => peerUrls.length > 0)?.peerUrls ?? [],
    clientUrls: records.find(({ clientUrls }) => clientUrls.length > 0)?.clientUrls ?? [],
  }
}

const toSources = (readings: readonly Reading[]): MemberSource[] =>
  readings
    .filter(({ assessment }) => assessment.hasData)
    .map(
      ({
        name,
        path,
        walDir,
        walOwner,
        assessment: { revision, appliedIndex, keyCount, losses, log },
      }) => ({
        kind: 'member',
        name: name ?? path,
        ...{ path, walDir, walOwner, revision, appliedIndex, keyCount, losses },
        uncommittedCount: log.uncommittedCount,
      }),
    )
