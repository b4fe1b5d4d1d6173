// This module fetches a member's non-gRPC HTTP resources, such as /metrics and /health, which need
// no login.

import http from 'node:http'
import https from 'node:https'
import { isIP } from 'node:net'
import { checkServerIdentity } from 'node:tls'
import type { Clock } from '../../platform/clock.js'
import { OperatingError } from '../../platform/operating-error.js'
import type { TlsOptions } from '../../protocol/grpc/client/channel.js'
import { DialError, toDialError } from '../../protocol/grpc/client/dial-error.js'
import type { TlsSettings } from '../connection.js'
import { parseEndpoints } from '../endpoints.js'
import type { Environment } from '../system-authorities.js'
import { readTlsOptions, withAuthorities } from '../tls.js'
import type { Symptom } from './diagnosis.js'

/** A request that got no response, with the diagnosed cause as its message. */
export class HttpGetError extends OperatingError {
  readonly code = 'httpGetFailed'
  readonly symptom: Symptom

  constructor(diagnosis: { symptom: Symptom; cause: string }, cause: Error) {
    super(diagnosis.cause, { cause })
    this.symptom = diagnosis.symptom
  }
}

export interface HttpGetOptions {
  tls: TlsSettings
  env: Environment
  clock: Clock
  /** How long the server may be idle before the request fails. */
  idleTimeoutMs: number
  /** The request fails if the response is larger. */
  bytesMax?: number
  signal?: AbortSignal
}

/**
 * Sends a GET request to an endpoint. Throws a ConnectionError for invalid TLS settings, and other
 * errors if there is no response.
 */
export async function httpGet(
  endpoint: string,
  path: string,
  { tls, env, clock, idleTimeoutMs, bytesMax = Number.POSITIVE_INFINITY, signal }: HttpGetOptions,
): Promise<{ status: number; text: string; headers: http.IncomingHttpHeaders }> {
  const { addresses, secure, problems } = parseEndpoints([endpoint], tls)
  const [address] = addresses
  if (address === undefined) throw new Error(problems.join('; '))
  const target = 'path' in address ? { socketPath: address.path } : address
  const options = { ...target, path, timeout: idleTimeoutMs, agent: false, signal }
  const tlsOptions = secure ? await withAuthorities(await readTlsOptions(tls), env) : undefined
  const explainFailure = async (error: NodeJS.ErrnoException): Promise<Error> => {
    // In tsctl's standalone executable, which runs on Bun, this error code means that the server
    // closed the connection. Pass no error in that case, which is how `toDialError` recognizes a
    // closed connection.
    const fault = error.code === 'ERR_SOCKET_CLOSED' ? undefined : error
    const [{ diagnoseHttpError }, { diagnose }] = await Promise.all([
      import('./diagnose-failure.js'),
      import('./diagnosis.js'),
    ])
    const observation = await diagnoseHttpError(toDialError(address, fault, { usesTls: secure }), {
      clock,
      tls: tlsOptions,
    })
    return new HttpGetError(diagnose(observation), error)
  }
  return new Promise((resolve, reject) => {
    const get = secure ? https.get : http.get
    const request = get({ ...options, ...tlsRequestOptions(tlsOptions) }, (response) => {
      const chunks: Buffer[] = []
      let sizeBytes = 0
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk)
        sizeBytes += chunk.length
        if (sizeBytes <= bytesMax) return
        reject(new Error(`${endpoint}${path} sends more than ${bytesMax} bytes`))
        request.destroy()
      })
      response.on('end', () => {
        const text = Buffer.concat(chunks).toString()
        resolve({ status: response.statusCode ?? 0, text, headers: response.headers })
      })
      response.on('error', reject)
    })
    const timeoutFault = { fault: 'silent', reason: 'no response', usesTls: secure } as const
    request.on('timeout', () => request.destroy(new DialError(address, timeoutFault)))
    request.on('error', (error) => {
      if (signal?.aborted) reject(error)
      else explainFailure(error).then(reject, reject)
    })
  })
}

function tlsRequestOptions(tls: TlsOptions | undefined): https.RequestOptions {
  if (tls === undefined) return {}
  const { cert, key, ca, insecureSkipVerify, serverName } = tls
  const files = { ...(cert && { cert }), ...(key && { key }), ...(ca && { ca }) }
  const rejectUnauthorized = insecureSkipVerify !== true
  const identity: https.RequestOptions =
    serverName === undefined
      ? {}
      : {
          checkServerIdentity: (_host, certificate) => checkServerIdentity(serverName, certificate),
          // SNI does not allow IP addresses.
          ...(isIP(serverName) === 0 && { servername: serverName }),
        }
  return { ...files, ...identity, allowPartialTrustChain: true, rejectUnauthorized }
}
