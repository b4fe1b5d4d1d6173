// This module examines whether etcd would start on a data directory, and with the right data. It
// returns facts, and changes nothing.
//
//     snapshot/checks/examine.ts     the structure of the database, and the WAL as etcd reads it
//     salvage/compare-with-log.ts    the records of the database, compared with the WAL
//     membership.ts                  the members, and whether this one was removed
//     alarms.ts                      the alarms, with which etcd refuses writes
//     free-space.ts, file-access.ts  whether etcd can write its files
import type { FileHandle, Files } from '../../platform/files/files.js'
import type { Random } from '../../platform/random.js'
import type { AlarmRecord } from '../../storage/schema.js'
import { segmentPaths } from '../../storage/wal/segment.js'
import { compareWithLog, type LogComparison } from '../salvage/compare-with-log.js'
import { inspectSnapshot, type SnapshotInspection } from '../snapshot/checks/examine.js'
import type { Progress } from '../snapshot/progress.js'
import { examineAlarms } from './alarms.js'
import { examineAccess, type FileAccess } from './file-access.js'
import { examineSpace, type VolumeSpace } from './free-space.js'
import { examineMembership, type MembershipFacts } from './membership.js'

export interface MemberExamination extends SnapshotInspection {
  /** Undefined if the structure of the database or the WAL is damaged. */
  readonly comparison: LogComparison | undefined
  /** Undefined if the database or the WAL is unreadable. */
  readonly membership: MembershipFacts | undefined
  /** It is empty if the database or the WAL is unreadable. */
  readonly alarms: readonly AlarmRecord[]
  /** One entry for each file system of the member. It is empty if the system cannot tell. */
  readonly volumes: readonly VolumeSpace[]
  /** Undefined if the system has no file owners. */
  readonly access: FileAccess | undefined
  /** Whether the directory also has the files of a v2 proxy, with which etcd refuses to start. */
  readonly hasProxyDir: boolean
}

/** @throws SnapshotError if `dataDir` is no data directory, or if the member is running. */
export async function examineMember(
  { dataDir, walDir = `${dataDir}/member/wal` }: { dataDir: string; walDir?: string | undefined },
  deps: { files: Files; random: Random; progress?: Progress },
): Promise<MemberExamination> {
  const dirs = { dataDir, walDir }
  const files = deps.progress ? await withProgress(dirs, deps.files, deps.progress) : deps.files
  const inspection = await inspectSnapshot(dataDir, { files, walDir })
  const { file, report, database } = inspection
  const wal = inspection.wal && 'problem' in inspection.wal ? undefined : inspection.wal
  const isWellFormed = wal !== undefined && report?.findingCount === 0
  const membership = database && wal && examineMembership(database, wal)
  return {
    ...inspection,
    comparison: isWellFormed
      ? await compareWithLog({ file, walDir }, { files, random: deps.random })
      : undefined,
    membership,
    alarms: database && wal && membership ? examineAlarms(database, wal, membership) : [],
    volumes: await examineSpace(dirs, files),
    access: await examineAccess(dirs, files),
    hasProxyDir: await files.exists(`${dataDir}/proxy`),
  }
}

/** The examination reads the database and the WAL about this many times each. */
const passCount = 4

/** Returns files whose reads advance the progress, which is scaled to the size of the member. */
async function withProgress(
  { dataDir, walDir }: { dataDir: string; walDir: string },
  files: Files,
  progress: Progress,
): Promise<Files> {
  let totalBytes = 0
  for (const file of [`${dataDir}/member/snap/db`, ...(await segmentPaths(walDir, files))])
    totalBytes += (await files.stat(file))?.size ?? 0
  let readBytes = 0
  return {
    ...files,
    async open(file, mode) {
      const handle = await files.open(file, mode)
      const read: FileHandle['read'] = (buffer, position) => {
        readBytes += buffer.length
        progress({ doneBytes: Math.min(Math.floor(readBytes / passCount), totalBytes), totalBytes })
        return handle.read(buffer, position)
      }
      return { ...handle, read }
    },
  }
}
