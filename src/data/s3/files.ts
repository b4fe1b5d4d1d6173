// files.ts: what is in buckets, as files to read. s3://BUCKET/NAME is an object of exactly that
// name, or else the folder of those whose names go on behind a slash.
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { FileHandle, FileStat, Files } from '../../platform/files.js'
import type { Random } from '../../platform/random.js'
import type { Bucket, StoredObject } from './bucket.js'
import { BucketError } from './errors.js'
import { ObjectFile } from './object-file.js'
import { bucketPlace } from './place.js'

interface Parts {
  /** Of this machine. */
  readonly files: Files
  readonly random: Random
  bucket(name: string, endpoint?: string): Promise<Bucket>
}

interface Opened {
  readonly object: ObjectFile
  userCount: number
}

export class BucketFiles implements Files {
  readonly #parts: Parts
  /** By their names: some read the same file in two passes at once, and it is fetched once. */
  readonly #opened = new Map<string, Promise<Opened>>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async open(file: string): Promise<FileHandle> {
    const opening = this.#opened.get(file) ?? this.#open(file)
    this.#opened.set(file, opening)
    const opened = await opening.catch((error) => {
      this.#opened.delete(file)
      throw error
    })
    opened.userCount++
    const { object } = opened
    const close = async (): Promise<void> => {
      if (--opened.userCount > 0) return
      this.#opened.delete(file)
      await object.close()
    }
    return {
      read: (buffer, position) => object.read(buffer, position),
      size: () => object.size(),
      sync: async () => undefined,
      close,
      [Symbol.asyncDispose]: close,
      write: refused,
      truncate: refused,
    }
  }

  async #open(file: string): Promise<Opened> {
    const { bucket, name } = await this.#at(file)
    const found = await objectIn(bucket, name)
    if (found === undefined) throw new BucketError(`${file} is not there`, { code: 'ENOENT' })
    const { files, random } = this.#parts
    const cacheName = path.join(tmpdir(), `tsctl-object-${random.bytes(8).toString('hex')}`)
    const cache = await files.open(cacheName, 'create')
    // Nobody else finds it, and it is gone with this process, whatever ends that.
    await files.remove(cacheName)
    const { size: sizeBytes, tag } = found
    const read = (from: number, to: number): Promise<Buffer> => bucket.read(name, from, to, tag)
    return { object: new ObjectFile({ sizeBytes, read, cache }), userCount: 0 }
  }

  async readFile(file: string): Promise<Buffer> {
    await using handle = await this.open(file)
    const content = Buffer.alloc(await handle.size())
    await handle.read(content, 0)
    return content
  }

  async list(file: string): Promise<string[]> {
    const { bucket, name } = await this.#at(file)
    const folder = name === '' ? '' : `${name}/`
    const names = (await bucket.list(folder)).map((object) => object.name.slice(folder.length))
    // Consoles make an object for the folder itself.
    return names.filter((own) => own !== '')
  }

  async stat(file: string): Promise<FileStat | undefined> {
    const { bucket, name } = await this.#at(file)
    const found = await objectIn(bucket, name)
    if (found === undefined && (await this.list(file)).length === 0) return undefined
    const isFile = found !== undefined
    return { isFile, isDirectory: !isFile, size: found?.size ?? 0, mode: 0o400, inode: 0n }
  }

  async exists(file: string): Promise<boolean> {
    return (await this.stat(file)) !== undefined
  }

  async realPath(file: string): Promise<string> {
    return file
  }

  readonly makeDir = refused
  readonly rename = refused
  readonly remove = refused
  readonly syncDir = refused

  async #at(file: string): Promise<{ bucket: Bucket; name: string }> {
    const place = bucketPlace(file)
    if (place === undefined) throw new Error(`${file} is not in a bucket`)
    return { bucket: await this.#parts.bucket(place.bucket, place.endpoint), name: place.name }
  }
}

const objectIn = async (bucket: Bucket, name: string): Promise<StoredObject | undefined> =>
  name === '' ? undefined : bucket.stat(name)

async function refused(): Promise<never> {
  const problem = 'a bucket can only be written to by `snapshot save` and `backup follow`'
  throw new BucketError(problem, { code: 'ENOTSUP' })
}
