// peer-url.ts: how to reach a URL of a member, and which of its URLs to take: the one that worked
// last, in the order given; after a failure the next one.
import { X509Certificate } from 'node:crypto'
import type { RequestOptions } from 'node:https'
import { checkServerIdentity } from 'node:tls'
import { type MemberUrl, memberUrl } from '../../protocol/etcd/member-url.js'
import type { TlsOptions } from '../../protocol/grpc/address.js'

/** How this member proves itself to others and checks them; for http URLs it means nothing. */
export interface PeerTls extends TlsOptions {
  /** Why a server that an authority vouches for is not to be talked to all the same. */
  readonly problem?: (certificate: X509Certificate) => string | undefined
}

/** A function tells what holds now: certificates are renewed while the member runs. */
export type PeerTlsSource = PeerTls | (() => PeerTls)

export interface Target {
  isTls: boolean
  options: RequestOptions
}

/** @throws TypeError for what is no URL */
export function requestTarget(
  url: string,
  path: string,
  source: PeerTlsSource | undefined,
): Target {
  const { scheme, host, port } = placeOf(url)
  const isTls = scheme === 'https' || scheme === 'unixs'
  const where = scheme.startsWith('unix')
    ? { socketPath: url.replace(/^unixs?:\/\//, '') }
    : { hostname: host, port: port || (isTls ? 443 : 80) }
  if (!isTls) return { isTls, options: { ...where, path } }
  const tls = typeof source === 'function' ? source() : source
  return { isTls, options: { ...where, path, ...tlsOptions(tls ?? {}) } }
}

/** Data from before URLs were checked may have one with a path, or without a port. */
function placeOf(url: string): Omit<MemberUrl, 'text'> {
  try {
    return memberUrl(url)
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
        const text = problem(new X509Certificate(certificate.raw))
        return checkServerIdentity(host, certificate) ?? (text ? new Error(text) : undefined)
      },
    }),
  }
}

export class UrlPicker {
  #urls: readonly string[]
  #at = 0

  /** At least one. */
  constructor(urls: readonly string[]) {
    this.#urls = urls
  }

  update(urls: readonly string[]): void {
    this.#urls = urls
    this.#at = 0
  }

  pick(): string {
    return this.#urls[this.#at] ?? ''
  }

  /** Several requests may fail at once at the same URL: only the first moves on. */
  failed(url: string): void {
    if (this.pick() === url) this.#at = (this.#at + 1) % this.#urls.length
  }
}
