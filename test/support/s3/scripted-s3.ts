// A small in-memory S3 server on loopback, for the cases that a real server cannot produce. A test
// can replace any response, and can thereby also play STS, SSO or a metadata service. The server
// checks no signature.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { tlsFixture } from '../network/tls-fixture.js'

export interface ReceivedRequest {
  readonly method: string
  readonly url: URL
  readonly headers: http.IncomingHttpHeaders
  readonly body: Buffer
  /** The access key that signed the request, if any. */
  readonly accessKeyId: string | undefined
}

export interface ScriptedResponse {
  readonly status?: number
  readonly headers?: http.OutgoingHttpHeaders
  readonly body?: string | Buffer
}

export interface ScriptedS3 extends AsyncDisposable {
  readonly endpoint: string
  /** The objects of all buckets, by name. */
  readonly objects: Map<string, Buffer>
  readonly requests: ReceivedRequest[]
  /** Returns the response to a request, or undefined to let the bucket handle it. */
  script: ((request: ReceivedRequest) => ScriptedResponse | undefined) | undefined
}

export const s3Error = (status: number, code: string, message = ''): ScriptedResponse => ({
  status,
  body: `<Error><Code>${code}</Code><Message>${message}</Message></Error>\n`,
})

/** With `hasTls`, the certificate is signed by fixtures/tls/ca.crt. */
export async function startScriptedS3({ hasTls = false } = {}): Promise<ScriptedS3> {
  const listener: http.RequestListener = async (incoming, response) => {
    const { method = '', headers } = incoming
    const url = new URL(incoming.url ?? '', scripted.endpoint)
    const accessKeyId = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1]
    const request = { method, url, headers, accessKeyId, body: await buffer(incoming) }
    scripted.requests.push(request)
    const result = scripted.script?.(request) ?? serveBucket(scripted.objects, request)
    const { status = 200, body = '' } = result
    response.writeHead(status, { 'content-length': Buffer.byteLength(body), ...result.headers })
    response.end(body)
  }
  const [cert, key] = ['server.crt', 'server.key'].map((name) => readFileSync(tlsFixture(name)))
  const server = hasTls ? https.createServer({ cert, key }, listener) : http.createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const scripted: ScriptedS3 = {
    endpoint: `${hasTls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`,
    objects: new Map(),
    requests: [],
    script: undefined,
    async [Symbol.asyncDispose]() {
      server.close()
      server.closeAllConnections()
    },
  }
  return scripted
}

function serveBucket(objects: Map<string, Buffer>, request: ReceivedRequest): ScriptedResponse {
  const { method, url, headers, body } = request
  const name = decodeURIComponent(url.pathname.split('/').slice(2).join('/'))
  if (url.searchParams.has('uploads')) return { body: '<ListMultipartUploadsResult/>' }
  if (name === '') {
    const prefix = url.searchParams.get('prefix') ?? ''
    const entries = [...objects].filter(([key]) => key.startsWith(prefix))
    return listing(entries.map(([key, { length }]) => ({ name: key, size: length })))
  }
  if (method === 'PUT') {
    if (headers['if-none-match'] && objects.has(name)) return s3Error(412, 'PreconditionFailed')
    objects.set(name, body)
    return { headers: { etag: '"1"' } }
  }
  if (method === 'DELETE') {
    objects.delete(name)
    return { status: 204 }
  }
  // Like some real servers, this one ignores the Range header.
  const content = objects.get(name)
  return content === undefined ? s3Error(404, 'NoSuchKey') : { body: content }
}

/** Returns one page of a listing. `pagination` replaces the element that marks the last page. */
export function listing(
  objects: readonly { name: string; size: number }[],
  pagination = '<IsTruncated>false</IsTruncated>',
): ScriptedResponse {
  const entries = objects.map(
    ({ name, size }) => `<Contents><Key>${name}</Key><Size>${size}</Size></Contents>`,
  )
  return { body: `<ListBucketResult>${pagination}${entries.join('')}</ListBucketResult>` }
}
