// This module provides the two places of a simulated backup, a folder and a bucket, behind one
// interface through which the simulation copies and damages their contents.
import { BucketStore } from '../../../src/data/backup/store/bucket-store.js'
import type { StoreDeps } from '../../../src/data/backup/store/open-store.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { FakeBucket, noBucket } from '../../support/s3/fake-bucket.js'
import type { SimulatedProcess } from './process.js'

/** The files of a folder or the objects of a bucket, by name. */
export type Contents = ReadonlyMap<string, Buffer>

export interface Storage {
  /** The location, as it is given on the command line. */
  readonly path: string
  /** Returns the access of one process, or immediate access if there is none. */
  access(process?: SimulatedProcess): StoreDeps
  names(): Promise<string[]>
  read(name: string): Promise<Buffer | undefined>
  /** Replaces the bytes of a file in place, or removes it if `content` is undefined. */
  write(name: string, content: Buffer | undefined): Promise<void>
}

export async function createFolder(contents: Contents = new Map()): Promise<Storage> {
  const files = new FakeFiles({ random: () => 0 })
  const path = '/backup'
  await files.makeDir(path)
  let processCount = 0
  const folder: Storage = {
    path,
    access(process) {
      if (process === undefined) return { files, openBucket: noBucket }
      return { files: process.own(inContainer(files, processCount++)), openBucket: noBucket }
    },
    names: () => files.list(path),
    read: (name) => files.readFile(`${path}/${name}`).catch(() => undefined),
    async write(name, content) {
      const file = `${path}/${name}`
      if (content === undefined) return files.remove(file)
      await using handle = await files.open(file, (await files.exists(file)) ? 'write' : 'create')
      await handle.write([content], 0)
      await handle.truncate(content.length)
    },
  }
  for (const [name, content] of contents) await folder.write(name, content)
  return folder
}

/** Returns the files as a container sees them, in which no other process is visible. */
function inContainer(files: FakeFiles, number: number): FakeFiles {
  const readFile = async (file: string): Promise<Buffer> => {
    if (file.endsWith('/boot_id')) return Buffer.from(`boot-${number}`)
    return file.startsWith('/proc/') ? Buffer.from('1 (tsctl) R') : files.readFile(file)
  }
  return new Proxy(files, {
    get: (_, name) => (name === 'readFile' ? readFile : Reflect.get(files, name)?.bind(files)),
  })
}

export async function createBucket(): Promise<Storage> {
  const fake = new FakeBucket({ random: () => 0 })
  const { objects } = fake
  const prefix = 'prod'
  return {
    path: `s3://fake/${prefix}`,
    access(process) {
      const bucket = process?.own(fake.newClient()) ?? fake.newClient()
      // Snapshots and indexes are opened by their URL.
      const open = (url: string) => new BucketStore(bucket, prefix).open(url.replace(/.*\//, ''))
      const files = Object.assign(new FakeFiles({ random: () => 0 }), { open })
      return { files, openBucket: async () => bucket }
    },
    names: async () => [...objects.keys()].map((key) => key.slice(prefix.length + 1)).sort(),
    read: async (name) => objects.get(`${prefix}/${name}`),
    async write(name, content) {
      if (content === undefined) objects.delete(`${prefix}/${name}`)
      else objects.set(`${prefix}/${name}`, content)
    },
  }
}

/** Returns `access` with buckets in which each listing and upload first waits for `wait`. */
export const stallable = (access: StoreDeps, wait: () => Promise<void>): StoreDeps => ({
  ...access,
  async openBucket(name) {
    const bucket = await access.openBucket(name)
    return {
      ...bucket,
      list: (...args) => wait().then(() => bucket.list(...args)),
      write: (...args) => wait().then(() => bucket.write(...args)),
    }
  },
})

/** Copies the contents one by one, as rsync or rclone does, and waits before each with `pause`. */
export async function copyContents(
  storage: Storage,
  pause?: () => Promise<void>,
): Promise<Contents> {
  const contents = new Map<string, Buffer>()
  for (const name of await storage.names()) {
    await pause?.()
    const content = await storage.read(name)
    if (content !== undefined) contents.set(name, content)
  }
  return contents
}
