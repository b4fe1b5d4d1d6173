// This module converts failed S3 responses into errors that explain to the operator what is wrong
// and how to fix it.
import { ownValue } from '../../platform/own-value.js'

/**
 * An S3 failure. `code` is a file system code such as ENOENT, EEXIST or ENOSPC where one applies,
 * and otherwise the S3 error code or the HTTP status.
 */
export class BucketError extends Error {
  override readonly name = 'BucketError'
  readonly code: string
  /** Whether the same request may succeed later without any intervention. */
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

/** The pseudo HTTP status of a request that received no response. */
export const noResponseStatus = 0

/** The details of a failed S3 request, from which its error message is built. */
export interface S3Failure {
  /** The bucket name to show in messages: `s3://BUCKET`. */
  bucket: string
  /** The host that the request was sent to. */
  host: string
  status: number
  /** The S3 error code, or empty if the server sent none. */
  code?: string
  message?: string
  /** The bucket's actual region, if the server reported it. */
  region?: string | undefined
  /** The region that the request was signed for. */
  requestedRegion: string
  accessKeyId: string
  hasRenewableCredentials?: boolean | undefined
  /** The permission that the request needs, such as `s3:PutObject`. */
  permission: string
}

/**
 * Returns whether the server is out of space. AWS never reports this, but MinIO, Ceph and others
 * do.
 */
const isOutOfSpace = ({ status, code = '' }: S3Failure): boolean =>
  status === 507 || /StorageFull|QuotaExceeded|InsufficientStorage|EntityTooManyBytes/.test(code)

/** The HTTP statuses that only mean "try again later". */
const transientStatuses = new Set([noResponseStatus, 408, 409, 425, 429, 500, 502, 503, 504])

/** Builds the `BucketError` for a failed request. */
export function toBucketError(failure: S3Failure): BucketError {
  const { bucket, host, status, code = '', message } = failure
  if (isOutOfSpace(failure)) return new BucketError(`${bucket} is full`, { code: 'ENOSPC' })
  const details = [status || '', code, message].filter(Boolean).join(' ')
  if (transientStatuses.has(status)) {
    const text = `${host} does not serve ${bucket}: ${details}`
    return new BucketError(text, { code: 'EAGAIN', isTransient: true })
  }
  const cause = new Error(`${host} answers ${details}`)
  const formatMessage = ownValue(messagesByCode, code) ?? messagesByCode[status]
  const text = formatMessage === undefined ? `${bucket}: ${cause.message}` : formatMessage(failure)
  const isTransient = code === 'ExpiredToken' && failure.hasRenewableCredentials === true
  return new BucketError(text, { code: code || String(status), cause, isTransient })
}

const wrongRegionMessage = ({ bucket, host, region, requestedRegion }: S3Failure): string =>
  region === undefined || region === requestedRegion
    ? `${bucket} is not at ${host}: set AWS_REGION to its region`
    : `${bucket} is in region ${region}, not ${requestedRegion}: set AWS_REGION=${region}`

const clockSkewMessage = ({ host }: S3Failure): string =>
  `the local clock differs too much from the clock of ${host}: correct the system time`

/** The error messages by S3 error code, or by HTTP status if the code is absent or not listed. */
const messagesByCode: Readonly<Record<string, (failure: S3Failure) => string>> = {
  NoSuchBucket: ({ bucket, host }) =>
    `bucket ${bucket} not found at ${host}: create it, or check its name and --s3-endpoint`,
  AccessDenied: ({ bucket, accessKeyId, permission }) =>
    `the access key ${accessKeyId} may not do this in ${bucket}: it needs the right ${permission}`,
  403: ({ bucket, accessKeyId, permission }) =>
    `${bucket} refuses the access key ${accessKeyId}: ` +
    `is its secret right, does it have ${permission}?`,
  InvalidAccessKeyId: ({ host, accessKeyId }) =>
    `${host} does not recognize access key ${accessKeyId}: check AWS_ACCESS_KEY_ID, AWS_PROFILE`,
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
    `${bucket}: ${host} lacks an S3 feature that backups need, such as conditional writes`,
}
