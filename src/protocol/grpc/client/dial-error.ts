// `DialError` explains why an address could not be reached, with a category (`fault`) for programs
// and a `reason` for users. It exists because Node's socket and TLS errors make the most common
// mistakes (nothing is listening, or only one side uses TLS) hard to distinguish. The original
// error is kept as `cause`.
import { OperatingError } from '../../../platform/operating-error.js'
import { type Address, formatAddress } from '../address.js'
import { Http2ConnectionError } from '../h2/frames.js'
import { parseTlsAlert, type TlsAlert } from '../tls/tls-alert.js'

/** The category of a connection failure, as far as the client can determine it. */
export type DialFault =
  | 'refused'
  | 'noSocket'
  | 'noSuchHost'
  | 'noNameServer'
  | 'noAnswer'
  | 'noRoute'
  | 'forbidden'
  | ProxyFault
  // The connection was established, but the peer sent nothing, closed it, or did not use the
  // expected protocol (HTTP/2 or TLS).
  | 'silent'
  | 'hungUp'
  | 'noHttp2'
  | 'noTls'
  | 'noHttp2OverTls'
  // Problems with the server's certificate.
  | 'unknownAuthority'
  | 'expired'
  | 'notYetValid'
  | 'wrongPurpose'
  | 'wrongName'
  // The server's certificate may be valid, but the TLS library of the single executable rejects it.
  | 'noSignatureUsage'
  // The next two are problems with the client's certificate. The last two are fallbacks:
  // `tlsFailed` for any other TLS error, and `other` for everything else.
  | 'certificateMissing'
  | 'certificateRefused'
  | 'tlsFailed'
  | 'other'

export type ProxyFault = 'proxyDown' | 'notProxy' | 'proxyLoginFailed' | 'proxyTargetFailed'

/** The error with which the stream of `Route.tunnel` fails. Its message is the `reason`. */
export abstract class TunnelError extends OperatingError {
  abstract readonly fault: ProxyFault
}

export class DialError extends OperatingError {
  override readonly name = 'DialError'
  readonly code = 'dialFailed'
  readonly address: Address
  readonly usesTls: boolean
  readonly fault: DialFault
  /** The description of the failure, without the address. */
  readonly reason: string

  constructor(
    address: Address,
    { fault, reason, usesTls }: { fault: DialFault; reason: string; usesTls: boolean },
    options?: ErrorOptions,
  ) {
    super(`${formatAddress(address)}: ${reason}`, options)
    this.address = address
    this.usesTls = usesTls
    this.fault = fault
    this.reason = reason
  }

  /** Returns a copy whose reason ends with `note`. */
  withNote(note: string): DialError {
    const { address, fault, reason, usesTls, cause } = this
    return new DialError(address, { fault, reason: `${reason} (${note})`, usesTls }, { cause })
  }
}

/** Classifies a socket, TLS or HTTP/2 error and wraps it in a `DialError`. */
export function toDialError(
  address: Address,
  error: unknown,
  { usesTls, hasConnected = false }: { usesTls: boolean; hasConnected?: boolean },
): DialError {
  if (error instanceof DialError) return error
  // An earlier connection without TLS shows that the server does not expect it.
  const [fault, problem] = classifyError(error)
  const hint = usesTls || hasConnected ? undefined : hintsByFault[fault]
  const reason = hint === undefined ? problem : `${problem} (${hint})`
  return new DialError(address, { fault, reason, usesTls }, { cause: error })
}

const hintsByFault: Partial<Record<DialFault, string>> = {
  hungUp: 'is it a forwarded port without a server, or does it expect TLS?',
  noHttp2: 'does it expect TLS?',
}

type FaultAndReason = readonly [DialFault, reason: string]

