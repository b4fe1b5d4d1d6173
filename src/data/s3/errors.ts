// errors.ts: what a bucket refuses, for the person who set it up: what is wrong and what to do.

/** `code` is ENOENT, EEXIST or ENOSPC, as of files, or else the word of the server. */
export class BucketError extends Error {
  override readonly name = 'BucketError'
  readonly code: string
  /** The same request may succeed later, without anybody's doing. */
  readonly isPassing: boolean

  constructor(
    message: string,
    { code, isPassing = false, cause }: { code: string; isPassing?: boolean; cause?: unknown },
  ) {
    super(message, { cause })
    this.code = code
    this.isPassing = isPassing
  }
}

/** The status of what did not come. */
export const noAnswer = 0

export interface Refusal {
  /** What a message calls the bucket: s3://BUCKET */
  bucket: string
  /** Where it was asked for. */
  host: string
  status: number
  /** The server's word for it; empty when it sent none. */
  code?: string
  message?: string
  /** Where the bucket is, if the server says so, and where it was looked for. */
  region?: string | undefined
  asked: string
  accessKeyId: string
  areRenewed?: boolean | undefined
  /** The right that the request needs, such as `s3:PutObject`. */
  right: string
}

/** Of servers that have no room: AWS never says so, MinIO, Ceph and others do. */
const isFull = ({ status, code = '' }: Refusal): boolean =>
  status === 507 || /StorageFull|QuotaExceeded|InsufficientStorage|EntityTooManyBytes/.test(code)

/** They say nothing more than: later. */
const passing = new Set([noAnswer, 408, 409, 425, 429, 500, 502, 503, 504])

export function refused(refusal: Refusal): BucketError {
  const { bucket, host, status, code = '', message } = refusal
  if (isFull(refusal)) return new BucketError(`${bucket} is full`, { code: 'ENOSPC' })
  const said = [status || '', code, message].filter(Boolean).join(' ')
  if (passing.has(status)) {
    const text = `${host} does not serve ${bucket}: ${said}`
    return new BucketError(text, { code: 'EAGAIN', isPassing: true })
  }
  const cause = new Error(`${host} answers ${said}`)
  const why = reasons[code] ?? reasons[status]
  const text = why === undefined ? `${bucket}: ${cause.message}` : why(refusal)
  const isPassing = code === 'ExpiredToken' && refusal.areRenewed === true
  return new BucketError(text, { code: code || String(status), cause, isPassing })
}

const movedTo = ({ bucket, host, region, asked }: Refusal): string =>
  region === undefined || region === asked
    ? `${bucket} is not at ${host}: set AWS_REGION to its region`
    : `${bucket} is in the region ${region}, not ${asked}: set AWS_REGION=${region}`

const clockIsOff = ({ host }: Refusal): string =>
  `the clock of this machine differs from that of ${host} by more than the server allows: set it`

/** By the word of the server, or by the status where it sends none. */
const reasons: Readonly<Record<string, (refusal: Refusal) => string>> = {
  NoSuchBucket: ({ bucket, host }) =>
    `there is no bucket ${bucket} at ${host}: create it, or correct its name or --s3-endpoint`,
  AccessDenied: ({ bucket, accessKeyId, right }) =>
    `the access key ${accessKeyId} may not do this in ${bucket}: it needs the right ${right}`,
  403: ({ bucket, accessKeyId, right }) =>
    `${bucket} refuses the access key ${accessKeyId}: is its secret right, does it have ${right}?`,
  InvalidAccessKeyId: ({ host, accessKeyId }) =>
    `${host} does not know the access key ${accessKeyId}: check AWS_ACCESS_KEY_ID, AWS_PROFILE`,
  SignatureDoesNotMatch: ({ accessKeyId }) =>
    `the secret of the access key ${accessKeyId} is wrong: check AWS_SECRET_ACCESS_KEY`,
  ExpiredToken: ({ accessKeyId }) =>
    `the session of the access key ${accessKeyId} has ended: get new credentials`,
  RequestTimeTooSkewed: clockIsOff,
  RequestExpired: clockIsOff,
  PermanentRedirect: movedTo,
  TemporaryRedirect: movedTo,
  AuthorizationHeaderMalformed: movedTo,
  IllegalLocationConstraintException: movedTo,
  301: movedTo,
  NotImplemented: ({ bucket, host }) =>
    `${bucket}: ${host} lacks a part of S3 that a backup needs, such as conditional writes`,
}
