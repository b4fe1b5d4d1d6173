// bucket.ts: the objects of one S3 bucket, at AWS or wherever else somebody speaks its protocol.
import { BucketError } from './errors.js'
import {
  type BucketRequest,
  type BucketResponse,
  type BucketSettings,
  sendRequest,
  xmlField,
} from './request.js'
import { sha256 } from './signature.js'
import { markerHeader, Upload } from './upload.js'

export interface StoredObject {
  readonly name: string
  readonly size: number
  /** Of its content, as stat() tells it. */
  readonly etag?: string | undefined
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
  read(name: string, from: number, to: number, etag?: string): Promise<Buffer>
  /** With `isNew` it fails with the code EEXIST when there is such an object. */
  write(name: string, content: Uint8Array, options?: { ifAbsent?: boolean }): Promise<void>
  /** For what is too large for one request, or not known as a whole yet. */
  upload(name: string): Upload
  /** What is not there is no error. */
  remove(names: readonly string[]): Promise<void>
  /** Frees what was sent for uploads that nobody will finish: of the objects that list() has. */
  abortUploads(prefix: string): Promise<void>
}

/** Nothing is asked before the first call. */
export const openBucket = (bucket: string, settings: BucketSettings): Bucket =>
  new S3Bucket(bucket, settings)

/** At a time; more would only wait for each other. */
const concurrentDeletesMax = 16

class S3Bucket implements Bucket {
  readonly name: string
  readonly #bucket: string
  readonly #settings: BucketSettings
  /** Tells our own objects from those of others. */
  readonly #writerId: string

  constructor(bucket: string, settings: BucketSettings) {
    this.name = `s3://${bucket}`
    this.#bucket = bucket
    this.#settings = settings
    this.#writerId = settings.random.bytes(8).toString('hex')
  }

  async list(prefix: string): Promise<StoredObject[]> {
    const objects: StoredObject[] = []
    const query = { 'list-type': '2', prefix, delimiter: '/' }
    const cursorFields = { 'continuation-token': 'NextContinuationToken' }
    for await (const xml of this.#listPages({ query, cursorFields, permission: 'ListBucket' })) {
      for (const [, entry = ''] of xml.matchAll(/<Contents>(.*?)<\/Contents>/gs)) {
        objects.push({ name: xmlField(entry, 'Key') ?? '', size: Number(xmlField(entry, 'Size')) })
      }
    }
    // Not all servers keep to the order of bytes.
    const sorted = objects.map((object) => ({ object, key: Buffer.from(object.name) }))
    return sorted.sort((a, b) => Buffer.compare(a.key, b.key)).map(({ object }) => object)
  }

  async stat(name: string): Promise<StoredObject | undefined> {
    const { status, headers } = await this.#head(name)
    if (status === 404) return undefined
    const etag = headers.get('etag') ?? undefined
    return { name, size: Number(headers.get('content-length')), etag }
  }

  async read(name: string, from: number, to: number, etag?: string): Promise<Buffer> {
    if (from >= to) return Buffer.alloc(0)
    const headers = { range: `bytes=${from}-${to - 1}`, ...(etag && { 'if-match': etag }) }
    const request = { method: 'GET', name, headers, permission: 'GetObject' } as const
    const { status, body } = await this.#send(request, [200, 206, 404, 412, 416])
    if (status === 412) {
      const problem = `${this.name}/${name} was overwritten while it was read: try again`
      throw new BucketError(problem, { code: 'ESTALE' })
    }
    if (status === 404) {
      throw new BucketError(`${this.name}/${name} does not exist`, { code: 'ENOENT' })
    }
    if (status === 416) return Buffer.alloc(0)
    // Not all servers know ranges.
    return status === 200 ? body.subarray(from, to) : body
  }

