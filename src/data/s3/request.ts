// `S3Requester` sends requests to one bucket through the AWS SDK. It retries them itself, because
// the SDK retries neither the 52x statuses of gateways nor a download that breaks off.

import { Readable } from 'node:stream'
import { HeadBucketCommand, S3Client } from '@aws-sdk/client-s3'
import { OperatingError } from '../../platform/operating-error.js'
import { withEnvironmentVariables } from '../../platform/process/environment.js'
import { backoffMs, withJitter } from '../../platform/time/backoff.js'
import { pause } from '../../platform/time/pause.js'
import { revealCredentials } from './credentials.js'
import {
  BucketError,
  isExpiredSession,
  isRetryable,
  noResponseStatus,
  notS3Code,
  type S3Response,
  toBucketError,
} from './errors.js'
import type { BucketSettings } from './settings.js'
import { type RequestHandler, stallCode } from './stall-timeout.js'
import { StopDeadline } from './stop-deadline.js'

/** With backoffs of 0.1 s, 0.3 s and so on, the server has about 12 s to recover. */
const attemptsMax = 6
const retryBackoff = { minMs: 100, maxMs: Number.POSITIVE_INFINITY, factor: 3 }
/** A larger change of the signing time is a correction, not the imprecision of `Date`. */
const signingTimeNoiseMs = 60_000

export class S3Requester {
  readonly #bucket: string
  readonly #settings: BucketSettings
  readonly #client: S3Client
  readonly #stopDeadline: StopDeadline

  constructor(bucket: string, settings: BucketSettings) {
    this.#bucket = bucket
    this.#settings = settings
    this.#client = createClient(settings)
    const { clock, stopSignal } = settings
    const probe = () => this.#probe()
    this.#stopDeadline = new StopDeadline({ name: `s3://${bucket}`, clock, stopSignal, probe })
  }

  /**
   * Runs `request` until it succeeds or a retry cannot help. `permission` is the action that it
   * needs, such as `s3:PutObject`.
   * @throws BucketError
   */
  send<T>(permission: string, request: (client: S3Client) => Promise<T>): Promise<T> {
    return this.#stopDeadline.run((signal) => this.#sendWithRetries(permission, request, signal))
  }

