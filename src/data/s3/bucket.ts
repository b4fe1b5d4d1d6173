// bucket.ts: the objects of one S3 bucket, at AWS or wherever else somebody speaks its protocol.
import { BucketError } from './errors.js'
import { type Answer, type BucketRequest, type BucketSettings, fieldIn, send } from './request.js'
import { sha256 } from './signature.js'
import { markHeader, Upload } from './upload.js'

export interface StoredObject {
  readonly name: string
  readonly size: number
  /** Of its content, as stat() tells it. */
  readonly tag?: string | undefined
}

/** Every failure is a BucketError. */
export interface Bucket {
  /** What a message calls it: s3://BUCKET */
  readonly name: string
  /** Those whose names begin so, up to the next slash, in byte order. */
  list(prefix: string): Promise<readonly StoredObject[]>
  stat(name: string): Promise<StoredObject | undefined>
  /**
   * Bytes from `from` up to `to` or the end; fails with the code ENOENT when it is not there, and
   * with ESTALE when its content is not the one of that tag any more.
   */
  read(name: string, from: number, to: number, tag?: string): Promise<Buffer>
  /** With `isNew` it fails with the code EEXIST when there is such an object. */
  write(name: string, content: Uint8Array, options?: { isNew?: boolean }): Promise<void>
  /** For what is too large for one request, or not known as a whole yet. */
  upload(name: string): Upload
  /** What is not there is no error. */
  remove(names: readonly string[]): Promise<void>
  /** Frees what was sent for uploads that nobody will finish: of the objects that list() has. */
  abandonUploads(prefix: string): Promise<void>
}

/** Nothing is asked before the first call. */
export const openBucket = (bucket: string, settings: BucketSettings): Bucket =>
  new S3Bucket(bucket, settings)

/** At a time; more would only wait for each other. */
const removalsMax = 16

class S3Bucket implements Bucket {
  readonly name: string
  readonly #bucket: string
  readonly #settings: BucketSettings
  /** Tells our own objects from those of others. */
  readonly #writer: string

  constructor(bucket: string, settings: BucketSettings) {
    this.name = `s3://${bucket}`
    this.#bucket = bucket
    this.#settings = settings
    this.#writer = settings.random.bytes(8).toString('hex')
  }

  async list(prefix: string): Promise<StoredObject[]> {
    const found: StoredObject[] = []
    const query = { 'list-type': '2', prefix, delimiter: '/' }
    const next = { 'continuation-token': 'NextContinuationToken' }
    for await (const xml of this.#pages({ query, next, right: 'ListBucket' })) {
      for (const [, entry = ''] of xml.matchAll(/<Contents>(.*?)<\/Contents>/gs)) {
        found.push({ name: fieldIn(entry, 'Key') ?? '', size: Number(fieldIn(entry, 'Size')) })
      }
    }
    // Not all servers keep to the order of bytes.
    const sorted = found.map((object) => ({ object, key: Buffer.from(object.name) }))
    return sorted.sort((a, b) => Buffer.compare(a.key, b.key)).map(({ object }) => object)
  }

  async stat(name: string): Promise<StoredObject | undefined> {
    const { status, headers } = await this.#head(name)
    if (status === 404) return undefined
    const tag = headers.get('etag') ?? undefined
    return { name, size: Number(headers.get('content-length')), tag }
  }

  async read(name: string, from: number, to: number, tag?: string): Promise<Buffer> {
    if (from >= to) return Buffer.alloc(0)
    const headers = { range: `bytes=${from}-${to - 1}`, ...(tag && { 'if-match': tag }) }
    const request = { method: 'GET', name, headers, right: 'GetObject' } as const
    const { status, body } = await this.#send(request, [200, 206, 404, 412, 416])
    if (status === 412) {
      const problem = `${this.name}/${name} was overwritten while it was read: try again`
      throw new BucketError(problem, { code: 'ESTALE' })
    }
    if (status === 404) {
      throw new BucketError(`${this.name}/${name} is not there`, { code: 'ENOENT' })
    }
    if (status === 416) return Buffer.alloc(0)
    // Not all servers know ranges.
    return status === 200 ? body.subarray(from, to) : body
  }