  async write(
    name: string,
    content: Uint8Array,
    { ifAbsent = false }: { ifAbsent?: boolean } = {},
  ): Promise<void> {
    const request = { method: 'PUT', name, body: content, permission: 'PutObject' } as const
    if (!ifAbsent) return void (await this.#send(request, [200]))
    const marker = `${this.#writerId}-${sha256(content)}`
    const headers = { 'if-none-match': '*', [markerHeader]: marker }
    const { status } = await this.#send({ ...request, headers }, [200, 412])
    if (status === 200) return
    // An earlier try may have been carried out, although no answer said so.
    if (await this.hasMarker(name, marker)) return
    throw new BucketError(`${this.name}/${name} already exists`, { code: 'EEXIST' })
  }

  async hasMarker(name: string, marker: string): Promise<boolean> {
    return (await this.#head(name)).headers.get(markerHeader) === marker
  }

  upload(name: string): Upload {
    const marker = this.#settings.random.bytes(8).toString('hex')
    return new Upload(this, { name, marker }, (request, expectedStatuses) =>
      this.#send(request, expectedStatuses),
    )
  }

  async remove(names: readonly string[]): Promise<void> {
    const remaining = [...names]
    const runDeleteWorker = async (): Promise<void> => {
      for (let name = remaining.shift(); name !== undefined; name = remaining.shift()) {
        await this.#send({ method: 'DELETE', name, permission: 'DeleteObject' }, [200, 204, 404])
      }
    }
    await Promise.all(
      Array.from({ length: Math.min(concurrentDeletesMax, remaining.length) }, runDeleteWorker),
    )
  }

  async abortUploads(prefix: string): Promise<void> {
    const uploads: [name: string, uploadId: string][] = []
    // Those of the whole bucket: MinIO takes a prefix for the whole name of an object.
    const query = { uploads: '' }
    const cursorFields = { 'key-marker': 'NextKeyMarker', 'upload-id-marker': 'NextUploadIdMarker' }
    for await (const xml of this.#listPages({
      query,
      cursorFields,
      permission: 'ListBucketMultipartUploads',
    })) {
      for (const [, entry = ''] of xml.matchAll(/<Upload>(.*?)<\/Upload>/gs)) {
        const name = xmlField(entry, 'Key') ?? ''
        if (name.startsWith(prefix) && !name.slice(prefix.length).includes('/')) {
          uploads.push([name, xmlField(entry, 'UploadId') ?? ''])
        }
      }
    }
    for (const [name, uploadId] of uploads) {
      const permission = 'AbortMultipartUpload'
      await this.#send({ method: 'DELETE', name, query: { uploadId }, permission }, [200, 204, 404])
    }
  }

  /** Of a listing. `next` says which fields of a page tell where the next one begins. */
  async *#listPages({ query, cursorFields, permission }: ListingRequest): AsyncGenerator<string> {
    for (let cursor = {}; ; ) {
      const request = { method: 'GET', query: { ...query, ...cursor }, permission } as const
      const xml = (await this.#send(request, [200])).body.toString()
      yield xml
      if (xmlField(xml, 'IsTruncated') !== 'true') return
      const cursorEntries = Object.entries(cursorFields).map(([name, field]) => [
        name,
        xmlField(xml, field) ?? '',
      ])
      cursor = Object.fromEntries(cursorEntries)
    }
  }

  async #head(name: string): Promise<BucketResponse> {
    const request = { name, permission: 'GetObject' } as const
    const head = () => this.#send({ ...request, method: 'HEAD' }, [200, 404])
    try {
      return await head()
    } catch (error) {
      if (error instanceof BucketError && error.isTransient) throw error
      // Only the refusal of a GET has words. Credentials may have been renewed meanwhile.
      const headers = { range: 'bytes=0-0' }
      await this.#send({ ...request, method: 'GET', headers }, [200, 206, 404, 416])
      return head()
    }
  }

  #send(request: BucketRequest, expectedStatuses: readonly number[]): Promise<BucketResponse> {
    return sendRequest(this.#bucket, this.#settings, request, expectedStatuses)
  }
}

interface ListingRequest {
  query: Readonly<Record<string, string>>
  cursorFields: Readonly<Record<string, string>>
  permission: string
}
