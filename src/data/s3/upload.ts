// upload.ts: an object that is sent in parts, and appears when the last one has arrived.
import { BucketError } from './errors.js'
import { type Answer, type BucketRequest, fieldIn } from './request.js'

/** S3 takes at most 10,000 parts of 5 MiB or more, some servers only equal ones: 80 GB. */
const partSize = 8 * 1024 * 1024

/** Tells what this process has written from what was there before. */
export const markHeader = 'x-amz-meta-writer'

type Send = (request: BucketRequest, expected: readonly number[]) => Promise<Answer>

interface Target {
  /** For messages. */
  readonly name: string
  hasMark(name: string, mark: string): Promise<boolean>
  write(name: string, content: Uint8Array): Promise<void>
}

/** Sends what is appended while more is awaited. Nobody else sees any of it before finish(). */
export class Upload {
  readonly #bucket: Target
  readonly #name: string
  readonly #mark: string
  readonly #send: Send
  /** Undefined: nothing was sent. */
  #id: string | undefined
  readonly #tags: string[] = []
  #waiting: Uint8Array[] = []
  #waitingSize = 0

  /** No other upload has that `mark`. */
  constructor(bucket: Target, { name, mark }: { name: string; mark: string }, send: Send) {
    this.#bucket = bucket
    this.#name = name
    this.#mark = mark
    this.#send = send
  }

  async append(parts: readonly Uint8Array[]): Promise<void> {
    // Copies: what is handed over may be a buffer that is used again.
    for (const part of parts) this.#waiting.push(Buffer.from(part))
    for (const { length } of parts) this.#waitingSize += length
    if (this.#waitingSize < partSize) return
    const waiting = Buffer.concat(this.#waiting)
    let at = 0
    for (; waiting.length - at >= partSize; at += partSize) {
      await this.#sendPart(waiting.subarray(at, at + partSize))
    }
    this.#waiting = [waiting.subarray(at)]
    this.#waitingSize = waiting.length - at
  }

  /** The object is there when this returns. */
  async finish(): Promise<void> {
    const rest = Buffer.concat(this.#waiting)
    if (this.#id === undefined) return this.#bucket.write(this.#name, rest)
    if (rest.length > 0) await this.#sendPart(rest)
    const parts = this.#tags.map(
      (tag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${tag}</ETag></Part>`,
    )
    const body = `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`
    const query = { uploadId: this.#id }
    const request = { method: 'POST', query, body: Buffer.from(body) } as const
    const { status, body: said } = await this.#ask(request, [200, 400, 404])
    // The first bytes of the answer go out before the server knows how it ends.
    if (status === 200 && fieldIn(said.toString(), 'Code') === undefined) return
    // An earlier try may have been carried out, although no answer said so.
    if (await this.#bucket.hasMark(this.#name, this.#mark)) return
    const what = `${this.#bucket.name}/${this.#name}`
    const problem = fieldIn(said.toString(), 'Message') ?? status
    const text = `${what} could not be put together: ${problem}`
    throw new BucketError(text, { code: 'EIO', isPassing: status === 200 })
  }

  async abandon(): Promise<void> {
    if (this.#id === undefined) return
    const right = 'AbortMultipartUpload'
    const request = { method: 'DELETE', name: this.#name, query: { uploadId: this.#id } } as const
    await this.#send({ ...request, right }, [200, 204, 404])
  }

  async #sendPart(part: Uint8Array): Promise<void> {
    if (this.#id === undefined) {
      const headers = { [markHeader]: this.#mark }
      const { body } = await this.#ask({ method: 'POST', query: { uploads: '' }, headers }, [200])
      this.#id = fieldIn(body.toString(), 'UploadId') ?? ''
    }
    const query = { partNumber: String(this.#tags.length + 1), uploadId: this.#id }
    const { headers } = await this.#ask({ method: 'PUT', query, body: part }, [200])
    this.#tags.push(headers.get('etag') ?? '')
  }

  #ask(request: Omit<BucketRequest, 'right'>, expected: readonly number[]): Promise<Answer> {
    return this.#send({ ...request, name: this.#name, right: 'PutObject' }, expected)
  }
}
