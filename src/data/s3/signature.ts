// This module signs S3 requests with AWS Signature Version 4.
import { createHash, createHmac } from 'node:crypto'

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

export interface SigningOptions {
  readonly region: string
  readonly credentials: Credentials
  /** The time of signing, in milliseconds since the Unix epoch. */
  readonly time: number
}

/**
 * Returns the headers to send, including the signature. The path and query are signed verbatim, so
 * they must already be encoded with `awsUriEncode`.
 */
export function signedHeaders(
  request: { method: string; url: URL; headers: Record<string, string>; body: Uint8Array },
  { region, credentials, time }: SigningOptions,
): Record<string, string> {
  const { method, url, headers, body } = request
  const { accessKeyId, secretAccessKey, sessionToken } = credentials
  const timestamp = new Date(time).toISOString().replace(/[-:]|\.\d+/g, '')
  const payloadHash = sha256Hex(body)
  const baseHeaders = { ...headers, 'x-amz-content-sha256': payloadHash, 'x-amz-date': timestamp }
  const allHeaders = sessionToken
    ? { ...baseHeaders, 'x-amz-security-token': sessionToken }
    : baseHeaders
  const sortedHeaders = Object.entries({ ...allHeaders, host: url.host }).sort(([a], [b]) =>
    a < b ? -1 : 1,
  )
  const signedHeaderNames = sortedHeaders.map(([name]) => name).join(';')
  const canonicalHeaders = sortedHeaders.map(([name, value]) => `${name}:${value}\n`).join('')
  const canonicalRequest = [
    method,
    url.pathname,
    url.search.slice(1),
    canonicalHeaders,
    signedHeaderNames,
    payloadHash,
  ].join('\n')
  const scope = [timestamp.slice(0, 8), region, 's3', 'aws4_request']
  const stringToSign = [
    'AWS4-HMAC-SHA256',
    timestamp,
    scope.join('/'),
    sha256Hex(canonicalRequest),
  ].join('\n')
  const signingKey = scope.reduce<string | Buffer>(hmac, `AWS4${secretAccessKey}`)
  const credential = `Credential=${accessKeyId}/${scope.join('/')}`
  const signedHeaders = `SignedHeaders=${signedHeaderNames}`
  const signature = `Signature=${hmac(signingKey, stringToSign).toString('hex')}`
  const authorization = `AWS4-HMAC-SHA256 ${credential}, ${signedHeaders}, ${signature}`
  return { ...allHeaders, authorization }
}

export const sha256Hex = (content: string | Uint8Array): string =>
  createHash('sha256').update(content).digest('hex')

const hmac = (key: string | Buffer, text: string): Buffer =>
  createHmac('sha256', key).update(text).digest()

/**
 * Percent-encodes everything except letters, digits and `-._~`, as Signature Version 4 requires.
 */
export const awsUriEncode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (character) => {
    return `%${character.charCodeAt(0).toString(16).toUpperCase()}`
  })