  async write(
    name: string,
    content: Uint8Array,
    { isNew = false }: { isNew?: boolean } = {},
  ): Promise<void> {
    const request = { method: 'PUT', name, body: content, right: 'PutObject' } as const
    if (!isNew) return void (await this.#send(request, [200]))
    const mark = `${this.#writer}-${sha256(content)}`
    const headers = { 'if-none-match': '*', [markHeader]: mark }
    const { status } = await this.#send({ ...request, headers }, [200, 412])
    if (status === 200) return
    // An earlier try may have been carried out, although no answer said so.
    if (await this.hasMark(name, mark)) return
    throw new BucketError(`${this.name}/${name} is there already`, { code: 'EEXIST' })
  }

  async hasMark(name: string, mark: string): Promise<boolean> {
    return (await this.#head(name)).headers.get(markHeader) === mark
  }

  upload(name: string): Upload {
    const mark = this.#settings.random.bytes(8).toString('hex')
    return new Upload(this, { name, mark }, (request, expected) => this.#send(request, expected))
  }

  async remove(names: readonly string[]): Promise<void> {
    const left = [...names]
    const removeOne = async (): Promise<void> => {
      for (let name = left.shift(); name !== undefined; name = left.shift()) {
        await this.#send({ method: 'DELETE', name, right: 'DeleteObject' }, [200, 204, 404])
      }
    }
    await Promise.all(Array.from({ length: Math.min(removalsMax, left.length) }, removeOne))
  }

  async abandonUploads(prefix: string): Promise<void> {
    const found: [name: string, uploadId: string][] = []
    // Those of the whole bucket: MinIO takes a prefix for the whole name of an object.
    const query = { uploads: '' }
    const next = { 'key-marker': 'NextKeyMarker', 'upload-id-marker': 'NextUploadIdMarker' }
    for await (const xml of this.#pages({ query, next, right: 'ListBucketMultipartUploads' })) {
      for (const [, entry = ''] of xml.matchAll(/<Upload>(.*?)<\/Upload>/gs)) {
        const name = fieldIn(entry, 'Key') ?? ''
        if (name.startsWith(prefix) && !name.slice(prefix.length).includes('/')) {
          found.push([name, fieldIn(entry, 'UploadId') ?? ''])
        }
      }
    }
    for (const [name, uploadId] of found) {
      const right = 'AbortMultipartUpload'
      await this.#send({ method: 'DELETE', name, query: { uploadId }, right }, [200, 204, 404])
    }
  }

  /** Of a listing. `next` says which fields of a page tell where the next one begins. */
  async *#pages({ query, next, right }: Listing): AsyncGenerator<string> {
    for (let marks = {}; ; ) {
      const request = { method: 'GET', query: { ...query, ...marks }, right } as const
      const xml = (await this.#send(request, [200])).body.toString()
      yield xml
      if (fieldIn(xml, 'IsTruncated') !== 'true') return
      const told = Object.entries(next).map(([name, field]) => [name, fieldIn(xml, field) ?? ''])
      marks = Object.fromEntries(told)
    }
  }

  async #head(name: string): Promise<Answer> {
    const request = { name, right: 'GetObject' } as const
    const head = () => this.#send({ ...request, method: 'HEAD' }, [200, 404])
    try {
      return await head()
    } catch (error) {
      if (error instanceof BucketError && error.isPassing) throw error
      // Only the refusal of a GET has words. Credentials may have been renewed meanwhile.
      const headers = { range: 'bytes=0-0' }
      await this.#send({ ...request, method: 'GET', headers }, [200, 206, 404, 416])
      return head()
    }
  }

  #send(request: BucketRequest, expected: readonly number[]): Promise<Answer> {
    return send(this.#bucket, this.#settings, request, expected)
  }
}

interface Listing {
  query: Readonly<Record<string, string>>
  next: Readonly<Record<string, string>>
  right: string
}
