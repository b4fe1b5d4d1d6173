// This module recognizes the TLS alert that a peer sent before closing the connection, and
// describes it in Go's wording, which is what users search logs for. An alert is identified by the
// end of OpenSSL's error code, because the middle names a protocol version that varies between
// releases: ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE or ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE.

const alertTexts = {
  BAD_CERTIFICATE: 'bad certificate',
  UNSUPPORTED_CERTIFICATE: 'unsupported certificate',
  CERTIFICATE_EXPIRED: 'expired certificate',
  CERTIFICATE_REVOKED: 'revoked certificate',
  CERTIFICATE_UNKNOWN: 'unknown certificate',
  UNKNOWN_CA: 'unknown certificate authority',
  CERTIFICATE_REQUIRED: 'certificate required',
  NO_APPLICATION_PROTOCOL: 'no application protocol',
  HANDSHAKE_FAILURE: 'handshake failure',
  PROTOCOL_VERSION: 'protocol version not supported',
} as const

export type TlsAlert = keyof typeof alertTexts

/** Returns the alert that an error reports, or undefined if it is not a known alert. */
export function parseTlsAlert({ code = '' }: { code?: string | undefined }): TlsAlert | undefined {
  const [, name = ''] = /^ERR_SSL_.*_ALERT_([A-Z_]+)$/.exec(code) ?? []
  return name in alertTexts ? (name as TlsAlert) : undefined
}

/** Returns Go's error message for an alert received from the peer. */
export function alertText(alert: TlsAlert): string {
  return `remote error: tls: ${alertTexts[alert]}`
}
