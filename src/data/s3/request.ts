// This module sends one signed request to an S3 server, with a timeout. It retries with exponential
// backoff while the server is busy or unreachable.
import { pause, withJitter } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import type { Random } from '../../platform/random.js'
import { noResponseStatus, type S3Failure, toBucketError } from './errors.js'
import { awsUriEncode, type Credentials, signedHeaders } from './signature.js'

export interface BucketSettings {
  /** The URL of the S3 server, or undefined for AWS. */
  readonly endpoint?: string | undefined
  readonly region: string
  /**
   * Returns the current credentials. It is called for every request, because some credentials
   * expire after an hour.
   */
  credentials(): Promise<Credentials>
  /**
   * Whether another program refreshes the credentials, in which case an expired session is a
   * transient error.
   */
  readonly hasRenewableCredentials?: boolean
  readonly clock: Clock
  readonly random: Random
}

export interface BucketRequest {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'
  /** The object name, or empty for the bucket itself. */
  readonly name?: string
  readonly query?: Readonly<Record<string, string>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /**
   * The S3 permission that the request needs, such as `PutObject`. It is used in error messages.
   */
  readonly permission: string
}

export interface BucketResponse {
  readonly status: number
  readonly headers: Headers
  readonly body: Buffer
}

/**
 * The maximum number of attempts. With backoffs of 0.1 s, 0.3 s and so on, the server has about 12
 * s to recover.
 */
const attemptsMax = 6
const initialBackoffMs = 100
const backoffFactor = 3
/**
 * The timeout for a complete response. The time needed to upload the request body at
 * `bytesPerMsMin` is added to it.
 */
const responseTimeoutMs = 20_000
/** The slowest upload speed that the timeout allows for. */
const bytesPerMsMin = 50

/**
 * Sends the request and resolves with the response if its status is in `expectedStatuses`.
 * @throws BucketError
 */
export async function sendRequest(
  bucket: string,
  settings: BucketSettings,
  request: BucketRequest,
  expectedStatuses: readonly number[],
): Promise<BucketResponse> {
  const baseUrl = bucketBaseUrl(bucket, settings)
  let backoffMs = initialBackoffMs
  for (let attempt = 1; ; attempt++) {
    const response = await sendOnce(baseUrl, settings, request)
    const errorDetails =
      Math.floor(response.status / 100) === 2 ? undefined : parseErrorDetails(response)
    const isAboutObject = !/^(NoSuchBucket|ExpiredToken)$/.test(errorDetails?.code ?? '')
    if (expectedStatuses.includes(response.status) && isAboutObject) return response
    const { accessKeyId, sessionToken } = await settings.credentials()
    // MinIO reports an expired session as an unknown access key.
    const isSessionExpired =
      sessionToken !== undefined && errorDetails?.code === 'InvalidAccessKeyId'
    const error = toBucketError({
      bucket: `s3://${bucket}`,
      host: new URL(baseUrl).host,
      requestedRegion: settings.region,
      status: response.status,
      ...errorDetails,
      accessKeyId,
      permission: `s3:${request.permission}`,
      ...(isSessionExpired && { code: 'ExpiredToken' }),
      hasRenewableCredentials: settings.hasRenewableCredentials,
    })
    // Only EAGAIN is retried here. Expired credentials can be transient too, but new ones may take
    // long to appear, so that retry is left to the caller (`backup follow`).
    if (error.code !== 'EAGAIN' || attempt === attemptsMax) throw error
    await pause(settings, withJitter(backoffMs, settings.random))
    backoffMs *= backoffFactor
  }
}

async function sendOnce(
  baseUrl: string,
  { region, credentials, clock }: BucketSettings,
  { method, name = '', query = {}, headers = {}, body = Buffer.alloc(0) }: BucketRequest,
): Promise<BucketResponse> {
  const queryParams = Object.entries(query)
    .map(([key, value]) => `${awsUriEncode(key)}=${awsUriEncode(value)}`)
    .sort()
  const url = new URL(
    `${baseUrl}/${name.split('/').map(awsUriEncode).join('/')}?${queryParams.join('&')}`,
  )
  const signing = { region, credentials: await credentials(), time: clock.wall() }
  const options: RequestInit = {
    method,
    headers: signedHeaders({ method, url, headers, body }, signing),
    body: method === 'GET' || method === 'HEAD' ? null : body,
    // Do not follow redirects, because the signature is valid for only one URL.
    redirect: 'manual',
    signal: AbortSignal.timeout(responseTimeoutMs + Math.ceil(body.length / bytesPerMsMin)),
  }
  try {
    const response = await fetch(url, options)
    const { status } = response
    return { status, headers: response.headers, body: Buffer.from(await response.arrayBuffer()) }
  } catch (error) {
    // The message of a `fetch()` error is generic; the actual reason is in its cause.
    const { cause, message } = error as Error & { cause?: NodeJS.ErrnoException }
    const reason = cause?.message || cause?.code || message
    return { status: noResponseStatus, headers: new Headers(), body: Buffer.from(reason) }
  }
}

/**
 * Returns the bucket's base URL without a trailing slash. Custom endpoints use path-style URLs,
 * because self-hosted servers rarely have a host name per bucket.
 */
export function bucketBaseUrl(
  bucket: string,
  { endpoint, region }: Pick<BucketSettings, 'endpoint' | 'region'>,
): string {
  if (endpoint !== undefined) return `${endpoint.replace(/\/+$/, '')}/${bucket}`
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  // The wildcard certificate for *.HOST does not cover a bucket name that contains dots.
  return bucket.includes('.') ? `https://${host}/${bucket}` : `https://${bucket}.${host}`
}

function parseErrorDetails({
  status,
  headers,
  body,
}: BucketResponse): Pick<S3Failure, 'code' | 'message' | 'region'> {
  const text = body.toString()
  const [code = '', message] = [xmlField(text, 'Code'), xmlField(text, 'Message')]
  const region = headers.get('x-amz-bucket-region') ?? xmlField(text, 'Region')
  return { code, region, message: message ?? (status === noResponseStatus ? text : '') }
}

/** Returns the text of the first XML element called `name` that has no child elements. */
export function xmlField(xml: string, name: string): string | undefined {
  const content = new RegExp(`<${name}(?: [^>]*)?>([^<]*)</${name}>`).exec(xml)?.[1]
  return content === undefined ? undefined : unescapeXml(content)
}

const xmlEntities: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
}

const unescapeXml = (text: string): string =>
  text.replace(/&(?:#(\d+)|#x([\da-f]+)|(\w+));/gi, (match, decimal, hex, entityName) => {
    if (entityName !== undefined) return xmlEntities[entityName] ?? match
    return String.fromCodePoint(decimal === undefined ? Number.parseInt(hex, 16) : Number(decimal))
  })
