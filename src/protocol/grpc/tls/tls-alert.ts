// tls-alert.ts: what the other end of a TLS connection said before it hung up, in Go's words, by
// which people search logs. OpenSSL's codes name a version of TLS in front, which changes from
// release to release: ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE, ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE.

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

/** Undefined: the error is something else. */
export function parseTlsAlert({ code = '' }: { code?: string | undefined }): TlsAlert | undefined {
  const [, name = ''] = /^ERR_SSL_.*_ALERT_([A-Z_]+)$/.exec(code) ?? []
  return name in alertTexts ? (name as TlsAlert) : undefined
}

export function alertText(alert: TlsAlert): string {
  return `remote error: tls: ${alertTexts[alert]}`
}