function classifyError(error: unknown): FaultAndReason {
  if (!(error instanceof Error)) return ['hungUp', 'closed the connection immediately']
  if (error instanceof TunnelError) return [error.fault, error.message]
  const code = 'code' in error ? String(error.code) : ''
  const alert = parseTlsAlert({ code })
  const knownFault = alert === undefined ? faultsByErrorCode[code] : faultsByAlert[alert]
  if (knownFault !== undefined) return knownFault
  if (code === 'ECONNRESET' || code === 'EPIPE') return ['hungUp', 'connection reset']
  if (error instanceof Http2ConnectionError) return ['noHttp2', 'does not support HTTP/2']
  if (code === hostnameMismatchCode) return ['wrongName', error.message]
  // The rarer faults of a chain have the TLS library's texts, and most have no code of their own.
  if (['UNSPECIFIED', 'PATH_LENGTH_EXCEEDED', 'CERT_SIGNATURE_FAILURE'].includes(code)) {
    return ['tlsFailed', `TLS failed: ${error.message}`]
  }
  if (code === 'EPROTO' || code.startsWith('ERR_SSL_')) {
    return ['tlsFailed', `TLS failed: ${sslReason(error)}`]
  }
  return ['other', error.message === '' ? code || 'unknown error' : error.message]
}

/** Node's code for a host name mismatch. `verifyHostname()` uses the same code. */
const hostnameMismatchCode = 'ERR_TLS_CERT_ALTNAME_INVALID'

/** This is Go's wording, which is what users search for. */
const unknownAuthority: FaultAndReason = [
  'unknownAuthority',
  'certificate signed by unknown authority',
]
const noTls: FaultAndReason = ['noTls', 'does not use TLS']
const certificateRefused: FaultAndReason = ['certificateRefused', 'refuses the client certificate']

const faultsByErrorCode: Readonly<Record<string, FaultAndReason>> = {
  ECONNREFUSED: ['refused', 'connection refused'],
  ENOENT: ['noSocket', 'no such socket'],
  ENOTFOUND: ['noSuchHost', 'no such host'],
  EAI_AGAIN: ['noNameServer', 'temporary failure in name resolution'],
  ETIMEDOUT: ['noAnswer', 'connection timed out'],
  EHOSTUNREACH: ['noRoute', 'no route to host'],
  ENETUNREACH: ['noRoute', 'network is unreachable'],
  EACCES: ['forbidden', 'permission denied'],
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthority,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  CERT_HAS_EXPIRED: ['expired', 'certificate has expired'],
  CERT_NOT_YET_VALID: ['notYetValid', 'certificate is not yet valid'],
  INVALID_PURPOSE: ['wrongPurpose', 'certificate specifies an incompatible key usage'],
  INVALID_CA: ['unknownAuthority', 'certificate signed by an issuer that is not a CA'],
  ERR_SSL_KEY_USAGE_BIT_INCORRECT: [
    'noSignatureUsage',
    'certificate lacks the key usage digitalSignature',
  ],
  ERR_SSL_WRONG_VERSION_NUMBER: noTls,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: noTls,
}

const faultsByAlert: Readonly<Partial<Record<TlsAlert, FaultAndReason>>> = {
  NO_APPLICATION_PROTOCOL: ['noHttp2OverTls', 'does not support HTTP/2 over TLS'],
  CERTIFICATE_REQUIRED: ['certificateMissing', 'requires a client certificate'],
  BAD_CERTIFICATE: certificateRefused,
  UNSUPPORTED_CERTIFICATE: certificateRefused,
  CERTIFICATE_EXPIRED: certificateRefused,
  CERTIFICATE_REVOKED: certificateRefused,
  CERTIFICATE_UNKNOWN: certificateRefused,
  UNKNOWN_CA: certificateRefused,
}

/** Extracts OpenSSL's reason, which is one of the colon-separated fields of the error message. */
function sslReason(error: Error): string {
  if ('reason' in error && typeof error.reason === 'string') return error.reason
  return error.message.split(':')[5] ?? error.message
}
