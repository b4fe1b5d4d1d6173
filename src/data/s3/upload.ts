// `Upload` writes an S3 object with a multipart upload, or with a single request if it is smaller
// than one part. The object becomes visible only when the upload is complete.
import { BucketError } from './errors.js'
import { type BucketRequest, type BucketResponse, xmlField } from './request.js'

/**
 * S3 allows at most 10,000 parts of at least 5 MiB, and some servers require equal sizes. With this
 * part size, an object can be up to 80 GB.
 */
const partSizeBytes = 8 * 1024 * 1024

/**
 * The metadata header whose value distinguishes an object that this process wrote from one that
 * already existed.
 */
export const markerHeader = 'x-amz-meta-writer'

type SendRequest = (
  request: BucketRequest,
  expectedStatuses: readonly number[],
) => Promise<BucketResponse>

interface UploadBucket {
  /** The bucket name, for messages. */
  readonly name: string
  hasMarker(name: string, marker: string): Promise<boolean>
  write(name: string, content: Uint8Array): Promise<void>
}

/** Uploads data in parts as it is appended. Other clients see none of it before `finish()`. */
export class Upload {
  readonly #bucket: UploadBucket
  readonly #name: string
  readonly #marker: string
  readonly #send: SendRequest
  /** The multipart upload ID, or undefined until the first part is sent. */
  #uploadId: string | undefined
  readonly #etags: string[] = []
  #buffered: Uint8Array[] = []
  #bufferedBytes = 0

  /**
   * `marker` must be unique to this upload. A multipart upload stores it in the object's
   * `markerHeader`, so that completion can be confirmed if the final response is lost. If the final
   * response is lost, finding the marker on the object shows that the upload was completed.
   */
  constructor(
    bucket: UploadBucket,
    { name, marker }: { name: string; marker: string },
    send: SendRequest,
  ) {
    this.#bucket = bucket
    this.#name = name
    this.#marker = marker
    this.#send = send
  }

  async append(chunks: readonly Uint8Array[]): Promise<void> {
    // Copy the data, because the caller may reuse its buffers.
    for (const chunk of chunks) this.#buffered.push(Buffer.from(chunk))
    for (const { length } of chunks) this.#bufferedBytes += length
    if (this.#bufferedBytes < partSizeBytes) return
    const buffered = Buffer.concat(this.#buffered)
    let offset = 0
    for (; buffered.length - offset >= partSizeBytes; offset += partSizeBytes) {
      await this.#sendPart(buffered.subarray(offset, offset + partSizeBytes))
    }
    this.#buffered = [buffered.subarray(offset)]
    this.#bufferedBytes = buffered.length - offset
  }

  /** Completes the upload. The object exists once this resolves. */
  async finish(): Promise<void> {
    const rest = Buffer.concat(this.#buffered)
    if (this.#uploadId === undefined) return this.#bucket.write(this.#name, rest)
    if (rest.length > 0) await this.#sendPart(rest)
    const parts = this.#etags.map(
      (etag, index) => `<Part><PartNumber>${index + 1}</PartNumber><ETag>${etag}</ETag></Part>`,
    )
    const body = `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`
    const query = { uploadId: this.#uploadId }
    const request = { method: 'POST', query, body: Buffer.from(body) } as const
    const { status, body: responseBody } = await this.#sendForObject(request, [200, 400, 404])
    // S3 sends the status 200 before it knows the outcome, so the body can still contain an error.
    if (status === 200 && xmlField(responseBody.toString(), 'Code') === undefined) return
    // An earlier attempt may have succeeded even though its response was lost.
    if (await this.#bucket.hasMarker(this.#name, this.#marker)) return
    const objectUrl = `${this.#bucket.name}/${this.#name}`
    const problem = xmlField(responseBody.toString(), 'Message') ?? status
    const text = `${objectUrl} could not be put together: ${problem}`
    throw new BucketError(text, { code: 'EIO', isTransient: status === 200 })
  }

  async abort(): Promise<void> {
    if (this.#uploadId === undefined) return
    const permission = 'AbortMultipartUpload'
    const request = {
      method: 'DELETE',
      name: this.#name,
      query: { uploadId: this.#uploadId },
    } as const
    await this.#send({ ...request, permission }, [200, 204, 404])
  }

  async #sendPart(part: Uint8Array): Promise<void> {
    if (this.#uploadId === undefined) {
      const headers = { [markerHeader]: this.#marker }
      const { body } = await this.#sendForObject(
        { method: 'POST', query: { uploads: '' }, headers },
        [200],
      )
      this.#uploadId = xmlField(body.toString(), 'UploadId') ?? ''
    }
    const query = { partNumber: String(this.#etags.length + 1), uploadId: this.#uploadId }
    const { headers } = await this.#sendForObject({ method: 'PUT', query, body: part }, [200])
    this.#etags.push(headers.get('etag') ?? '')
  }

  #sendForObject(
    request: Omit<BucketRequest, 'permission'>,
    expectedStatuses: readonly number[],
  ): Promise<BucketResponse> {
    return this.#send({ ...request, name: this.#name, permission: 'PutObject' }, expectedStatuses)
  }
}
