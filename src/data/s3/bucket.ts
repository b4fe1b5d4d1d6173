// `Bucket` lists, reads, writes and deletes the objects in one S3 bucket, on AWS or on any
// S3-compatible server. This module loads the AWS SDK, so import it lazily or for its types only.
//
// The SDK's packages are pinned in package.json, and must be updated together.
import { createHash } from 'node:crypto'
import type { Readable } from 'node:stream'
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  type HeadObjectOutput,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type PutObjectRequest,
  UploadPartCommand,
} from '@aws-sdk/client-s3'
import { BucketError, ignoreDenial, isDenied } from './errors.js'
import { notS3Error, S3Requester } from './request.js'
import type { BucketSettings } from './settings.js'
import { type MultipartUpload, Upload } from './upload.js'

export interface StoredObject {
  readonly name: string
  readonly size: number
  /** The ETag of the content. Only `stat()` sets it. */
  readonly etag?: string | undefined
  /** Whether the bucket keeps the content when the object is deleted. Only `stat()` sets it. */
  readonly isVersioned?: boolean
  /** The end of the retention by Object Lock, if the user may see it. Only `stat()` sets it. */
  readonly retainedUntil?: Date | undefined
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
  /** Aborts the unfinished multipart uploads whose names `isOwn` accepts, freeing their parts. */
  abortUploads(isOwn: (name: string) => boolean): Promise<void>
}

/** Creates a client for `bucket`. No request is sent until a method is called. */
export const openBucket = (bucket: string, settings: BucketSettings): Bucket =>
  new S3Bucket(bucket, settings)

/** The maximum number of concurrent DELETE requests. More would not be faster. */
const concurrentDeletesMax = 16

/**
 * Each conditional write and multipart upload stores a unique marker in the object's metadata under
 * this key. If the response is lost, the marker shows whether the object came from that write.
 */
const markerKey = 'writer'

class S3Bucket implements Bucket {
  readonly name: string
  readonly #bucket: string
  readonly #settings: BucketSettings
  readonly #requester: S3Requester
  /** A random ID that distinguishes this client's objects from those of other writers. */
  readonly #writerId: string

  constructor(bucket: string, settings: BucketSettings) {
    this.name = `s3://${bucket}`
    this.#bucket = bucket
    this.#settings = settings
    this.#requester = new S3Requester(bucket, settings)
    this.#writerId = settings.random.bytes(8).toString('hex')
  }

