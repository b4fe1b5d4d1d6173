// This module claims a snapshot file with the names and error texts of etcdctl, which writes
// FILE.part and renames it to FILE when it is complete.
import path from 'node:path'
import type { FileHandle } from '../../../platform/files/files.js'
import { formatSystemError } from '../../../platform/system-error.js'
import { FileClaim } from '../../claim/file-claim.js'
import { ClaimError, type TargetOptions } from '../../claim/target.js'
import { SnapshotError } from '../errors.js'

const partSuffix = '.part'

/** Lets `write` fill the partial file, and commits it. If this rejects, that file was removed. */
export async function writeThroughPartFile<T>(
  target: string,
  options: TargetOptions,
  write: (handle: FileHandle, partFile: string) => Promise<T>,
): Promise<T> {
  await using claim = await claimSnapshotFile(target, options)
  const result = await write(claim.handle, claim.tempPath)
  await claim.commit().catch((error: unknown) => {
    const isRename = Object(error).syscall === 'rename'
    throw toSnapshotError(target, isRename ? 'rename' : 'sync', error)
  })
  return result
}

/** Throws unless a snapshot can be saved as `target`, for a caller that has to read much first. */
export async function checkSnapshotTarget(target: string, options: TargetOptions): Promise<void> {
  await (await claimSnapshotFile(target, options)).release()
}

function claimSnapshotFile(target: string, options: TargetOptions): Promise<FileClaim> {
  const etcdctlRules = { unlockedSuffix: partSuffix, isLikeEtcdctl: true }
  return FileClaim.acquire(target, { ...options, ...etcdctlRules }).catch((error: unknown) => {
    throw toSnapshotError(target, 'open', error)
  })
}

export function toSnapshotError(
  target: string,
  syscall: 'open' | 'sync' | 'rename',
  cause: unknown,
): SnapshotError {
  if (cause instanceof ClaimError) return describeRefusal(target, cause)
  const partFile = `${target}${partSuffix}`
  const paths = syscall === 'rename' ? `${partFile} ${target}` : partFile
  const reason = formatSystemError(syscall, paths, cause)
  const messages = {
    open: `could not open ${partFile} (${reason})`,
    sync: `could not fsync snapshot: ${reason}`,
    rename: `could not rename ${partFile} to ${target} (${reason})`,
  }
  return new SnapshotError(messages[syscall], { cause })
}

function describeRefusal(target: string, cause: ClaimError): SnapshotError {
  switch (cause.refusal) {
    case 'isFolder': {
      // etcdctl fails at the rename, and scripts may match its message.
      const { message } = toSnapshotError(target, 'rename', { code: 'EISDIR' })
      const name = path.join(target, 'snapshot.db')
      const hint = `${target} is a folder; specify a file name, such as ${name}`
      return new SnapshotError(message, { cause, hint })
    }
    case 'isSpecial': {
      const problem = `${cause.message}, and saving would replace it with one`
      const advice = `to write into a pipe or device, use: snapshot save - > ${target}`
      return new SnapshotError(`${problem}; ${advice}`, { cause })
    }
    case 'inUse': {
      const problem = `nothing was saved: ${cause.message}`
      return new SnapshotError(`${problem}; give each run its own file`, { cause })
    }
    default:
      return new SnapshotError(cause.message, { cause })
  }
}
