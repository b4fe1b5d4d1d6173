// This module finds the files of a member that etcd's user cannot use. A directory does not record
// that user. It is taken to be an owner of the files other than root, which can use them all.
import type { Files } from '../../platform/files.js'
import { parseSegmentName } from '../../storage/wal/segment.js'

export interface OwnedFile {
  /** The path without symbolic links. */
  readonly file: string
  readonly uid: number
  readonly gid: number
  readonly mode: number
  /** The permission bits that etcd needs, such as 0o6 to read and write. */
  readonly needs: number
}

export interface FileAccess {
  /** The user as which etcd has to run. */
  readonly user: { readonly uid: number; readonly gid: number }
  /** The files that this user cannot use, outermost first. */
  readonly denied: readonly OwnedFile[]
}

const needs = { read: 0o4, readWrite: 0o6, all: 0o7 }

/** Returns undefined if the system has no file owners. */
export async function examineAccess(
  { dataDir, walDir }: { dataDir: string; walDir: string },
  files: Files,
): Promise<FileAccess | undefined> {
  const snapDir = `${dataDir}/member/snap`
  const list = async (dir: string, isUsed: (name: string) => boolean): Promise<string[]> =>
    ((await files.exists(dir)) ? await files.list(dir) : [])
      .filter(isUsed)
      .map((name) => `${dir}/${name}`)
  const snapFiles = await list(snapDir, (name) => /^[0-9a-f-]{33}\.snap$/.test(name))
  const walFiles = await list(
    walDir,
    (name) => /^[01]\.tmp$/.test(name) || !!parseSegmentName(name),
  )
  const groups = [
    { names: [dataDir, `${dataDir}/member`, snapDir, walDir], needs: needs.all },
    { names: [`${snapDir}/db`, ...walFiles], needs: needs.readWrite },
    { names: snapFiles.slice(-1), needs: needs.read },
  ]
  const owned: OwnedFile[] = []
  for (const group of groups) {
    for (const name of group.names) {
      const { posix, mode } = (await files.stat(name)) ?? {}
      if (posix === undefined || mode === undefined) continue
      const { uid, gid } = posix
      owned.push({ file: await files.realPath(name), uid, gid, mode, needs: group.needs })
    }
  }
  return owned.length === 0 ? undefined : assessAccess(owned)
}

/** Returns the first owner that can use all files, or else the first owner with what it cannot. */
export function assessAccess(owned: readonly OwnedFile[]): FileAccess {
  const results = owned
    .filter(({ uid }) => uid !== 0)
    .map(({ uid, gid }) => {
      // The user's groups are unknown, so it counts as a member of every group other than root's.
      const isInRootGroup = owned.some((it) => it.uid === uid && it.gid === 0)
      const denied = owned.filter((it) => {
        const shift = it.uid === uid ? 6 : it.gid !== 0 || isInRootGroup ? 3 : 0
        return ((it.mode >> shift) & it.needs) !== it.needs
      })
      return { user: { uid, gid }, denied }
    })
  const asRoot = { user: { uid: 0, gid: 0 }, denied: [] }
  return results.find(({ denied }) => denied.length === 0) ?? results[0] ?? asRoot
}
