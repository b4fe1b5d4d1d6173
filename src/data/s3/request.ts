// request.ts: one request to a server of the S3 kind: signed, limited in time, and sent again with
// growing pauses while the server is busy or cannot be reached.
import { pause, withJitter } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import type { Random } from '../../platform/random.js'
import { noResponseStatus, type S3Failure, toBucketError } from './errors.js'
import { awsUriEncode, type Credentials, signedHeaders } from './signature.js'

export interface BucketSettings {
  /** Undefined: AWS itself. */
  readonly endpoint?: string | undefined
  readonly region: string
  /** Asked for with each request: some are only good for an hour. */
  credentials(): Promise<Credentials>
  /** Somebody writes them anew, so that a session that has ended is no reason to give up. */
  readonly hasRenewableCredentials?: boolean
  readonly clock: Clock
  readonly random: Random
}

export interface BucketRequest {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'
  /** Of the object; empty for the bucket itself. */
  readonly name?: string
  readonly query?: Readonly<Record<string, string>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** What the user needs for it, such as `PutObject`. */
  readonly permission: string
}

export interface BucketResponse {
  readonly status: number
  readonly headers: Headers
  readonly body: Buffer
}

/** With pauses of 0.1 s, 0.3 s and so on, a server has 12 s to recover. */
const attemptsMax = 6
const initialBackoffMs = 100
const backoffFactor = 3
/** For an answer to begin and end; longer by what the slowest useful line needs for the bytes. */
const responseTimeoutMs = 20_000
const bytesPerMsMin = 50

/** Resolves with any answer that `expected` has. Throws BucketError. */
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
    // MinIO forgets the key of a session that has ended.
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
    // For new credentials only a follower has the time to wait.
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
    // A signature is good for one place.
    redirect: 'manual',
    signal: AbortSignal.timeout(responseTimeoutMs + Math.ceil(body.length / bytesPerMsMin)),
  }
  try {
    const response = await fetch(url, options)
    const { status } = response
    return { status, headers: response.headers, body: Buffer.from(await response.arrayBuffer()) }
  } catch (error) {
    // fetch() itself says no more than that it failed.
    const { cause, message } = error as Error & { cause?: NodeJS.ErrnoException }
    const reason = cause?.message || cause?.code || message
    return { status: noResponseStatus, headers: new Headers(), body: Buffer.from(reason) }
  }
}

/** Without a slash at its end. Servers of one's own rarely have a host name for each bucket. */
export function bucketBaseUrl(
  bucket: string,
  { endpoint, region }: Pick<BucketSettings, 'endpoint' | 'region'>,
): string {
  if (endpoint !== undefined) return `${endpoint.replace(/\/+$/, '')}/${bucket}`
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  // A certificate for *.HOST has no further dots.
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

/** The content of the first element of that name, which has no others inside. */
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
