// request.ts: one request to a server of the S3 kind: signed, limited in time, and sent again with
// growing pauses while the server is busy or cannot be reached.
import { jittered, pause } from '../../connection/retry.js'
import type { Clock } from '../../platform/clock.js'
import type { Random } from '../../platform/random.js'
import { noAnswer, type Refusal, refused } from './errors.js'
import { type Credentials, signedHeaders, strictly } from './signature.js'

export interface BucketSettings {
  /** Undefined: AWS itself. */
  readonly endpoint?: string | undefined
  readonly region: string
  /** Asked for with each request: some are only good for an hour. */
  credentials(): Promise<Credentials>
  /** Somebody writes them anew, so that a session that has ended is no reason to give up. */
  readonly areRenewed?: boolean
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
  readonly right: string
}

export interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly body: Buffer
}

/** With pauses of 0.1 s, 0.3 s and so on, a server has 12 s to recover. */
const triesMax = 6
const firstPauseMs = 100
const pauseGrowth = 3
/** For an answer to begin and end; longer by what the slowest useful line needs for the bytes. */
const answerMsMax = 20_000
const bytesPerMsMin = 50

/** Resolves with any answer that `expected` has. Throws BucketError. */
export async function send(
  bucket: string,
  settings: BucketSettings,
  request: BucketRequest,
  expected: readonly number[],
): Promise<Answer> {
  const address = addressOf(bucket, settings)
  let pauseMs = firstPauseMs
  for (let tries = 1; ; tries++) {
    const answer = await sendOnce(address, settings, request)
    const said = Math.floor(answer.status / 100) === 2 ? undefined : problemIn(answer)
    const isAboutObject = !/^(NoSuchBucket|ExpiredToken)$/.test(said?.code ?? '')
    if (expected.includes(answer.status) && isAboutObject) return answer
    const { accessKeyId, sessionToken } = await settings.credentials()
    // MinIO forgets the key of a session that has ended.
    const isEnded = sessionToken !== undefined && said?.code === 'InvalidAccessKeyId'
    const error = refused({
      ...{ bucket: `s3://${bucket}`, host: new URL(address).host, asked: settings.region },
      ...{ status: answer.status, ...said, accessKeyId, right: `s3:${request.right}` },
      ...(isEnded && { code: 'ExpiredToken' }),
      areRenewed: settings.areRenewed,
    })
    // For new credentials only a follower has the time to wait.
    if (error.code !== 'EAGAIN' || tries === triesMax) throw error
    await pause(settings, jittered(pauseMs, settings.random))
    pauseMs *= pauseGrowth
  }
}

async function sendOnce(
  address: string,
  { region, credentials, clock }: BucketSettings,
  { method, name = '', query = {}, headers = {}, body = Buffer.alloc(0) }: BucketRequest,
): Promise<Answer> {
  const words = Object.entries(query)
    .map(([key, value]) => `${strictly(key)}=${strictly(value)}`)
    .sort()
  const url = new URL(`${address}/${name.split('/').map(strictly).join('/')}?${words.join('&')}`)
  const signing = { region, credentials: await credentials(), time: clock.wall() }
  const options: RequestInit = {
    method,
    headers: signedHeaders({ method, url, headers, body }, signing),
    body: method === 'GET' || method === 'HEAD' ? null : body,
    // A signature is good for one place.
    redirect: 'manual',
    signal: AbortSignal.timeout(answerMsMax + Math.ceil(body.length / bytesPerMsMin)),
  }
  try {
    const response = await fetch(url, options)
    const { status } = response
    return { status, headers: response.headers, body: Buffer.from(await response.arrayBuffer()) }
  } catch (error) {
    // fetch() itself says no more than that it failed.
    const { cause, message } = error as Error & { cause?: NodeJS.ErrnoException }
    const why = cause?.message || cause?.code || message
    return { status: noAnswer, headers: new Headers(), body: Buffer.from(why) }
  }
}

/** Without a slash at its end. Servers of one's own rarely have a host name for each bucket. */
export function addressOf(
  bucket: string,
  { endpoint, region }: Pick<BucketSettings, 'endpoint' | 'region'>,
): string {
  if (endpoint !== undefined) return `${endpoint.replace(/\/+$/, '')}/${bucket}`
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  // A certificate for *.HOST has no further dots.
  return bucket.includes('.') ? `https://${host}/${bucket}` : `https://${bucket}.${host}`
}

function problemIn({
  status,
  headers,
  body,
}: Answer): Pick<Refusal, 'code' | 'message' | 'region'> {
  const text = body.toString()
  const [code = '', message] = [fieldIn(text, 'Code'), fieldIn(text, 'Message')]
  const region = headers.get('x-amz-bucket-region') ?? fieldIn(text, 'Region')
  return { code, region, message: message ?? (status === noAnswer ? text : '') }
}

/** The content of the first element of that name, which has no others inside. */
export function fieldIn(xml: string, name: string): string | undefined {
  const content = new RegExp(`<${name}(?: [^>]*)?>([^<]*)</${name}>`).exec(xml)?.[1]
  return content === undefined ? undefined : unescaped(content)
}

const entities: Readonly<Record<string, string>> = {
  ...{ amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" },
}

const unescaped = (text: string): string =>
  text.replace(/&(?:#(\d+)|#x([\da-f]+)|(\w+));/gi, (all, decimal, hex, word) => {
    if (word !== undefined) return entities[word] ?? all
    return String.fromCodePoint(decimal === undefined ? Number.parseInt(hex, 16) : Number(decimal))
  })
