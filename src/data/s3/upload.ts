// `Upload` writes an S3 object with a multipart upload, or with a single request if it is smaller
// than one part. The object becomes visible only when the upload is complete.

/**
 * S3 allows at most 10,000 parts of at least 5 MiB, and some servers require equal sizes. With this
 * part size, an object can be up to 80 GB.
 */
const partSizeBytes = 8 * 1024 * 1024

/** The two ways to write one object. */
export interface UploadTarget {
  write(content: Buffer): Promise<void>
  startMultipart(): Promise<MultipartUpload>
}

export interface MultipartUpload {
  /** The caller overwrites `part` once this has resolved. */
  sendPart(part: Buffer): Promise<void>
  complete(): Promise<void>
  abort(): Promise<void>
}

/** Uploads data in parts as it is appended. Other clients see none of it before `finish()`. */
export class Upload {
  readonly #target: UploadTarget
  /** The multipart upload, or undefined until the first part is sent. */
  #multipart: MultipartUpload | undefined
  /** Every part is collected in this buffer. The system provides its pages as they are filled. */
  readonly #part = Buffer.allocUnsafeSlow(partSizeBytes)
  #bufferedBytes = 0

  constructor(target: UploadTarget) {
    this.#target = target
  }

  /** The caller must wait for the result before it changes `chunks` or appends more. */
  async append(chunks: readonly Uint8Array[]): Promise<void> {
    for (const chunk of chunks) {
      for (let copied = 0; copied < chunk.length; ) {
        const bytes = chunk.subarray(copied, copied + partSizeBytes - this.#bufferedBytes)
        this.#part.set(bytes, this.#bufferedBytes)
        this.#bufferedBytes += bytes.length
        copied += bytes.length
        if (this.#bufferedBytes < partSizeBytes) continue
        this.#multipart ??= await this.#target.startMultipart()
        await this.#multipart.sendPart(this.#part)
        this.#bufferedBytes = 0
      }
    }
  }

  /** Completes the upload. The object exists once this resolves. It may be retried if it fails. */
  async finish(): Promise<void> {
    const rest = this.#part.subarray(0, this.#bufferedBytes)
    if (this.#multipart === undefined) return this.#target.write(rest)
    if (rest.length > 0) await this.#multipart.sendPart(rest)
    this.#bufferedBytes = 0
    await this.#multipart.complete()
  }

  async abort(): Promise<void> {
    await this.#multipart?.abort()
  }
}
