// http-page.ts: what a member tells over plain HTTP, without a user: metrics, health.
import http from 'node:http'
import https from 'node:https'
import type { Clock } from '../../platform/clock.js'
import type { TlsOptions } from '../../protocol/grpc/client/channel.js'
import { DialError, dialError } from '../../protocol/grpc/client/dial-error.js'
import type { TlsSettings } from '../connection.js'
import { parseEndpoints } from '../endpoints.js'
import type { Environment } from '../system-authorities.js'
import { readTls, withAuthorities } from '../tls.js'

interface PageOptions {
  tls: TlsSettings
  env: Environment
  clock: Clock
  /** How long the server may say nothing. */
  silenceMs: number
}

/** @throws ConnectionError about the TLS settings; other errors when there is no answer */
export async function httpPage(
  endpoint: string,
  path: string,
  { tls, env, clock, silenceMs }: PageOptions,
): Promise<{ status: number; text: string }> {
  const { addresses, secure, problems } = parseEndpoints([endpoint], tls)
  const [address] = addresses
  if (address === undefined) throw new Error(problems.join('; '))
  const place = 'path' in address ? { socketPath: address.path } : address
  const options = { ...place, path, timeout: silenceMs, agent: false }
  const trusted = secure ? await withAuthorities(await readTls(tls), env) : undefined
  const whyNot = async (error: NodeJS.ErrnoException): Promise<Error> => {
    // In the single executable a server that hangs up has this name.
    const fault = error.code === 'ERR_SOCKET_CLOSED' ? undefined : error
    const [{ seenAt }, { diagnosis }] = await Promise.all([
      import('./evidence.js'),
      import('./diagnosis.js'),
    ])
    const seen = await seenAt(dialError(address, fault, secure), { clock, tls: trusted })
    return new Error(diagnosis(seen).cause, { cause: error })
  }
  return new Promise((resolve, reject) => {
    const get = secure ? https.get : http.get
    const request = get({ ...options, ...requestOptions(trusted) }, (response) => {
      const pieces: Buffer[] = []
      response.on('data', (piece: Buffer) => pieces.push(piece))
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, text: Buffer.concat(pieces).toString() })
      })
      response.on('error', reject)
    })
    const silence = { fault: 'silent', reason: 'no answer', usesTls: secure } as const
    request.on('timeout', () => request.destroy(new DialError(address, silence)))
    request.on('error', (error) => void whyNot(error).then(reject, reject))
  })
}

function requestOptions(tls: TlsOptions | undefined): https.RequestOptions {
  if (tls === undefined) return {}
  const { cert, key, ca, insecureSkipVerify } = tls
  const files = { ...(cert && { cert }), ...(key && { key }), ...(ca && { ca }) }
  const rejectUnauthorized = insecureSkipVerify !== true
  return { ...files, allowPartialTrustChain: true, rejectUnauthorized }
}
