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
  sendPart(part: Buffer): Promise<void>
  complete(): Promise<void>
  abort(): Promise<void>
}

/** Uploads data in parts as it is appended. Other clients see none of it before `finish()`. */
export class Upload {
  readonly #target: UploadTarget
  /** The multipart upload, or undefined until the first part is sent. */
  #multipart: MultipartUpload | undefined
  #buffered: Uint8Array[] = []
  #bufferedBytes = 0

  constructor(target: UploadTarget) {
    this.#target = target
  }

  async append(chunks: readonly Uint8Array[]): Promise<void> {
    // Copy the data, because the caller may reuse its buffers.
    for (const chunk of chunks) this.#buffered.push(Buffer.from(chunk))
    for (const { length } of chunks) this.#bufferedBytes += length
    if (this.#bufferedBytes < partSizeBytes) return
    const buffered = Buffer.concat(this.#buffered)
    this.#multipart ??= await this.#target.startMultipart()
    let offset = 0
    for (; buffered.length - offset >= partSizeBytes; offset += partSizeBytes) {
      await this.#multipart.sendPart(buffered.subarray(offset, offset + partSizeBytes))
    }
    this.#buffered = [buffered.subarray(offset)]
    this.#bufferedBytes = buffered.length - offset
  }

  /** Completes the upload. The object exists once this resolves. It may be retried if it fails. */
  async finish(): Promise<void> {
    const rest = Buffer.concat(this.#buffered)
    if (this.#multipart === undefined) return this.#target.write(rest)
    if (rest.length > 0) await this.#multipart.sendPart(rest)
    this.#buffered = []
    await this.#multipart.complete()
  }

  async abort(): Promise<void> {
    await this.#multipart?.abort()
  }
}
