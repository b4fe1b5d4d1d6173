// This module defines the network address of a peer and the TLS settings of clients and servers.
// Messages print an address as HOST:PORT, [IPV6]:PORT or unix:PATH.
import type { X509Certificate } from 'node:crypto'
import type { TlsOptions as NodeTlsOptions, SecureVersion } from 'node:tls'

export type Address = { readonly host: string; readonly port: number } | { readonly path: string }

/**
 * The TLS settings with which a client authenticates itself and verifies the server. `ca`, `cert`
 * and `key` hold PEM text, not file names.
 */
export interface TlsOptions {
  readonly ca?: string | Buffer
  readonly cert?: string | Buffer
  readonly key?: string | Buffer
  /**
   * The name to verify the server's certificate against. The default is the host of the address.
   */
  readonly serverName?: string
  /** Accepts any server certificate without verifying it. */
  readonly insecureSkipVerify?: boolean
  /** Allows the handshake to fail if the chain ends at a certificate in `ca` that is no root. */
  readonly mayRequireRoot?: boolean
}

/**
 * The TLS settings of a server. With `requireClientCert`, clients must present a certificate issued
 * by `ca`.
 */
export interface ServerTls {
  readonly cert: string | Buffer
  readonly key: string | Buffer
  readonly ca?: string | Buffer
  readonly requireClientCert?: boolean
  readonly protocol?: TlsProtocol
  /**
   * Returns the current settings. It is called before each handshake, and must return the same
   * object until the settings change.
   */
  readonly latest?: () => Promise<ServerTls>
  /**
   * Performs an additional check on a client that has completed the handshake. Returns the reason
   * to reject the client, or undefined to accept it.
   */
  readonly refusal?: (client: TlsClient) => Promise<string | undefined>
}

/** A client that has completed the TLS handshake. */
export interface TlsClient {
  /** The client's certificate, or undefined if it presented none. */
  readonly certificate: X509Certificate | undefined
  /** The client's IP address, or an empty string for a Unix socket. */
  readonly address: string
}

/**
 * Restrictions on TLS versions and cipher suites. The default is TLS 1.2 or later with Node's
 * cipher suites.
 */
export interface TlsProtocol {
  readonly minVersion?: SecureVersion
  readonly maxVersion?: SecureVersion
  /** The OpenSSL names of the cipher suites, in order of preference and separated by colons. */
  readonly ciphers?: string
}

/**
 * Converts `ServerTls` to the options of a Node TLS server. The caller adds the application
 * protocols (ALPN) itself.
 */
export function serverTlsOptions({
  cert,
  key,
  ca,
  requireClientCert,
  protocol,
}: ServerTls): NodeTlsOptions {
  return {
    cert,
    key,
    ...(ca === undefined ? {} : { ca, requestCert: true }),
    rejectUnauthorized: requireClientCert === true,
    minVersion: 'TLSv1.2',
    ...protocol,
  }
}

/** Formats an address as HOST:PORT, [IPV6]:PORT or unix:PATH. */
export function formatAddress(address: Address): string {
  if ('path' in address) return `unix:${address.path}`
  const host = address.host.includes(':') ? `[${address.host}]` : address.host
  return `${host}:${address.port}`
}
