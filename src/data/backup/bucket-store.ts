// bucket-store.ts: a backup in a bucket. objects.ts says how its files are kept there.

import type { FileHandle } from '../../platform/files.js'
import type { Bucket } from '../s3/bucket.js'
import { BucketError } from '../s3/errors.js'
import type { Upload } from '../s3/upload.js'
import { fileName, kindOf, nextNumber } from './file-names.js'
import { GrowingObject, type Uploading } from './growing-object.js'
import { ObjectReader } from './object-reader.js'
import { endSize, filesIn, origin, partName, type StoredParts } from './objects.js'
import { type GrowingFile, SecondWriterError, type Store, type StoredFile } from './store.js'

const pieceSize = 8 * 1024 * 1024

export class BucketStore implements Store {
  readonly name: string
  readonly syncsItself = true
  readonly #bucket: Bucket
  readonly #folder: string
  readonly #uploading: Uploading | undefined
  /** As the last listing had them. */
  #known: readonly StoredParts[] = []
  /** Files of changes that were written, the last one at the end. */
  readonly #written: GrowingObject[] = []
  #hasConditions = false

  /** Readers need no `uploading`. */
  constructor(bucket: Bucket, prefix: string, uploading?: Uploading) {
    this.name = prefix === '' ? bucket.name : `${bucket.name}/${prefix}`
    this.#bucket = bucket
    this.#folder = prefix === '' ? '' : `${prefix}/`
    this.#uploading = uploading
  }

  async list(): Promise<readonly StoredFile[]> {
    return (await this.#look('')).filter(({ name }) => name !== origin)
  }

  async open(name: string): Promise<FileHandle> {
    const look = (): Promise<StoredParts> => this.#partsOf(name)
    const known = this.#known.find((file) => file.name === name)
    return new ObjectReader(this.#bucket, known ?? (await look()), look)
  }

  async create(name: string): Promise<GrowingFile> {
    if (kindOf(name) !== 'changes') {
      return new UploadedFile(name, this.#bucket.upload(`${this.#folder}${name}`))
    }
    if (this.#uploading === undefined) throw new Error('open for reading only')
    const own = await this.#endWith(name)
    const file = new GrowingObject(this.#bucket, this.#folder, own, this.#uploading)
    this.#written.push(file)
    return file
  }

  async remove(name: string): Promise<void> {
    const file = (await this.#look(name)).find((one) => one.name === name)
    const [first, ...others] = (file?.all ?? []).map(({ object }) => object)
    // Parts without a beginning would look like damage.
    await this.#bucket.remove(others)
    if (first !== undefined) await this.#bucket.remove([first])
  }

  /** Where the last file of changes may still grow; undefined: its follower has stopped. */
  async openEnd(): Promise<string | undefined> {
    await this.list()
    const last = this.#lastChanges
    return last === undefined || last.isEnded ? undefined : partName(last.name, last.size)
  }

  /** Puts in order what a follower has left that was killed. */
  async tidy(): Promise<void> {
    await this.#bucket.abandonUploads(this.#folder)
    for (const file of this.#known) {
      const merged = file.all.filter(({ start }) => start > 0 && start < file.size)
      if (kindOf(file.name) !== 'changes' || merged.length === 0) continue
      const whole = this.#bucket.upload(`${this.#folder}${file.name}`)
      const handle = await this.open(file.name)
      for (let at = 0; at < file.size; at += pieceSize) {
        const piece = Buffer.alloc(Math.min(pieceSize, file.size - at))
        await whole.append([piece.subarray(0, await handle.read(piece, at))])
      }
      await whole.finish()
      await this.#bucket.remove(merged.map(({ object }) => object))
    }
  }

  /** Lets the next follower begin at once. */
  async close(): Promise<void> {
    await Promise.all(this.#written.map(({ settled }) => settled))
    const wall = this.#uploading?.clock.wall() ?? 0
    await this.#endWith(fileName(nextNumber(await this.list()), wall, 'changes'))
  }

  /** Those whose names begin so. */
  async #look(start: string): Promise<readonly StoredParts[]> {
    const found = filesIn(await this.#bucket.list(`${this.#folder}${start}`), this.#folder)
    if (start === '') this.#known = found
    return found
  }

  async #partsOf(name: string): Promise<StoredParts> {
    const found = (await this.#look(name)).find((file) => file.name === name)
    if (found !== undefined) return found
    throw new BucketError(`${this.name}/${name} is not there`, { code: 'ENOENT' })
  }

  /**
   * Ends the last file of changes and says which one follows. Who is late gets the name that was
   * said before: that file is his if nobody has begun it.
   */
  async #endWith(next: string): Promise<string> {
    const own = this.#written.findLast(({ sentSize }) => sentSize > 0)
    const last = this.#lastChanges
    const [file, size] = own ? [own.name, own.sentSize] : [last?.name ?? origin, last?.size ?? 0]
    const object = `${this.#folder}${partName(file, size)}`
    if (await this.#isMade(object, next)) {
      if (!this.#hasConditions && (await this.#isMade(object, ''))) {
        await this.#bucket.remove([object])
        const problem = 'lets a second writer overwrite what the first one wrote'
        const advice = 'a backup needs a server with conditional writes (If-None-Match)'
        throw new BucketError(`${this.#bucket.name} ${problem}: ${advice}`, { code: 'ENOTSUP' })
      }
      this.#hasConditions = true
      return next
    }
    const told = (await this.#bucket.read(object, 0, endSize)).toString()
    if (kindOf(told) === 'changes') return told
    throw new SecondWriterError(this.name)
  }

  get #lastChanges(): StoredParts | undefined {
    return this.#known.findLast(({ name }) => kindOf(name) === 'changes')
  }

  async #isMade(object: string, text: string): Promise<boolean> {
    try {
      await this.#bucket.write(object, Buffer.from(text), { isNew: true })
      return true
    } catch (error) {
      if (error instanceof BucketError && error.code === 'EEXIST') return false
      throw error
    }
  }
}

/** A file that is there when it is synced, which happens once. */
class UploadedFile implements GrowingFile {
  readonly name: string
  size = 0
  readonly #upload: Upload
  #isThere = false

  constructor(name: string, upload: Upload) {
    this.name = name
    this.#upload = upload
  }

  async append(parts: readonly Uint8Array[]): Promise<void> {
    await this.#upload.append(parts)
    for (const { length } of parts) this.size += length
  }

  async sync(): Promise<void> {
    await this.#upload.finish()
    this.#isThere = true
  }

  async close(): Promise<void> {
    if (!this.#isThere) await this.#upload.abandon()
  }
}
