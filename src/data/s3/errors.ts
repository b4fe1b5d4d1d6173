// errors.ts: what a bucket refuses, for the person who set it up: what is wrong and what to do.

/** `code` is ENOENT, EEXIST or ENOSPC, as of files, or else the word of the server. */
export class BucketError extends Error {
  override readonly name = 'BucketError'
  readonly code: string
  /** The same request may succeed later, without anybody's doing. */
  readonly isTransient: boolean

  constructor(
    message: string,
    { code, isTransient = false, cause }: { code: string; isTransient?: boolean; cause?: unknown },
  ) {
    super(message, { cause })
    this.code = code
    this.isTransient = isTransient
  }
}

/** The status of what did not come. */
export const noResponseStatus = 0

export interface S3Failure {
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
  requestedRegion: string
  accessKeyId: string
  hasRenewableCredentials?: boolean | undefined
  /** The right that the request needs, such as `s3:PutObject`. */
  permission: string
}

/** Of servers that have no room: AWS never says so, MinIO, Ceph and others do. */
const isOutOfSpace = ({ status, code = '' }: S3Failure): boolean =>
  status === 507 || /StorageFull|QuotaExceeded|InsufficientStorage|EntityTooManyBytes/.test(code)

/** They say nothing more than: later. */
const transientStatuses = new Set([noResponseStatus, 408, 409, 425, 429, 500, 502, 503, 504])

export function toBucketError(failure: S3Failure): BucketError {
  const { bucket, host, status, code = '', message } = failure
  if (isOutOfSpace(failure)) return new BucketError(`${bucket} is full`, { code: 'ENOSPC' })
  const details = [status || '', code, message].filter(Boolean).join(' ')
  if (transientStatuses.has(status)) {
    const text = `${host} does not serve ${bucket}: ${details}`
    return new BucketError(text, { code: 'EAGAIN', isTransient: true })
  }
  const cause = new Error(`${host} answers ${details}`)
  const formatMessage = messagesByCode[code] ?? messagesByCode[status]
  const text = formatMessage === undefined ? `${bucket}: ${cause.message}` : formatMessage(failure)
  const isTransient = code === 'ExpiredToken' && failure.hasRenewableCredentials === true
  return new BucketError(text, { code: code || String(status), cause, isTransient })
}

const wrongRegionMessage = ({ bucket, host, region, requestedRegion }: S3Failure): string =>
  region === undefined || region === requestedRegion
    ? `${bucket} is not at ${host}: set AWS_REGION to its region`
    : `${bucket} is in the region ${region}, not ${requestedRegion}: set AWS_REGION=${region}`

const clockSkewMessage = ({ host }: S3Failure): string =>
  `the clock of this machine differs from that of ${host} by more than the server allows: set it`

/** By the word of the server, or by the status where it sends none. */
const messagesByCode: Readonly<Record<string, (failure: S3Failure) => string>> = {
  NoSuchBucket: ({ bucket, host }) =>
    `there is no bucket ${bucket} at ${host}: create it, or correct its name or --s3-endpoint`,
  AccessDenied: ({ bucket, accessKeyId, permission }) =>
    `the access key ${accessKeyId} may not do this in ${bucket}: it needs the right ${permission}`,
  403: ({ bucket, accessKeyId, permission }) =>
    `${bucket} refuses the access key ${accessKeyId}: is its secret right, does it have ${permission}?`,
  InvalidAccessKeyId: ({ host, accessKeyId }) =>
    `${host} does not know the access key ${accessKeyId}: check AWS_ACCESS_KEY_ID, AWS_PROFILE`,
  SignatureDoesNotMatch: ({ accessKeyId }) =>
    `the secret of the access key ${accessKeyId} is wrong: check AWS_SECRET_ACCESS_KEY`,
  ExpiredToken: ({ accessKeyId }) =>
    `the session of the access key ${accessKeyId} has ended: get new credentials`,
  RequestTimeTooSkewed: clockSkewMessage,
  RequestExpired: clockSkewMessage,
  PermanentRedirect: wrongRegionMessage,
  TemporaryRedirect: wrongRegionMessage,
  AuthorizationHeaderMalformed: wrongRegionMessage,
  IllegalLocationConstraintException: wrongRegionMessage,
  301: wrongRegionMessage,
  NotImplemented: ({ bucket, host }) =>
    `${bucket}: ${host} lacks a part of S3 that a backup needs, such as conditional writes`,
}
