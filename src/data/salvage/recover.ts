// This module recovers a data directory or a single file, and adds the losses that follow from the
// kind of source: a log that may lack its end, or a snapshot that fails its checksum.
import type { Files } from '../../platform/files/files.js'
import { blockSize, hasDigest, readDigest } from '../snapshot/file/digest.js'
import { chooseRecovery, withLostRange, withUnknownEnd } from './choose.js'
import { SuspectValues } from './database/suspect-values.js'
import type { Evidence, Recovery } from './evidence.js'
import { findCluster, type MemberCluster } from './log/cluster.js'
import { findLogEnd } from './log/log-end.js'
import { isExact, type Losses } from './report.js'
import { readStoredMembers } from './settings/stored-members.js'

const newestIndex = ({ commits }: Evidence): number =>
  Math.max(0, ...commits.map(({ consistentIndex }) => consistentIndex))

const withNotices = (recovery: Recovery, ...notices: string[]): Recovery => ({
  ...recovery,
  notices: [...notices, ...recovery.notices],
})

export async function recoverMember(
  dirs: { snapDir: string; walDir: string; includesUncommitted: boolean },
  evidence: Evidence,
  files: Files,
): Promise<{ recovery: Recovery; cluster: MemberCluster; uncommittedCount: number }> {
  const stored = await readStoredMembers(evidence)
  const cluster = await findCluster(evidence.survey, { ...dirs, stored }, files)
  const { members, local: member } = cluster
  const voterCount = members.filter(({ isLearner }) => !isLearner).length
  const facts = {
    ...dirs,
    voterCount: member?.isLearner ? 0 : voterCount,
    consistentIndex: newestIndex(evidence),
  }
  const { endIndex, uncommittedCount, reachedIndex, startsEmpty, problem, notices } =
    await findLogEnd(evidence.survey, facts, files)
  const chosen = await chooseRecovery({ ...evidence, endIndex, startsEmpty }, reachedIndex)
  const caveats =
    chosen.base === 'emptyStore'
      ? []
      : [
          'the database has no checksums, ' +
            'so a damaged value goes unnoticed unless the WAL has a copy of it',
        ]
  const losesV2Keys = evidence.survey.hasV2Keys || (await hasV2KeysInSnapFile(dirs.snapDir, files))
  const losses: Losses = losesV2Keys ? { ...chosen.losses, v2Keys: true } : chosen.losses
  const recovery = withNotices({ ...chosen, losses }, ...notices, ...caveats)
  if (problem === undefined) return { recovery, cluster, uncommittedCount }
  return { recovery: withNotices(withUnknownEnd(recovery), problem), cluster, uncommittedCount }
}

/** The keys of the v2 API are in the JSON tree of a .snap file, below the path /1. */
async function hasV2KeysInSnapFile(snapDir: string, files: Files): Promise<boolean> {
  const names = (await files.exists(snapDir)) ? await files.list(snapDir) : []
  const name = names.findLast((it) => it.endsWith('.snap'))
  return name !== undefined && (await files.readFile(`${snapDir}/${name}`)).includes('"Path":"/1/')
}

/** Recovers a single file. Without a log, only the digest of a snapshot can verify it. */
export async function recoverFile(file: string, evidence: Evidence): Promise<Recovery> {
  const { handle, metas } = evidence.scan
  const size = await handle.size()
  const digest = hasDigest(size) ? await readDigest(handle) : undefined
  if (digest?.stored?.equals(digest.computed)) {
    // The free pages of a snapshot can hold commits that the server made while it sent the file.
    const commits = evidence.commits.filter(({ base }) => base === 'lastCommit')
    const scan = { ...evidence.scan, suspects: new SuspectValues() }
    const recovery = await chooseRecovery({ ...evidence, scan, commits, allLeaves: [] }, 0)
    if (isExact(recovery.losses)) return recovery
  }
  const recovery = await chooseRecovery(evidence, newestIndex(evidence))
  if (digest === undefined && size % blockSize === 0) {
    const isLast = recovery.base === 'lastCommit' && metas.length === 2
    return withNotices(
      isLast ? recovery : withUnknownEnd(recovery),
      `${file} has no checksum, so its values were not verified; ` +
        'if it belongs to a member, salvage the data directory, whose WAL has the last writes',
    )
  }
  const notice = `${file} fails its checksum, and damage inside a value cannot be located`
  if (!isExact(recovery.losses)) return withNotices(recovery, notice)
  return withNotices(
    withLostRange(withUnknownEnd(recovery), { from: 2, to: recovery.revision }),
    notice,
  )
}
