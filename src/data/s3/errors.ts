// This module converts failed S3 responses into errors that explain to the operator what is wrong
// and how to fix it. Every message includes the server's own reason.
import { OperatingError } from '../../platform/operating-error.js'
import { ownValue } from '../../platform/own-value.js'

interface BucketErrorOptions {
  code: string
  status?: number
  isTransient?: boolean
  cause?: unknown
}

/**
 * An S3 failure. `code` is a file system code such as ENOENT, EEXIST or ENOSPC where one applies,
 * and otherwise the S3 error code or the HTTP status.
 */
export class BucketError extends OperatingError {
  override readonly name = 'BucketError'
  readonly code: string
  /** The HTTP status of the response, if the error comes from one. */
  readonly status: number | undefined
  /** Whether the same request may succeed later without any intervention. */
  readonly isTransient: boolean

  constructor(message: string, { code, status, isTransient = false, cause }: BucketErrorOptions) {
    super(message, { cause })
    this.code = code
    this.status = status
    this.isTransient = isTransient
  }
}

/**
 * Returns whether a policy or a retention forbids the request, although the credentials are valid.
 * AWS and Google report that with the status 403, and other servers with 400 or 405.
 */
export const isRefusal = (error: unknown): error is BucketError =>
  error instanceof BucketError &&
  [400, 403, 405].includes(error.status ?? 0) &&
  !error.isTransient &&
  !/Token|AccessKeyId|Signature/.test(error.code)

/** Returns whether the policy of the access key does not cover the request. */
export const isDenied = (error: unknown): error is BucketError =>
  error instanceof BucketError && error.code === 'AccessDenied'

/** An error handler for a request that a limited access key may not be allowed to send. */
export function ignoreDenial(error: unknown): undefined {
  if (isDenied(error)) return undefined
  throw error
}

/**
 * An error handler for a lookup that precedes a read, which would report the same failure. A
 * transient failure of a bucket is thrown, because the read would repeat all of its attempts.
 */
export function ignoreUnlessTransient(error: unknown): undefined {
  if (error instanceof BucketError && error.isTransient) throw error
  return undefined
}

/**
 * Returns whether S3 is overloaded, or the service that issues its credentials is down. An S3
 * server that does not respond at all does not count, because its address may be wrong.
 */
export const isOutage = (error: unknown): error is BucketError =>
  error instanceof BucketError && error.code === 'EAGAIN' && error.status !== noResponseStatus

/** The pseudo HTTP status of a request that received no response. */
export const noResponseStatus = 0

/** The pseudo error code of a successful response that does not come from an S3 server. */
export const notS3Code = 'NotS3'

export interface S3Response {
  readonly status: number
  /** The S3 error code, or the system's if there was no response. It is empty if there is none. */
  readonly code: string
  readonly message: string
  /** The bucket's actual region, if the server reported it. */
  readonly region?: string | undefined
}

/** The details of a failed S3 request, from which its error message is built. */
interface S3Failure extends S3Response {
  /** The bucket name to show in messages: `s3://BUCKET`. */
  readonly bucket: string
  /** The server that the request was sent to. */
  readonly host: string
  /** The region that the request was signed for. */
  readonly requestedRegion: string
  readonly accessKeyId: string
  /** Whether the credentials are temporary. */
  readonly hasSession: boolean
  readonly hasRenewableCredentials: boolean
  /** The permission that the request needs, such as `s3:PutObject`. */
  readonly permission: string
}

/** MinIO reports an expired session as an unknown access key. */
export const isExpiredSession = ({ code, hasSession }: S3Failure): boolean =>
  /^(ExpiredToken|TokenRefreshRequired)$/.test(code) ||
  (hasSession && code === 'InvalidAccessKeyId')

/** AWS never reports that it is out of space, but MinIO, Ceph and others do. */
const isOutOfSpace = ({ status, code }: S3Failure): boolean =>
  status === 507 || /StorageFull|QuotaExceeded|InsufficientStorage|EntityTooManyBytes/.test(code)

const isUntrustedCertificate = ({ status, code }: S3Failure): boolean =>
  status === noResponseStatus && /CERT|UNABLE_TO_VERIFY/.test(code)

/** OpenSSL reports this when a server responds to the TLS handshake in plain text. */
const lacksTls = ({ status, message }: S3Failure): boolean =>
  status === noResponseStatus && /wrong version number|packet length too long/.test(message)

const retryableStatuses = new Set([noResponseStatus, 408, 409, 425, 429])

/** S3 sends these with the status 400, although the request was only slow or damaged in transit. */
const retryableCodes = /^(RequestTimeout|IncompleteBody|BadDigest|SlowDown|.*Throttl.*)$/

