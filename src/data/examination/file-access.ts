// This module finds the files of a member that etcd's user cannot use. A directory does not record
// that user. It is taken to be an owner of the files other than root, which can use them all.
import path from 'node:path'
import { absolutePath } from '../../platform/files/absolute-path.js'
import type { Files } from '../../platform/files/files.js'
import { parseSegmentName } from '../../storage/wal/segment.js'

export interface OwnedFile {
  /** The path without symbolic links. */
  readonly file: string
  readonly uid: number
  readonly gid: number
  readonly mode: number
  /** The permission bits that etcd needs, such as 0o6 to read and write. */
  readonly needs: number
  /**
   * Set if etcd can start without access. A `parent` directory is not on the path of a container,
   * an older Raft snapshot can replace a `snapFile`, and the `nextSegment` is needed only later.
   */
  readonly role?: 'parent' | 'snapFile' | 'nextSegment'
}

export interface FileAccess {
  /** The user as which etcd has to run. */
  readonly user: { readonly uid: number; readonly gid: number }
  /** The files that this user cannot use, outermost first. */
  readonly denied: readonly OwnedFile[]
}

const needs = { search: 0o1, write: 0o2, read: 0o4, readWrite: 0o6, all: 0o7 }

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
  const segments = await list(walDir, (name) => !!parseSegmentName(name))
  const nextSegments = await list(walDir, (name) => /^[01]\.tmp$/.test(name))
  const dirs = [dataDir, `${dataDir}/member`, snapDir, walDir]
  const groups: ({ names: string[] } & Pick<OwnedFile, 'needs' | 'role'>)[] = [
    { names: dirs, needs: needs.all },
    { names: [`${snapDir}/db`, ...segments], needs: needs.readWrite },
    // etcd tests each directory by writing this file.
    { names: dirs.map((dir) => `${dir}/.touch`), needs: needs.write },
    { names: snapFiles.slice(-1), needs: needs.read, role: 'snapFile' },
    { names: nextSegments, needs: needs.write, role: 'nextSegment' },
    { names: await listParents(dirs, files), needs: needs.search, role: 'parent' },
  ]
  const owned: OwnedFile[] = []
  for (const { names, ...group } of groups) {
    for (const name of names) {
      const { posix, mode } = (await files.stat(name)) ?? {}
      if (posix === undefined || mode === undefined) continue
      const { uid, gid } = posix
      owned.push({ file: await files.realPath(name), uid, gid, mode, ...group })
    }
  }
  return owned.length === 0 ? undefined : assessAccess(owned)
}

/** Returns the other directories on the way to `dirs`, before and behind symbolic links. */
async function listParents(dirs: readonly string[], files: Files): Promise<string[]> {
  const own = new Set<string>()
  const parents = new Set<string>()
  const addParents = async (name: string): Promise<void> => {
    const parent = path.dirname(name)
    if (parent === name) return
    await addParents(parent)
    const real = await files.realPath(parent)
    if (real !== parent) await addParents(real)
    parents.add(real)
  }
  for (const dir of dirs) {
    if (!(await files.exists(dir))) continue
    const real = await files.realPath(dir)
    own.add(real)
    await addParents(absolutePath(dir))
    await addParents(real)
  }
  return [...parents].filter((dir) => !own.has(dir))
}

/** Returns the first owner that can use all files, or else the first owner with what it cannot. */
export function assessAccess(owned: readonly OwnedFile[]): FileAccess {
  const ownFiles = owned.filter(({ role }) => role !== 'parent')
  const results = ownFiles
    .filter(({ uid }) => uid !== 0)
    .map(({ uid, gid }) => {
      // The user's groups are unknown, so it counts as a member of every group other than root's.
      const isInRootGroup = ownFiles.some((it) => it.uid === uid && it.gid === 0)
      const denied = owned.filter((it) => {
        const shift = it.uid === uid ? 6 : it.gid !== 0 || isInRootGroup ? 3 : 0
        return ((it.mode >> shift) & it.needs) !== it.needs
      })
      return { user: { uid, gid }, denied }
    })
  const asRoot = { user: { uid: 0, gid: 0 }, denied: [] }
  return (
    results.find(({ denied }) => denied.length === 0) ??
    results.find(({ denied }) => denied.every(({ role }) => role !== undefined)) ??
    results[0] ??
    asRoot
  )
}
