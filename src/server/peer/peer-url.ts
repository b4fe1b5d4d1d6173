// This module converts a member's peer URL to HTTP request options, and chooses among a member's
// URLs.
import { X509Certificate } from 'node:crypto'
import type { RequestOptions } from 'node:https'
import { checkServerIdentity, type DetailedPeerCertificate } from 'node:tls'
import { GeneralError } from '../../platform/operating-error.js'
import { type MemberUrl, parseMemberUrl } from '../../protocol/etcd/member-url.js'
import type { TlsOptions } from '../../protocol/grpc/address.js'
import { findWeakness } from '../../protocol/grpc/tls/weak-chain.js'

/**
 * The TLS settings with which this member authenticates to peers and verifies them. They are
 * ignored for http URLs.
 */
export interface PeerTls extends TlsOptions {
  /**
   * An additional check of a server certificate that a trusted CA has signed. Returns the reason to
   * reject it, if any.
   */
  readonly problem?: (certificate: X509Certificate) => string | undefined
}

/**
 * TLS settings, or a function that returns the current ones, because certificates can be renewed
 * while the member runs.
 */
export type PeerTlsSource = PeerTls | (() => PeerTls)

export interface RequestTarget {
  isTls: boolean
  options: RequestOptions
}

/**
 * Returns the options for a request to `path` at a peer URL, apart from those of `tlsOptions`.
 * @throws TypeError if `url` is invalid
 */
export function buildRequestTarget(url: string, path: string): RequestTarget {
  const { scheme, host, port } = parsePeerUrl(url)
  const isTls = scheme === 'https' || scheme === 'unixs'
  const address = scheme.startsWith('unix')
    ? { socketPath: url.replace(/^unixs?:\/\//, '') }
    : { hostname: host, port: port || (isTls ? 443 : 80) }
  return { isTls, options: { ...address, path } }
}

/**
 * Parses a peer URL leniently. Data written before URLs were validated may contain one with a path
 * or without a port.
 */
function parsePeerUrl(url: string): Omit<MemberUrl, 'text'> {
  try {
    return parseMemberUrl(url)
  } catch {
    const { protocol, hostname, port } = new URL(url)
    const scheme = protocol === 'https:' ? 'https' : 'http'
    return { scheme, host: hostname.replace(/^\[|\]$/g, ''), port }
  }
}

/** Returns the options for a new TLS connection, from the current settings. */
export function tlsOptions(source: PeerTlsSource = {}): RequestOptions {
  const tls = typeof source === 'function' ? source() : source
  const { ca, cert, key, serverName, insecureSkipVerify, problem } = tls
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(serverName === undefined ? {} : { servername: serverName }),
    rejectUnauthorized: insecureSkipVerify !== true,
    minVersion: 'TLSv1.2',
    ...((problem ?? findWeakness) && {
      checkServerIdentity: (host, certificate) => {
        const rejectionReason = problem?.(new X509Certificate(certificate.raw))
        return (
          checkServerIdentity(host, certificate) ??
          // Both runtimes pass the certificate with its issuers.
          findWeakness?.(certificate as DetailedPeerCertificate) ??
          (rejectionReason ? new GeneralError(rejectionReason) : undefined)
        )
      },
    }),
  }
}

/**
 * Chooses among a member's URLs. It uses one URL until that fails, and then the next one in order.
 */
export class UrlPicker {
  #urls: readonly string[]
  #index = 0

  /** `urls` must not be empty. */
  constructor(urls: readonly string[]) {
    this.#urls = urls
  }

  update(urls: readonly string[]): void {
    this.#urls = urls
    this.#index = 0
  }

  pick(): string {
    return this.#urls[this.#index] ?? ''
  }

  /**
   * Advances to the next URL. If several concurrent requests fail at the same URL, only the first
   * failure advances.
   */
  reportFailure(url: string): void {
    if (this.pick() === url) this.#index = (this.#index + 1) % this.#urls.length
  }
}
