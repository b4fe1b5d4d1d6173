// This module finds the members in the direct subfolders of a directory. Such a directory may be
// named by mistake: Debian's etcd uses /var/lib/etcd/default, and most guides name /var/lib/etcd.
import path from 'node:path'
import type { Files } from '../../../platform/files/files.js'
import { formatFileError, originalError } from '../../../platform/system-error.js'
import { DataDirError } from '../../../storage/errors.js'
import { segmentPaths } from '../../../storage/wal/segment.js'
import { lockDataDir, type StoppedMemberDeps } from '../../snapshot/member/stopped-member.js'

/** Returns the data directories of those members. A folder that cannot be read is left out. */
export async function findNestedMembers(dir: string, files: Files): Promise<string[]> {
  const names = (await files.list(dir).catch(ignoreFileError)) ?? []
  // The folder of the directory's own member is being replaced, whatever else it holds.
  const ownFolder = (await hasMember(dir, files)) ? 'member' : undefined
  const dataDirs: string[] = []
  for (const name of names.filter((it) => it !== ownFolder).sort()) {
    const dataDir = path.join(dir, name)
    if (await hasMember(dataDir, files)) dataDirs.push(dataDir)
  }
  return dataDirs
}

async function hasMember(dataDir: string, files: Files): Promise<boolean> {
  const memberDir = path.join(dataDir, 'member')
  if (await files.exists(path.join(memberDir, 'snap', 'db')).catch(ignoreFileError)) return true
  const segments = await segmentPaths(path.join(memberDir, 'wal'), files).catch(ignoreFileError)
  return Boolean(segments?.length)
}

/** Only an attempt to take the lock also finds a server in another container. */
export async function isInUse(dataDir: string, deps: StoppedMemberDeps): Promise<boolean> {
  try {
    const unlock = await lockDataDir(dataDir, { ...deps, assumesStopped: true })
    await unlock()
  } catch (error) {
    if (error instanceof DataDirError) return true
    ignoreFileError(error)
  }
  return false
}

function ignoreFileError(error: unknown): undefined {
  if (formatFileError(originalError(error)) === undefined) throw error
}