export const isRetryable = ({ status, code }: Pick<S3Response, 'status' | 'code'>): boolean =>
  retryableStatuses.has(status) || (status >= 500 && status !== 501) || retryableCodes.test(code)

/** Builds the `BucketError` for a failed request. The code EAGAIN calls for an immediate retry. */
export function toBucketError(failure: S3Failure): BucketError {
  const { bucket, host, status, code, message, accessKeyId } = failure
  const reason =
    status === noResponseStatus
      ? message || code
      : [`${status} ${code}`.trim(), message].filter(Boolean).join(': ')
  const create = (text: string, options?: Partial<BucketErrorOptions>): BucketError =>
    new BucketError(text, { code: code || String(status), status, ...options })
  if (isOutOfSpace(failure)) return create(`${bucket} is full (${reason})`, { code: 'ENOSPC' })
  // The next three are transient, because a proxy or a gateway may intervene only for a while.
  if (code === notS3Code) {
    const problem = `${host} does not respond like an S3 server (${message})`
    return create(`${problem}: check --s3-endpoint and HTTPS_PROXY`, { isTransient: true })
  }
  if (isUntrustedCertificate(failure)) {
    const problem = `the certificate of ${host} is not trusted (${reason})`
    return create(`${problem}: check AWS_CA_BUNDLE and --s3-endpoint`, { isTransient: true })
  }
  if (lacksTls(failure)) {
    const advice = 'check the scheme and the port in --s3-endpoint and HTTPS_PROXY'
    return create(`${host} does not respond with TLS: ${advice}`, { isTransient: true })
  }
  if (isRetryable(failure)) {
    const text = `the S3 server ${host} is unavailable for ${bucket}: ${reason}`
    return create(text, { code: 'EAGAIN', isTransient: true })
  }
  if (isExpiredSession(failure)) {
    const text = `the session of the access key "${accessKeyId}" has expired: get new credentials`
    const isTransient = failure.hasRenewableCredentials
    return create(`${text} (${reason})`, { code: 'ExpiredToken', isTransient })
  }
  // Transient, because the request may only have been delayed, as by a suspension of the machine.
  if (/^(RequestTimeTooSkewed|RequestExpired)$/.test(code)) {
    const problem = `the local clock differs too much from the clock of ${host}`
    return create(`${problem}: correct the system time (${reason})`, { isTransient: true })
  }
  const explain = ownValue(explanationsByCode, code) ?? explanationsByCode[status]
  if (explain === undefined) return create(`${bucket}: ${host} responded with ${reason}`)
  return create(`${explain(failure)} (${reason})`)
}

const wrongRegion = ({ bucket, host, region, requestedRegion }: S3Failure): string =>
  region === undefined || region === requestedRegion
    ? `${bucket} is not at ${host}: set AWS_REGION to its region`
    : `${bucket} is in region ${region}, not ${requestedRegion}: set AWS_REGION=${region}`

const pathStyleForbidden = ({ host }: S3Failure): string =>
  `${host} expects the bucket in the host name: add --s3-virtual-hosted`

/** The explanations by S3 error code, or by HTTP status if the code is absent or not listed. */
const explanationsByCode: Readonly<Record<string, (failure: S3Failure) => string>> = {
  NoSuchBucket: ({ bucket, host }) =>
    `bucket ${bucket} not found at ${host}: create it, or check its name and --s3-endpoint`,
  // This does not claim that the permission is missing: a KMS key or a retention may be the cause.
  403: ({ bucket, accessKeyId, permission }) =>
    `${bucket} refused ${permission} for the access key "${accessKeyId}"`,
  InvalidAccessKeyId: ({ host, accessKeyId }) =>
    `${host} does not recognize access key "${accessKeyId}": check AWS_ACCESS_KEY_ID, AWS_PROFILE`,
  SignatureDoesNotMatch: ({ accessKeyId }) =>
    `the secret of the access key "${accessKeyId}" is wrong: check AWS_SECRET_ACCESS_KEY`,
  InvalidObjectState: ({ bucket }) =>
    `an object in ${bucket} is archived (Glacier or similar): restore it in S3 first`,
  PermanentRedirect: wrongRegion,
  TemporaryRedirect: wrongRegion,
  AuthorizationHeaderMalformed: wrongRegion,
  IllegalLocationConstraintException: wrongRegion,
  301: wrongRegion,
  PathStyleDomainForbidden: pathStyleForbidden,
  SecondLevelDomainForbidden: pathStyleForbidden,
  407: () => 'the proxy requires a login: put the user and password in HTTPS_PROXY',
}