  async #sendWithRetries<T>(
    permission: string,
    request: (client: S3Client) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { endpoint, region, credentials, random, stopSignal } = this.#settings
    for (let attempt = 1; ; attempt++) {
      const { accessKeyId, sessionToken } = await credentials.get()
      signal.throwIfAborted()
      const { systemClockOffset } = this.#client.config
      try {
        return await request(this.#client)
      } catch (cause) {
        const failure = {
          ...responseOf(cause),
          bucket: `s3://${this.#bucket}`,
          host: endpoint === undefined ? `S3 in ${region}` : new URL(endpoint).host,
          requestedRegion: region,
          accessKeyId,
          hasSession: sessionToken !== undefined,
          hasRenewableCredentials: credentials.isRenewable,
          permission,
        }
        const error = toBucketError(failure)
        this.#stopDeadline.noteFailure(error)
        const shouldRenew = isExpiredSession(failure) && credentials.isRenewable
        if (shouldRenew) credentials.invalidate()
        // The SDK takes the signing time from the `Date` header of each response. The error code
        // cannot decide, because the response to a HEAD request has none.
        const correctionMs = Math.abs(this.#client.config.systemClockOffset - systemClockOffset)
        const hasOtherTime =
          correctionMs > signingTimeNoiseMs && [400, 403].includes(failure.status)
        // If the source has no new session yet, it may take long to get one. Only `backup follow`
        // waits for that.
        const shouldRetry = hasOtherTime || (shouldRenew ? attempt === 1 : error.code === 'EAGAIN')
        // A command that is stopping still retries its last uploads, but not for minutes.
        const isLast =
          attempt === attemptsMax || (stopSignal?.aborted && failure.code === stallCode)
        if (!shouldRetry || isLast) throw error
      }
      await pause(this.#settings, withJitter(backoffMs(retryBackoff, attempt), random))
    }
  }

  /** A refusal also shows that the server works, so the probe needs no permission. */
  async #probe(): Promise<boolean> {
    try {
      await this.#client.send(new HeadBucketCommand({ Bucket: this.#bucket }))
      return true
    } catch (error) {
      const status = (error as SdkError).$response?.statusCode
      return status !== undefined && !isRetryable({ status, code: '' })
    }
  }
}

function createClient(settings: BucketSettings): S3Client {
  const { endpoint, region, isPathStyle, credentials, requestHandler } = settings
  const create = (): S3Client =>
    new S3Client({
      ...(endpoint !== undefined && { endpoint }),
      region,
      forcePathStyle: isPathStyle,
      // Without `memoized`, the SDK would keep credentials that have no expiry forever.
      credentials: Object.assign(() => credentials.get().then(revealCredentials), {
        memoized: true,
      }),
      requestHandler: withResponseChecks(requestHandler),
      maxAttempts: 1,
      // Not every server accepts the SDK's CRC checksums. Uploads carry Content-MD5 instead.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      expectContinueHeader: false,
      disableClockSkewCorrection: false,
    })
  // The first client in a process warns that later versions of the SDK need Node 22.
  const variables = { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' }
  return withEnvironmentVariables(variables, create)
}

/** A failure that is detected outside the SDK. */
class ResponseError extends OperatingError {
  readonly code = 'invalidS3Response'
  readonly response: S3Response

  constructor(response: S3Response) {
    super(response.message)
    this.response = response
  }
}

/** Returns the error for a successful response that no S3 server would send. */
export const notS3Error = (message: string): Error =>
  new ResponseError({ status: 200, code: notS3Code, message })

/** Wraps a transport so that it rejects web pages, which the SDK would take for a success. */
function withResponseChecks(transport: RequestHandler): RequestHandler {
  return {
    async handle(request) {
      const { response } = await transport.handle(request).catch((error: NodeJS.ErrnoException) => {
        if (error instanceof BucketError) throw error
        const { code = '', message } = error
        throw new ResponseError({ status: noResponseStatus, code, message })
      })
      const body: Buffer = response.body
      const { method, headers } = request
      const isObjectRead = method === 'HEAD' || headers.range !== undefined
      const contentType = response.headers['content-type'] ?? 'no content type'
      if (response.statusCode === 200 && !isObjectRead && /<Error[\s>]/.test(body.toString())) {
        // S3 may send the status before it knows the outcome. Such an error calls for a retry.
        response.statusCode = 503
      } else if (response.statusCode === 200) {
        const expectsNoBody = method === 'PUT' || method === 'DELETE'
        const isPage = isObjectRead ? /html/i.test(contentType) : expectsNoBody && body.length > 0
        if (isPage) throw notS3Error(`it sent a web page (${contentType})`)
      }
      // GetObject expects a stream.
      response.body = Readable.from([body])
      return { response }
    },
  }
}

/** The fields that the SDK adds to the error for a response. */
interface SdkError extends Error {
  readonly Code?: string
  readonly Region?: string
  readonly $response?: { statusCode: number; headers: Record<string, string> }
}

/** Extracts the server's response from an error of the SDK. */
function responseOf(error: unknown): S3Response {
  if (error instanceof ResponseError) return error.response
  if (error instanceof BucketError) throw error
  const { Code = '', Region, message, $response } = error as SdkError
  if ($response === undefined) {
    // The SDK has rejected a setting, such as a region with a space, and sent nothing.
    throw new BucketError(`invalid S3 settings: ${message}`, { code: 'EINVAL', cause: error })
  }
  const { statusCode: status, headers } = $response
  if (status < 300) return { status, code: notS3Code, message: 'its response is not valid XML' }
  // Without an error code, the message is a text of the SDK and not of the server.
  const serverMessage = Code === '' || message === 'UnknownError' ? '' : message
  const region = headers['x-amz-bucket-region'] ?? Region
  return { status, code: Code, message: serverMessage, region }
}
