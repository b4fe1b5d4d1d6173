// This module fetches a member's non-gRPC HTTP resources, such as /metrics and /health, which need
// no login.

import type { IncomingHttpHeaders } from 'node:http'
import { isIP } from 'node:net'
import { checkServerIdentity, type DetailedPeerCertificate } from 'node:tls'
import type { Environment, ForwardProxy, TlsSettings } from '../connection/connection.js'
import type { Symptom } from '../connection/diagnosis/diagnosis.js'
import { type RequestTlsOptions, startHttpRequest } from '../connection/diagnosis/http-request.js'
import { parseEndpoints } from '../connection/endpoints.js'
import { routeThrough } from '../connection/proxy/tunnel.js'
import { readTlsOptions, withAuthorities } from '../connection/tls.js'
import { GeneralError, OperatingError } from '../platform/operating-error.js'
import type { Clock, Timer } from '../platform/time/clock.js'
import type { TlsOptions } from '../protocol/grpc/client/channel.js'
import { DialError, toDialError } from '../protocol/grpc/client/dial-error.js'
import { findWeakness } from '../protocol/grpc/tls/weak-chain.js'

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
  proxy: ForwardProxy | undefined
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
  options: HttpGetOptions,
): Promise<{ status: number; text: string; headers: IncomingHttpHeaders }> {
  const { tls, env, clock, idleTimeoutMs, bytesMax = Number.POSITIVE_INFINITY, signal } = options
  const { addresses, secure, problems } = parseEndpoints([endpoint], tls)
  const [address] = addresses
  if (address === undefined) throw new GeneralError(problems.join('; '))
  const route = routeThrough(options.proxy)
  const tlsOptions = secure ? await withAuthorities(await readTlsOptions(tls), env) : undefined
  const explainFailure = async (error: NodeJS.ErrnoException): Promise<Error> => {
    // In tsctl's standalone executable, which runs on Bun, this error code means that the server
    // closed the connection. Pass no error in that case, which is how `toDialError` recognizes a
    // closed connection.
    const fault = error.code === 'ERR_SOCKET_CLOSED' ? undefined : error
    const [{ diagnoseHttpError }, { diagnose }] = await Promise.all([
      import('../connection/diagnosis/diagnose-failure.js'),
      import('../connection/diagnosis/diagnosis.js'),
    ])
    const observation = await diagnoseHttpError(toDialError(address, fault, { usesTls: secure }), {
      ...route,
      clock,
      tls: tlsOptions,
    })
    return new HttpGetError(diagnose(observation), error)
  }
  return new Promise((resolve, reject) => {
    const request = startHttpRequest(address, {
      path,
      route,
      signal,
      tlsOptions: tlsOptions && tlsRequestOptions(tlsOptions),
    })
    const timeoutFault = { fault: 'silent', reason: 'no response', usesTls: secure } as const
    const onIdle = () => request.destroy(new DialError(address, timeoutFault))
    let idleTimer: Timer | undefined
    const restartIdleTimer = (): void => {
      idleTimer?.cancel()
      if (idleTimeoutMs > 0) idleTimer = clock.after(idleTimeoutMs, onIdle)
    }
    restartIdleTimer()
    request.on('close', () => idleTimer?.cancel())
    request.on('response', (response) => {
      const chunks: Buffer[] = []
      let sizeBytes = 0
      response.on('data', (chunk: Buffer) => {
        if (!request.destroyed) restartIdleTimer()
        chunks.push(chunk)
        sizeBytes += chunk.length
        if (sizeBytes <= bytesMax) return
        reject(new GeneralError(`${endpoint}${path} sends more than ${bytesMax} bytes`))
        request.destroy()
      })
      response.on('end', () => {
        const text = Buffer.concat(chunks).toString()
        resolve({ status: response.statusCode ?? 0, text, headers: response.headers })
      })
      response.on('error', reject)
    })
    request.on('error', (error) => {
      if (signal?.aborted) reject(error)
      else explainFailure(error).then(reject, reject)
    })
  })
}

function tlsRequestOptions(tls: TlsOptions): RequestTlsOptions {
  const { cert, key, ca, insecureSkipVerify, serverName } = tls
  const files = { ...(cert && { cert }), ...(key && { key }), ...(ca && { ca }) }
  const rejectUnauthorized = insecureSkipVerify !== true
  const identity: RequestTlsOptions = {
    checkServerIdentity: (host, certificate) =>
      checkServerIdentity(serverName ?? host, certificate) ??
      // Both runtimes pass the certificate with its issuers.
      findWeakness?.(certificate as DetailedPeerCertificate),
    // SNI does not allow IP addresses.
    ...(serverName !== undefined && isIP(serverName) === 0 && { servername: serverName }),
  }
  return { ...files, ...identity, allowPartialTrustChain: true, rejectUnauthorized }
}
