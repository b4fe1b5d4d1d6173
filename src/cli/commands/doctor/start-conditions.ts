// This module reports for `doctor --from` what keeps etcd from starting on undamaged files: a full
// disk, the owners and modes of the files, and the removal of the member. It also reports the
// alarms, with which etcd starts but refuses writes.

import path from 'node:path'
import { formatCommandLines } from '../../../connection/diagnosis/diagnosis-entry.js'
import type { MemberExamination } from '../../../data/examination/examine-member.js'
import type { FileAccess, OwnedFile } from '../../../data/examination/file-access.js'
import type { VolumeSpace } from '../../../data/examination/free-space.js'
import type { Exclusion } from '../../../data/recovery/query-members.js'
import { AlarmType } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { CommandContext } from '../../command.js'
import { humanSize } from '../../output/text/numbers.js'
import { quoteForLocalShell as quote } from '../../runtime/suggested/suggested-command.js'
import type { CheckedPaths } from './checked-paths.js'
import { type FileFinding, okFileFinding, unmeasuredFileFinding } from './finding.js'
import { formatCommandOfOthers, readCluster } from './other-members.js'
import type { FileProblem } from './problems.js'
import { replaceArgs } from './recovery-steps.js'

export function* checkStartConditions(
  paths: CheckedPaths,
  { volumes, access, hasProxyDir }: MemberExamination,
): Iterable<FileFinding> {
  yield* volumes.length === 0 ? [unchecked('space')] : volumes.map(checkSpace)
  yield* access === undefined ? [unchecked('access')] : checkAccess(access)
  if (!hasProxyDir) return
  const proxyDir = path.join(paths.path, 'proxy')
  yield {
    step: 'access',
    result: 'failure',
    problem: 'proxyDirectory',
    seen: `${proxyDir} exists, so etcd fails with "both member and proxy directories exist"`,
    remedy: `rename it: mv ${quote(proxyDir)} ${quote(`${proxyDir}.old`)}`,
  }
}

const unchecked = (step: FileFinding['step']): FileFinding =>
  unmeasuredFileFinding(step, 'it cannot be checked on this system')

function checkSpace(volume: VolumeSpace): FileFinding {
  const { mountPoint, freeBytes, neededBytes } = volume
  const failure = (problem: FileProblem, state: string, remedy: string): FileFinding => {
    const seen = `the file system at ${mountPoint} ${state}`
    return { step: 'space', result: 'failure', problem, seen, remedy }
  }
  const enlarge = "or enlarge the file system; do not delete any of the member's files"
  if (volume.isReadOnly) {
    return failure(
      'readOnlyDisk',
      'is read-only, so etcd cannot start there',
      'if the kernel log shows no disk errors, make it writable: ' +
        `mount -o remount,rw ${quote(mountPoint)}`,
    )
  }
  if (volume.lacksInodes) {
    return failure(
      'noInodes',
      'has no free inodes, so etcd fails with "no space left on device"',
      `delete some other files, ${enlarge}`,
    )
  }
  if (freeBytes < neededBytes) {
    return failure(
      'fullDisk',
      `has ${humanSize(freeBytes)} free, but etcd needs ${humanSize(neededBytes)}; ` +
        'it fails with "no space left on device" when it starts, or at a later write',
      `free more than ${humanSize(neededBytes - freeBytes)}, ${enlarge}`,
    )
  }
  return okFileFinding('space', `${humanSize(freeBytes)} free at ${mountPoint}`)
}

function* checkAccess({ user, denied }: FileAccess): Iterable<FileFinding> {
  const { uid } = user
  const parents = denied.filter(({ role }) => role === 'parent')
  const [parent] = parents
  const [first, ...others] = denied.filter(({ role }) => role !== 'parent')
  if (first !== undefined) yield describeDenied([first, ...others], user)
  if (parent !== undefined) {
    const commands = parents.map((it) => {
      const who = it.uid === uid ? 'u' : it.gid === 0 ? 'o' : 'go'
      return `chmod ${who}+x ${quote(it.file)}`
    })
    yield {
      step: 'access',
      result: 'warning',
      problem: 'closedParent',
      seen:
        `${describeOwner(parent)}, so etcd fails with "permission denied" if it runs as ` +
        `user ${uid} and uses this path; a container that mounts the directory is not affected`,
      remedy: `let that user pass through it:${formatCommandLines(commands)}`,
    }
  }
  if (denied.length > 0) return
  const seen =
    uid === 0
      ? 'all files belong to root, so etcd must run as root'
      : `etcd can use the files if it runs as user ${uid}`
  yield okFileFinding('access', seen)
}

const describeOwner = ({ file, uid, mode }: OwnedFile): string =>
  `${file} is owned by user ${uid} and has mode ${mode.toString(8)}`