  async list(prefix: string): Promise<StoredObject[]> {
    const objects = await this.#listPages(async (cursor?: string) => {
      const input = { Bucket: this.#bucket, Prefix: prefix, Delimiter: '/' }
      const page = await this.#requester.send('s3:ListBucket', async (client) => {
        const command = new ListObjectsV2Command({ ...input, ContinuationToken: cursor })
        return requireField(await client.send(command), 'IsTruncated')
      })
      const items = (page.Contents ?? []).map(({ Key = '', Size = 0 }) => ({
        name: Key,
        size: Size,
      }))
      return { items, isTruncated: page.IsTruncated, cursor: page.NextContinuationToken }
    })
    // Some servers do not return the listing in byte order.
    const sorted = objects.map((object) => ({ object, key: Buffer.from(object.name) }))
    return sorted.sort((a, b) => Buffer.compare(a.key, b.key)).map(({ object }) => object)
  }

  async stat(name: string): Promise<StoredObject | undefined> {
    const head = await this.#head(name)
    if (head === undefined) return undefined
    const { ContentLength: size = 0, ETag: etag, VersionId = 'null' } = head
    const retainedUntil = head.ObjectLockRetainUntilDate
    return { name, size, etag, isVersioned: VersionId !== 'null', retainedUntil }
  }

  async read(name: string, from: number, to: number, etag?: string): Promise<Buffer> {
    if (from >= to) return Buffer.alloc(0)
    const input = { ...this.#object(name), Range: `bytes=${from}-${to - 1}`, IfMatch: etag }
    try {
      return await this.#requester.send('s3:GetObject', async (client) => {
        const { Body, $metadata } = await client.send(new GetObjectCommand(input))
        // `S3Requester` makes the body one chunk, which `transformToByteArray` would copy.
        const [body = Buffer.alloc(0)]: Buffer[] = await (Body as Readable).toArray()
        // Some servers ignore the Range header and return the whole object.
        return $metadata.httpStatusCode === 200 ? body.subarray(from, to) : body
      })
    } catch (error) {
      if (hasStatus(error, 416)) return Buffer.alloc(0)
      if (hasStatus(error, 412)) {
        const problem = `${this.name}/${name} was overwritten while it was being read; try again`
        throw new BucketError(problem, { code: 'ESTALE' })
      }
      const isMissing = isNotFound(error) || (isDenied(error) && (await this.#isUnlisted(name)))
      if (!isMissing) throw error
      throw new BucketError(`${this.name}/${name} does not exist`, { code: 'ENOENT' })
    }
  }

  async write(
    name: string,
    content: Uint8Array,
    { ifAbsent = false }: { ifAbsent?: boolean } = {},
  ): Promise<void> {
    if (!ifAbsent) return this.#put(name, content, {})
    const marker = `${this.#writerId}-${createHash('sha256').update(content).digest('hex')}`
    try {
      await this.#put(name, content, { IfNoneMatch: '*', Metadata: { [markerKey]: marker } })
    } catch (error) {
      if (hasStatus(error, 501)) {
        const advice =
          'if the S3 server does not support conditional writes, ' +
          'use `backup follow --single-writer`'
        throw new BucketError(`${error.message}: ${advice}`, { code: 'ENOTSUP', cause: error })
      }
      if (!hasStatus(error, 412)) throw error
      // An earlier attempt may have succeeded even though its response was lost.
      if (await this.#hasMarker(name, marker)) return
      throw new BucketError(`${this.name}/${name} already exists`, { code: 'EEXIST' })
    }
  }

  createUpload(name: string): Upload {
    return new Upload({
      write: (content) => this.write(name, content),
      startMultipart: () => this.#startMultipart(name),
    })
  }

  async remove(names: readonly string[]): Promise<void> {
    const remaining = [...names]
    const runDeleteWorker = async (): Promise<void> => {
      for (let name = remaining.shift(); name !== undefined; name = remaining.shift()) {
        const command = new DeleteObjectCommand(this.#object(name))
        await this.#requester
          .send('s3:DeleteObject', (client) => client.send(command))
          .catch(ignoreNotFound)
      }
    }
    await Promise.all(
      Array.from({ length: Math.min(concurrentDeletesMax, remaining.length) }, runDeleteWorker),
    )
  }

  async abortUploads(isOwn: (name: string) => boolean): Promise<void> {
    type Cursor = { KeyMarker: string; UploadIdMarker: string | undefined }
    const uploads = await this.#listPages(async (cursor?: Cursor) => {
      // List the whole bucket, because MinIO treats a prefix as a complete object name.
      const command = new ListMultipartUploadsCommand({ Bucket: this.#bucket, ...cursor })
      const page = await this.#requester.send('s3:ListBucketMultipartUploads', (client) =>
        client.send(command),
      )
      const { NextKeyMarker: KeyMarker, NextUploadIdMarker: UploadIdMarker } = page
      const next = KeyMarker ? { KeyMarker, UploadIdMarker } : undefined
      return { items: page.Uploads ?? [], isTruncated: page.IsTruncated, cursor: next }
    })
    for (const { Key = '', UploadId } of uploads) {
      if (isOwn(Key)) await this.#abortUpload(Key, UploadId)
    }
  }

  async #put(name: string, content: Uint8Array, condition: PutCondition): Promise<void> {
    const input = { ...this.#object(name), ...withChecksum(content), ...this.#encryptionFields }
    const command = new PutObjectCommand({ ...input, ...condition })
    const output = await this.#requester.send('s3:PutObject', async (client) =>
      requireField(await client.send(command), 'ETag'),
    )
    this.#checkEncryption(name, output)
  }

  async #startMultipart(name: string): Promise<MultipartUpload> {
    const marker = this.#settings.random.bytes(8).toString('hex')
    const input = { ...this.#object(name), ...this.#encryptionFields }
    const create = new CreateMultipartUploadCommand({ ...input, Metadata: { [markerKey]: marker } })
    const { UploadId } = await this.#requester.send('s3:PutObject', async (client) =>
      requireField(await client.send(create), 'UploadId'),
    )
    const upload = { ...this.#object(name), UploadId }
    const parts: CompletedPart[] = []
    return {
      sendPart: async (part) => {
        const PartNumber = parts.length + 1
        const command = new UploadPartCommand({ ...upload, PartNumber, ...withChecksum(part) })
        const output = await this.#requester.send('s3:PutObject', async (client) =>
          requireField(await client.send(command), 'ETag'),
        )
        this.#checkEncryption(name, output)
        parts.push({ PartNumber, ETag: output.ETag })
      },
      complete: async () => {
        const command = new CompleteMultipartUploadCommand({
          ...upload,
          MultipartUpload: { Parts: parts },
        })
        try {
          await this.#requester.send('s3:PutObject', async (client) =>
            requireField(await client.send(command), 'ETag'),
          )
        } catch (error) {
          if (!hasStatus(error, 400) && !hasStatus(error, 404)) throw error
          // An earlier attempt may have succeeded even though its response was lost.
          if (await this.#hasMarker(name, marker)) return
          const problem = `the upload of ${this.name}/${name} could not be completed`
          throw new BucketError(`${problem}: ${error.message}`, { code: 'EIO', cause: error })
        }
      },
      abort: () => this.#abortUpload(name, UploadId),
    }
  }

  async #abortUpload(name: string, uploadId: string | undefined): Promise<void> {
    const command = new AbortMultipartUploadCommand({ ...this.#object(name), UploadId: uploadId })
    await this.#requester
      .send('s3:AbortMultipartUpload', (client) => client.send(command))
      .catch(ignoreNotFound)
  }

  /** Returns the items of all pages of a listing. */
  async #listPages<Item, Cursor>(
    fetchPage: (cursor?: Cursor) => Promise<ListingPage<Item, Cursor>>,
  ): Promise<Item[]> {
    const items: Item[] = []
    const usedCursors = new Set<string>()
    for (let page = await fetchPage(); ; page = await fetchPage(page.cursor)) {
      items.push(...page.items)
      if (!page.isTruncated) return items
      // Part of a listing would look like a backup that ends earlier.
      if (!page.cursor || usedCursors.has(JSON.stringify(page.cursor))) {
        const problem = 'the server truncated it without a new continuation token'
        throw new BucketError(`cannot complete a listing of ${this.name}: ${problem}`, {
          code: 'ENOTSUP',
        })
      }
      usedCursors.add(JSON.stringify(page.cursor))
    }
  }

  /**
   * Returns whether a listing shows that the object does not exist. S3 responds with 403 instead of
   * 404 to a key that may not list the whole bucket, such as one that is limited to a prefix.
   */
  async #isUnlisted(name: string): Promise<boolean> {
    const objects = await this.list(name).catch(ignoreDenial)
    return objects?.every((object) => object.name !== name) ?? false
  }

  async #hasMarker(name: string, marker: string): Promise<boolean> {
    return (await this.#head(name))?.Metadata?.[markerKey] === marker
  }

  async #head(name: string): Promise<HeadObjectOutput | undefined> {
    const command = new HeadObjectCommand(this.#object(name))
    const head = () =>
      this.#requester.send('s3:GetObject', (client) => client.send(command)).catch(ignoreNotFound)
    try {
      return await head()
    } catch (error) {
      if (!(error instanceof BucketError) || error.isTransient || !error.status) throw error
      // An error response to HEAD has no body, so send a GET to obtain the reason. If the GET
      // succeeds, the credentials were renewed in the meantime, so repeat the HEAD.
      return this.read(name, 0, 1).then(head, (readError: BucketError) => {
        if (readError.code !== 'ENOENT') throw readError
        return undefined
      })
    }
  }

  #object(name: string) {
    return { Bucket: this.#bucket, Key: name }
  }

  get #encryptionFields() {
    const { encryption } = this.#settings
    return { ServerSideEncryption: encryption?.algorithm, SSEKMSKeyId: encryption?.kmsKeyId }
  }

  /** Fails if the server has ignored the request to encrypt, as some do. */
  #checkEncryption(name: string, output: { ServerSideEncryption?: string | undefined }): void {
    const algorithm = this.#settings.encryption?.algorithm
    if (algorithm === undefined || output.ServerSideEncryption === algorithm) return
    const problem = `the server did not confirm the encryption of ${this.name}/${name}`
    const advice = `it may have stored the data without ${algorithm}`
    throw new BucketError(`${problem}: ${advice}`, { code: 'ENOTSUP' })
  }
}

type PutCondition = Pick<PutObjectRequest, 'IfNoneMatch' | 'Metadata'>

interface ListingPage<Item, Cursor> {
  readonly items: readonly Item[]
  readonly isTruncated: boolean | undefined
  /** The position of the next page. */
  readonly cursor: Cursor | undefined
}

/** A bucket with Object Lock refuses uploads without a checksum. */
const withChecksum = (content: Uint8Array) => ({
  Body: content,
  ContentMD5: createHash('md5').update(content).digest('base64'),
})

/** Returns the output if it has a field that every S3 server sends. */
function requireField<Output>(output: Output, field: keyof Output & string): Output {
  if (output[field] === undefined) throw notS3Error(`its response has no ${field}`)
  return output
}

const hasStatus = (error: unknown, status: number): error is BucketError =>
  error instanceof BucketError && error.status === status && !error.isTransient

/** Returns whether an object or an upload is missing. A missing bucket does not count. */
const isNotFound = (error: unknown): boolean =>
  hasStatus(error, 404) && error.code !== 'NoSuchBucket'

function ignoreNotFound(error: unknown): undefined {
  if (isNotFound(error)) return undefined
  throw error
}
