// upload.ts: an object that is sent in parts, and appears when the last one has arrived.
import { BucketError } from './errors.js'
import { type BucketRequest, type BucketResponse, xmlField } from './request.js'

/** S3 takes at most 10,000 parts of 5 MiB or more, some servers only equal ones: 80 GB. */
const partSizeBytes = 8 * 1024 * 1024

/** Tells what this process has written from what was there before. */
export const markerHeader = 'x-amz-meta-writer'

type SendRequest = (
  request: BucketRequest,
  expectedStatuses: readonly number[],
) => Promise<BucketResponse>

interface UploadBucket {
  /** For messages. */
  readonly name: string
  hasMarker(name: string, marker: string): Promise<boolean>
  write(name: string, content: Uint8Array): Promise<void>
}

/** Sends what is appended while more is awaited. Nobody else sees any of it before finish(). */
export class Upload {
  readonly #bucket: UploadBucket
  readonly #name: string
  readonly #marker: string
  readonly #send: SendRequest
  /** Undefined: nothing was sent. */
  #uploadId: string | undefined
  readonly #etags: string[] = []
  #buffered: Uint8Array[] = []
  #bufferedBytes = 0

  /** No other upload has that `mark`. */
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
    // Copies: what is handed over may be a buffer that is used again.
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

  /** The object is there when this returns. */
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
    // The first bytes of the answer go out before the server knows how it ends.
    if (status === 200 && xmlField(responseBody.toString(), 'Code') === undefined) return
    // An earlier try may have been carried out, although no answer said so.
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
