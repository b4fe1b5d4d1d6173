// Tests that a TLS alert from the peer is recognized regardless of the OpenSSL version that Node
// was built with.
import { expect, test } from 'vitest'
import { toDialError } from '../../../../src/protocol/grpc/client/dial-error.js'
import { alertText, parseTlsAlert } from '../../../../src/protocol/grpc/tls/tls-alert.js'

const address = { host: 'h', port: 1 }

test.each([
  ['ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE', 'certificateRefused', 'bad certificate'],
  ['ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE', 'certificateRefused', 'bad certificate'],
  ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', 'certificateMissing', 'certificate required'],
] as const)('recognizes %s', (code, fault, text) => {
  const error = Object.assign(new Error('tls'), { code })
  expect(toDialError(address, error, { usesTls: true }).fault).toBe(fault)
  const alert = parseTlsAlert(error)
  expect(alert && alertText(alert)).toBe(`remote error: tls: ${text}`)
})

test('does not treat other errors as alerts', () => {
  expect(parseTlsAlert({ code: 'ERR_SSL_WRONG_VERSION_NUMBER' })).toBeUndefined()
  expect(parseTlsAlert({ code: 'ERR_SSL_X_ALERT_toString' })).toBeUndefined()
})

test('a reset suggests TLS only if no connection without TLS has worked', () => {
  const reset = Object.assign(new Error('reset'), { code: 'ECONNRESET' })
  const reasons = [false, true].map(
    (hasConnected) =>
      toDialError({ host: '127.0.0.1', port: 1 }, reset, { usesTls: false, hasConnected }).reason,
  )
  expect(reasons).toEqual([
    expect.stringMatching(/^connection reset .*does it expect TLS/),
    'connection reset',
  ])
})
