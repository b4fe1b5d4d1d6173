// This module parses the URL of a forward proxy, `SCHEME://[USER[:PASSWORD]@]HOST[:PORT]`.

import { Secret } from '../../platform/secret.js'
import type { ForwardProxy } from '../connection.js'

/** The text of a proxy's URL, which may be empty or invalid. Only `reveal` returns the password. */
export class ProxyUrl extends Secret {
  override toString(): string {
    const proxy = parseProxyUrl(this)
    return proxy === undefined ? super.toString() : proxy.maskedUrl
  }
}

export const noProxy = new ProxyUrl('')

export interface TunnelRequest {
  readonly proxy: ForwardProxy
  readonly target: { readonly host: string; readonly port: number }
}

/** Describes the valid URLs, for the error about an invalid one. */
export const proxyUrlRule =
  'must be socks5://HOST:PORT or http://HOST:PORT, with an optional USER:PASSWORD@ before the host'

/** People do not percent-encode a password, so it ends at the last `@`. */
const urlPattern =
  /^(socks5h?|http):\/\/(?:([^:]+)(?::(.*))?@)?(\[[\da-f:.]+\]|[\w.-]+)(?::(\d+))?\/?$/is

/** SOCKS5 has one byte for the length of a host name, a user name or a password. */
export const socksFieldBytesMax = 255

/** Returns undefined if the URL is empty or invalid. */
export function parseProxyUrl(url: ProxyUrl): ForwardProxy | undefined {
  if (url.isEmpty) return undefined
  const [, scheme, user, password = '', host, portText] = urlPattern.exec(url.reveal()) ?? []
  if (scheme === undefined || host === undefined) return undefined
  const protocol = scheme.toLowerCase() === 'http' ? 'http' : 'socks5'
  const port = Number(portText ?? (protocol === 'http' ? 80 : 1080))
  const isTooLong = (text = ''): boolean =>
    protocol === 'socks5' && Buffer.byteLength(percentDecode(text)) > socksFieldBytesMax
  if (port < 1 || port > 65_535 || isTooLong(user) || isTooLong(password)) return undefined
  const format = (userInfo: string | undefined): string =>
    `${scheme}://${userInfo === undefined ? '' : `${userInfo}@`}${host}:${port}`
  return {
    protocol,
    host: host.replace(/^\[|\]$/g, ''),
    port,
    login:
      user === undefined
        ? undefined
        : { user: percentDecode(user), password: new Secret(percentDecode(password)) },
    name: format(undefined),
    urlWithoutPassword: format(user),
    maskedUrl: format(password === '' ? user : `${user}:***`),
  }
}

function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text // A `%` that begins no escape shows that the text was not encoded.
  }
}
