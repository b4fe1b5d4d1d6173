// `Bucket` lists, reads, writes and deletes the objects in one S3 bucket, on AWS or on any
// S3-compatible server.
import { BucketError } from './errors.js'
import {
  type BucketRequest,
  type BucketResponse,
  type BucketSettings,
  sendRequest,
  xmlField,
} from './request.js'
import { sha256Hex } from './signature.js'
import { markerHeader, Upload } from './upload.js'

export interface StoredObject {
  readonly name: string
  readonly size: number
  /** The ETag of the content. Only `stat()` sets it. */
  readonly etag?: string | undefined
}

/** A client for one S3 bucket. Every method reports a failure as a `BucketError`. */
export interface Bucket {
  /** The name to show in messages: `s3://BUCKET`. */
  readonly name: string
  /**
   * Lists the objects whose names start with `prefix` and have no further slash, sorted bytewise by
   * name.
   */
  list(prefix: string): Promise<readonly StoredObject[]>
  stat(name: string): Promise<StoredObject | undefined>
  /**
   * Reads the bytes from `from` up to `to` (exclusive) or the end of the object. Fails with the
   * code ENOENT if the object does not exist, and with ESTALE if its ETag no longer matches `etag`.
   */
  read(name: string, from: number, to: number, etag?: string): Promise<Buffer>
  /**
   * Writes an object in one request. With `ifAbsent`, it fails with the code EEXIST if the object
   * already exists.
   */
  write(name: string, content: Uint8Array, options?: { ifAbsent?: boolean }): Promise<void>
  /**
   * Creates a multipart upload, for content that is too large for one request or not yet complete.
   */
  createUpload(name: string): Upload
  /** Deletes objects. A missing object is not an error. */
  remove(names: readonly string[]): Promise<void>
  /** Aborts the unfinished multipart uploads directly under `prefix`, which frees their parts. */
  abortUploads(prefix: string): Promise<void>
}

/** Creates a client for `bucket`. No request is sent until a method is called. */
export const openBucket = (bucket: string, settings: BucketSettings): Bucket =>
  new S3Bucket(bucket, settings)

/** The maximum number of concurrent DELETE requests. More would not be faster. */
const concurrentDeletesMax = 16

class S3Bucket implements Bucket {
  readonly name: string
  readonly #bucket: string
  readonly #settings: BucketSettings
  /** A random ID that distinguishes this client's objects from those of other writers. */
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
    // Some servers do not return the listing in byte order.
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
      throw new BucketError(`${this.name}/${name} is not there`, { code: 'ENOENT' })
    }
    if (status === 416) return Buffer.alloc(0)
    // Some servers ignore the Range header and return the whole object.
    return status === 200 ? body.subarray(from, to) : body
  }

  async write(
    name: string,
    content: Uint8Array,
    { ifAbsent = false }: { ifAbsent?: boolean } = {},
  ): Promise<void> {
    const request = { method: 'PUT', name, body: content, permission: 'PutObject' } as const
    if (!ifAbsent) return void (await this.#send(request, [200]))
    const marker = `${this.#writerId}-${sha256Hex(content)}`
    const headers = { 'if-none-match': '*', [markerHeader]: marker }
    const { status } = await this.#send({ ...request, headers }, [200, 412])
    if (status === 200) return
    // An earlier attempt may have succeeded even though its response was lost.
    if (await this.hasMarker(name, marker)) return
    throw new BucketError(`${this.name}/${name} already exists`, { code: 'EEXIST' })
  }

  /**
   * Returns whether the object's `markerHeader` metadata equals `marker`. This client attaches a
   * unique marker to a write, so a match shows that the object came from that write.
   */
  async hasMarker(name: string, marker: string): Promise<boolean> {
    return (await this.#head(name)).headers.get(markerHeader) === marker
  }

  createUpload(name: string): Upload {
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
    // List the uploads of the whole bucket, because MinIO treats a prefix as a complete object
    // name.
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

  /**
   * Yields the XML pages of a listing. `cursorFields` maps each pagination parameter to the
   * response field that holds its next value.
   */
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
      // An error response to HEAD has no body, so send a GET to obtain the error details. If the
      // GET succeeds, the credentials were renewed in the meantime, so repeat the HEAD.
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