function describeDenied(
  denied: readonly [OwnedFile, ...OwnedFile[]],
  { uid, gid }: FileAccess['user'],
): FileFinding {
  const [first] = denied
  const effect =
    first.role === 'snapFile'
      ? 'ignores this Raft snapshot, and starts only if the WAL reaches back to an older state'
      : first.role === 'nextSegment'
        ? 'starts, but exits with "permission denied" when it needs a new WAL file'
        : 'fails with "permission denied"'
  // The commands are recursive, so they name only the outermost paths.
  const outermost = denied
    .map(({ file }) => file)
    .filter((file, _, all) => !all.some((other) => file.startsWith(other + path.sep)))
    .map(quote)
    .join(' ')
  const hasOtherOwner = denied.some((it) => it.uid !== uid)
  const hasWrongMode = denied.some(({ mode, needs }) => ((mode >> 6) & needs) !== needs)
  const commands = [
    hasOtherOwner && `chown -R ${uid}:${gid} ${outermost}`,
    hasWrongMode && `chmod -R u+rwX ${outermost}`,
  ]
  return {
    step: 'access',
    result: first.role === undefined ? 'failure' : 'warning',
    problem: hasOtherOwner ? 'wrongOwner' : 'wrongMode',
    seen:
      `${describeOwner(first)}; if etcd runs as user ${uid}, who owns files of this member, ` +
      `it ${effect}`,
    remedy: `give that user access:${formatCommandLines(commands.filter((it) => it !== false))}`,
  }
}

export function* checkAlarms({ alarms }: MemberExamination): Iterable<FileFinding> {
  const membersWith = (type: AlarmType): string =>
    alarms.flatMap((it) => (it.alarm === type ? hexId(it.memberId) : [])).join(', ')
  const corrupt = membersWith(AlarmType.CORRUPT)
  const noSpace = membersWith(AlarmType.NOSPACE)
  const doctor = 'start the member, and run `tsctl doctor` on the cluster'
  if (corrupt !== '') {
    yield {
      step: 'alarms',
      result: 'failure',
      problem: 'corrupt',
      seen: `the alarm CORRUPT is active for member ${corrupt}, so etcd refuses all writes`,
      remedy:
        `${doctor}, which compares the members; ` +
        'replace one that differs before you disarm the alarm',
    }
  }
  if (noSpace !== '') {
    yield {
      step: 'alarms',
      result: 'warning',
      problem: 'noSpace',
      seen: `the alarm NOSPACE is active for member ${noSpace}, so etcd refuses to store values`,
      remedy: `${doctor}, which prints how to free space and disarm the alarm`,
    }
  }
}

const formatRejoin = (replace: string): string =>
  `add it again; the command keeps its old files, and prints how to start it:\n  ${replace}`

/** Describes files that do not record their member's removal, which the running cluster shows. */
export function describeExclusion(
  ctx: CommandContext,
  paths: CheckedPaths,
  { cause, former, successor, members }: Exclusion,
): FileFinding {
  const local = successor ?? former
  const steps = formatRejoin(
    formatCommandOfOthers(replaceArgs(local, paths), { members, local }, ctx),
  )
  const event =
    cause === 'restore'
      ? 'the cluster was restored without these files, and has a new ID'
      : `the cluster no longer lists this member's ID ${hexId(former.id)}`
  const remedy =
    successor === undefined
      ? `if it should be a member, ${steps}`
      : `member ${hexId(successor.id)} has its peer URL now; if that member has its own ` +
        `files, use those\notherwise, ${steps}`
  const seen = `${event}, so the other members refuse it`
  return { step: 'members', result: 'failure', problem: 'removedMember', seen, remedy }
}

/** Returns a finding if the member was removed from its cluster, or may have been. */
export async function checkRemoval(
  ctx: CommandContext,
  paths: CheckedPaths,
  { membership, database }: MemberExamination,
): Promise<FileFinding[]> {
  if (membership?.removal === undefined) return []
  const cluster = await readCluster(ctx, paths, database)
  const replace = formatCommandOfOthers(replaceArgs(cluster.localRecord, paths), cluster, ctx)
  const steps = formatRejoin(replace)
  if (membership.removal === 'committed') {
    const seen = 'this member was removed from its cluster, so etcd exits at every start'
    const remedy = `if it should be a member, ${steps}`
    return [{ step: 'members', result: 'failure', problem: 'removedMember', seen, remedy }]
  }
  const seen =
    "the WAL ends before this member's removal is committed; " +
    'if the other members have committed it, etcd exits at every start'
  const list = formatCommandOfOthers(['member', 'list'], cluster, ctx)
  const remedy = `check whether it is a member: ${list}\nif it is not, but should be, ${steps}`
  return [{ step: 'members', result: 'failure', problem: 'removedMember', seen, remedy }]
}
