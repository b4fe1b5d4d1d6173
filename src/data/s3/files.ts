// `BucketFiles` exposes S3 objects through the `Files` interface, for reading only.
// `s3://BUCKET/NAME` is the object with exactly that name or, if there is none, the folder of
// objects whose names start with `NAME/`. With a trailing slash, the folder takes precedence.
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { FileHandle, FileStat, Files } from '../../platform/files/files.js'
import type { Random } from '../../platform/random.js'
import type { Bucket, StoredObject } from './bucket.js'
import { BucketError, ignoreDenial, isDenied } from './errors.js'
import { parseS3Location } from './location.js'
import { ObjectFile } from './object-file.js'

interface BucketFilesDeps {
  /** The local file system, which holds the download cache. */
  readonly files: Files
  readonly random: Random
  bucket(name: string, endpoint?: string): Promise<Bucket>
}

interface OpenObject {
  readonly object: ObjectFile
  refCount: number
}

export class BucketFiles implements Files {
  readonly #deps: BucketFilesDeps
  /**
   * The open objects by URL. Some callers read a file in two concurrent passes, and sharing the
   * entry downloads it only once.
   */
  readonly #openObjects = new Map<string, Promise<OpenObject>>()

  constructor(deps: BucketFilesDeps) {
    this.#deps = deps
  }

  async open(file: string): Promise<FileHandle> {
    const opening = this.#openObjects.get(file) ?? this.#open(file)
    this.#openObjects.set(file, opening)
    const entry = await opening.catch((error) => {
      this.#openObjects.delete(file)
      throw error
    })
    entry.refCount++
    const { object } = entry
    const close = async (): Promise<void> => {
      if (--entry.refCount > 0) return
      this.#openObjects.delete(file)
      await object.close()
    }
    return {
      read: (buffer, position) => object.read(buffer, position),
      size: () => object.size(),
      sync: async () => undefined,
      close,
      [Symbol.asyncDispose]: close,
      write: rejectWrite,
      truncate: rejectWrite,
    }
  }

  async #open(file: string): Promise<OpenObject> {
    const { bucket, name } = await this.#resolve(file)
    const storedObject = await statObject(bucket, name)
    if (storedObject === undefined)
      throw new BucketError(`${file} does not exist`, { code: 'ENOENT' })
    const { files, random } = this.#deps
    const cacheName = path.join(tmpdir(), `tsctl-object-${random.bytes(8).toString('hex')}`)
    const cache = await files.open(cacheName, 'create')
    // Unlink the cache file at once, so that no other process can open it and it disappears however
    // this process exits.
    await files.remove(cacheName)
    const { size: sizeBytes, etag } = storedObject
    const read = (from: number, to: number): Promise<Buffer> => bucket.read(name, from, to, etag)
    return { object: new ObjectFile({ sizeBytes, read, cache }), refCount: 0 }
  }

  async readFile(file: string): Promise<Buffer> {
    await using handle = await this.open(file)
    const content = Buffer.alloc(await handle.size())
    await handle.read(content, 0)
    return content
  }

  async list(file: string): Promise<string[]> {
    const { bucket, name } = await this.#resolve(file)
    const folder = name === '' ? '' : `${name}/`
    const names = (await bucket.list(folder)).map((object) => object.name.slice(folder.length))
    // S3 web consoles create a placeholder object for the folder itself.
    return names.filter((entryName) => entryName !== '')
  }

  async stat(file: string): Promise<FileStat | undefined> {
    const { bucket, name, hasTrailingSlash } = await this.#resolve(file)
    if (hasTrailingSlash && (await isListableFolder(bucket, name))) return folderStat
    let storedObject: StoredObject | undefined
    try {
      storedObject = await statObject(bucket, name)
    } catch (error) {
      if (!isDenied(error)) throw error
      // A key that is limited to `prod/*` may not look at the names `prod` and `prod@14:05`. Both
      // can then only refer to the folder, and the second is not the name of a file.
      if (await isListableFolder(bucket, name)) return folderStat
      const atIndex = name.lastIndexOf('@')
      if (atIndex > 0 && (await isListableFolder(bucket, name.slice(0, atIndex)))) return undefined
      throw error
    }
    if (storedObject === undefined)
      return (await this.list(file)).length > 0 ? folderStat : undefined
    return { ...folderStat, isFile: true, isDirectory: false, size: storedObject.size }
  }

  async exists(file: string): Promise<boolean> {
    return (await this.stat(file)) !== undefined
  }

  async realPath(file: string): Promise<string> {
    return file
  }

  readonly makeDir = rejectWrite
  readonly rename = rejectWrite
  readonly remove = rejectWrite
  readonly syncDir = rejectWrite

  async #resolve(
    file: string,
  ): Promise<{ bucket: Bucket; name: string; hasTrailingSlash: boolean }> {
    const location = parseS3Location(file)
    if (location === undefined) throw new Error(`internal error: ${file} is not in a bucket`)
    return {
      bucket: await this.#deps.bucket(location.bucket, location.endpoint),
      name: location.objectName,
      hasTrailingSlash: location.hasTrailingSlash,
    }
  }
}

const folderStat: FileStat = { isFile: false, isDirectory: true, size: 0, mode: 0o400, inode: 0n }

async function isListableFolder(bucket: Bucket, name: string): Promise<boolean> {
  const objects = await bucket.list(name === '' ? '' : `${name}/`).catch(ignoreDenial)
  return objects !== undefined && objects.length > 0
}

const statObject = async (bucket: Bucket, name: string): Promise<StoredObject | undefined> =>
  name === '' ? undefined : bucket.stat(name)

async function rejectWrite(): Promise<never> {
  const problem = 'a bucket can only be written to by `snapshot save` and `backup follow`'
  throw new BucketError(problem, { code: 'ENOTSUP' })
}
