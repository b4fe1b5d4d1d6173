// peer-url.ts: how to reach a URL of a member, and which of its URLs to take: the one that worked
// last, in the order given; after a failure the next one.
import { X509Certificate } from 'node:crypto'
import type { RequestOptions } from 'node:https'
import { checkServerIdentity } from 'node:tls'
import { type MemberUrl, parseMemberUrl } from '../../protocol/etcd/member-url.js'
import type { TlsOptions } from '../../protocol/grpc/address.js'

/** How this member proves itself to others and checks them; for http URLs it means nothing. */
export interface PeerTls extends TlsOptions {
  /** Why a server that an authority vouches for is not to be talked to all the same. */
  readonly problem?: (certificate: X509Certificate) => string | undefined
}

/** A function tells what holds now: certificates are renewed while the member runs. */
export type PeerTlsSource = PeerTls | (() => PeerTls)

export interface RequestTarget {
  isTls: boolean
  options: RequestOptions
}

/** @throws TypeError for what is no URL */
export function requestTarget(
  url: string,
  path: string,
  tlsSource: PeerTlsSource | undefined,
): RequestTarget {
  const { scheme, host, port } = parsePeerUrl(url)
  const isTls = scheme === 'https' || scheme === 'unixs'
  const address = scheme.startsWith('unix')
    ? { socketPath: url.replace(/^unixs?:\/\//, '') }
    : { hostname: host, port: port || (isTls ? 443 : 80) }
  if (!isTls) return { isTls, options: { ...address, path } }
  const tls = typeof tlsSource === 'function' ? tlsSource() : tlsSource
  return { isTls, options: { ...address, path, ...tlsOptions(tls ?? {}) } }
}

/** Data from before URLs were checked may have one with a path, or without a port. */
function parsePeerUrl(url: string): Omit<MemberUrl, 'text'> {
  try {
    return parseMemberUrl(url)
  } catch {
    const { protocol, hostname, port } = new URL(url)
    const scheme = protocol === 'https:' ? 'https' : 'http'
    return { scheme, host: hostname.replace(/^\[|\]$/g, ''), port }
  }
}

function tlsOptions(tls: PeerTls): RequestOptions {
  const { ca, cert, key, serverName, insecureSkipVerify, problem } = tls
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(serverName === undefined ? {} : { servername: serverName }),
    rejectUnauthorized: insecureSkipVerify !== true,
    minVersion: 'TLSv1.2',
    ...(problem && {
      checkServerIdentity: (host, certificate) => {
        const rejectionReason = problem(new X509Certificate(certificate.raw))
        return (
          checkServerIdentity(host, certificate) ??
          (rejectionReason ? new Error(rejectionReason) : undefined)
        )
      },
    }),
  }
}

export class UrlPicker {
  #urls: readonly string[]
  #index = 0

  /** At least one. */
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

  /** Several requests may fail at once at the same URL: only the first moves on. */
  reportFailure(url: string): void {
    if (this.pick() === url) this.#index = (this.#index + 1) % this.#urls.length
  }
}
