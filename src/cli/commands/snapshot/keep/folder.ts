// `SnapshotFolder` is the local folder or the prefix in a bucket that `snapshot save --keep` fills.

import path from 'node:path'
import { FileClaim } from '../../../../data/claim/file-claim.js'
import { parseS3Location, type S3Location } from '../../../../data/s3/location.js'
import {
  chooseSnapshotName,
  markerNameOf,
  parseSnapshotNames,
  type RotatedFile,
  type SnapshotOrigin,
} from '../../../../data/snapshot/rotation.js'
import type { FileHandle } from '../../../../platform/files/files.js'
import { hasErrorCode } from '../../../../platform/operating-error.js'
import { type CommandContext, CommandError } from '../../../command.js'
import { type UploadDeps, writeOrUpload } from '../upload.js'

export type FolderDeps = UploadDeps & Pick<CommandContext, 'clock'>

export interface SnapshotFolder {
  pathOf(name: string): string
  list(): Promise<RotatedFile[]>
  /**
   * Lets `fill` write a temporary file, stores that durably, and returns its name. A file that
   * `fill` has not finished never gets such a name, so later runs cannot count it as a good copy.
   */
  add(
    origin: SnapshotOrigin,
    fill: (handle: FileHandle, file: string) => Promise<void>,
  ): Promise<string>
  /** Protects a snapshot from all later runs. */
  mark(name: string): Promise<void>
  remove(name: string): Promise<void>
}

export function openSnapshotFolder(deps: FolderDeps, folder: string): Promise<SnapshotFolder> {
  const location = parseS3Location(folder)
  return location === undefined ? openLocalFolder(deps, folder) : openPrefix(deps, location)
}

async function openLocalFolder({ files, clock }: FolderDeps, dir: string): Promise<SnapshotFolder> {
  // The folder is not created, because it may be missing for want of a mounted volume.
  if (!(await files.stat(dir))?.isDirectory) {
    throw new CommandError(`--keep needs an existing folder, and ${dir} is not one`, {
      code: 'interrupted',
    })
  }
  const pathOf = (name: string): string => path.join(dir, name)
  return {
    pathOf,
    async list() {
      const entries = parseSnapshotNames(await files.list(dir))
      const stats = await Promise.all(entries.map(({ name }) => files.stat(pathOf(name))))
      return entries.filter((_, index) => stats[index]?.isFile)
    },
    async add(origin, fill) {
      const timeMs = clock.wall()
      // Every run for a cluster claims the same name, and so replaces what a killed run has left.
      const claimed = pathOf(`etcd-${origin.clusterId}-next.db`)
      await using claim = await FileClaim.acquire(claimed, { files, isLikeEtcdctl: true })
      await fill(claim.handle, claim.tempPath)
      const name = chooseSnapshotName(origin, timeMs, await files.list(dir))
      await claim.commit(name)
      return name
    },
    async mark(name) {
      const marker = await files.open(pathOf(markerNameOf(name)), 'create').catch((error) => {
        // An overlapping run has marked the file.
        if (!hasErrorCode(error, 'EEXIST')) throw error
      })
      await marker?.close()
      await files.syncDir(dir)
    },
    remove: (name) => files.remove(pathOf(name)),
  }
}

async function openPrefix(deps: FolderDeps, location: S3Location): Promise<SnapshotFolder> {
  const bucket = await deps.openBucket(location.bucket, location.endpoint)
  const prefix = location.objectName === '' ? '' : `${location.objectName}/`
  const query = location.endpoint === undefined ? '' : `?endpoint=${location.endpoint}`
  const pathOf = (name: string): string => `${bucket.name}/${prefix}${name}${query}`
  const listNames = async () =>
    (await bucket.list(prefix)).map(({ name }) => name.slice(prefix.length))
  return {
    pathOf,
    list: async () => parseSnapshotNames(await listNames()),
    async add(origin, fill) {
      const name = chooseSnapshotName(origin, deps.clock.wall(), await listNames())
      await writeOrUpload(deps, pathOf(name), async (file) => {
        await using handle = await deps.files.open(file, 'create')
        await fill(handle, file)
        if ((await listNames()).includes(name)) {
          throw new CommandError(`another run has saved ${pathOf(name)}`, { code: 'interrupted' })
        }
      })
      return name
    },
    mark: (name) => bucket.write(`${prefix}${markerNameOf(name)}`, new Uint8Array()),
    remove: (name) => bucket.remove([`${prefix}${name}`]),
  }
}
