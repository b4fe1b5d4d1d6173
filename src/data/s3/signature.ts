// signature.ts: signs a request to S3 (AWS Signature Version 4).
import { createHash, createHmac } from 'node:crypto'

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

export interface Signing {
  readonly region: string
  readonly credentials: Credentials
  /** Milliseconds since 1970. */
  readonly time: number
}

/** The headers to send. Path and query are signed as they stand: see strictly(). */
export function signedHeaders(
  request: { method: string; url: URL; headers: Record<string, string>; body: Uint8Array },
  { region, credentials, time }: Signing,
): Record<string, string> {
  const { method, url, headers, body } = request
  const { accessKeyId, secretAccessKey, sessionToken } = credentials
  const stamp = new Date(time).toISOString().replace(/[-:]|\.\d+/g, '')
  const sum = sha256(body)
  const own = { ...headers, 'x-amz-content-sha256': sum, 'x-amz-date': stamp }
  const sent = sessionToken ? { ...own, 'x-amz-security-token': sessionToken } : own
  const lines = Object.entries({ ...sent, host: url.host }).sort(([a], [b]) => (a < b ? -1 : 1))
  const names = lines.map(([name]) => name).join(';')
  const told = lines.map(([name, value]) => `${name}:${value}\n`).join('')
  const canonical = [method, url.pathname, url.search.slice(1), told, names, sum].join('\n')
  const scope = [stamp.slice(0, 8), region, 's3', 'aws4_request']
  const text = ['AWS4-HMAC-SHA256', stamp, scope.join('/'), sha256(canonical)].join('\n')
  const key = scope.reduce<string | Buffer>(hmac, `AWS4${secretAccessKey}`)
  const credential = `Credential=${accessKeyId}/${scope.join('/')}`
  const signature = `Signature=${hmac(key, text).toString('hex')}`
  const authorization = `AWS4-HMAC-SHA256 ${credential}, SignedHeaders=${names}, ${signature}`
  return { ...sent, authorization }
}

export const sha256 = (content: string | Uint8Array): string =>
  createHash('sha256').update(content).digest('hex')

const hmac = (key: string | Buffer, text: string): Buffer =>
  createHmac('sha256', key).update(text).digest()

/** Only letters, digits and `-._~` stand for themselves. */
export const strictly = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (letter) => {
    return `%${letter.charCodeAt(0).toString(16).toUpperCase()}`
  })
