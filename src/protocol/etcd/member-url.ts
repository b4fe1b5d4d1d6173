// This module parses the URLs of cluster members by the rules of Go's net/url and of etcd. Node's
// `URL` class follows different rules: it accepts `http://127.0.0.1:2380\x` and rejects an IPv6
// address with a zone.
//
// An etcd member parses its stored URLs at every start and panics if one is malformed, yet not
// every etcd RPC validates the URLs that it stores. Every URL is therefore validated here before it
// is sent or stored.
//
//     http://user:secret@[fe80::1%25eth0]:2380        unix:///run/etcd.sock
//            user        host             port               path
//
// Percent escapes encode bytes, so the helpers of `parseMemberUrl` work on Latin-1 strings, which
// have one character per byte.

import { isIPv4, isIPv6 } from 'node:net'
import { OperatingError } from '../../platform/operating-error.js'
import { quoteGoString } from './quote.js'

export interface MemberUrl {
  readonly scheme: 'http' | 'https' | 'unix' | 'unixs'
  /** The URL in etcd's normalized form. Member IDs are computed from this text. */
  readonly text: string
  /** The host, without the brackets around an IPv6 address. */
  readonly host: string
  /** The port as decimal digits, or an empty string if there is none. */
  readonly port: string
}

/** Reports a URL that etcd would reject, with etcd's error message. */
export class MemberUrlError extends OperatingError {
  readonly code = 'invalidMemberUrl'
}

/**
 * Parses and normalizes a peer or client URL.
 * @throws MemberUrlError if etcd would reject the URL.
 */
export function parseMemberUrl(input: string): MemberUrl {
  const url = input.replace(surroundingWhitespace, '')
  const {
    scheme,
    hostPort: address,
    path,
    normalized,
  } = parseUrl(Buffer.from(url).toString('latin1'))
  const hostPortMatch = /^(\[[^[\]]*\]|[^:[\]]*):([^:[\]]*)$/.exec(address)
  const isHttp = scheme === 'http' || scheme === 'https'
  if (!isHttp && scheme !== 'unix' && scheme !== 'unixs') {
    throw new MemberUrlError(`URL scheme must be http, https, unix, or unixs: ${url}`)
  }
  if (isHttp && hostPortMatch === null) {
    throw new MemberUrlError(`URL address does not have the form "host:port": ${url}`)
  }
  if (isHttp && path !== '') throw new MemberUrlError(`URL must not contain a path: ${url}`)
  const [, host = '', port = ''] = hostPortMatch ?? []
  return {
    scheme,
    text: latin1ToUtf8(normalized),
    host: latin1ToUtf8(host.replace(/^\[|\]$/g, '')),
    port,
  }
}

/**
 * Unicode's White_Space, which Go trims. It is JavaScript's \s with U+0085 and without U+FEFF. The
 * class \p{White_Space} takes half a millisecond to resolve when this module is loaded.
 */
const surroundingWhitespace = /^(?:[^\S\ufeff]|\x85)+|(?:[^\S\ufeff]|\x85)+$/g

const latin1ToUtf8 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString()

const goQuote = (bytes: string): string => quoteGoString(Buffer.from(bytes, 'latin1'))

interface ParsedUrl {
  scheme: string
  /** The host and port, with escapes decoded. */
  hostPort: string
  path: string
  /** The whole URL, with each part escaped as Go escapes it. */
  normalized: string
}

/** Reports a malformed part of a URL. `parseUrl` adds the URL to the message. */
class UrlPartError extends OperatingError {
  readonly code = 'invalidUrlPart'
}

function parseUrl(url: string): ParsedUrl {
  const [base, fragment] = cut(url, '#')
  let urlForError = base
  try {
    const parts = parseWithoutFragment(base)
    urlForError = url
    const suffix = fragment ? `#${normalizeComponent(fragment, plain.fragment)}` : ''
    return { ...parts, normalized: parts.normalized + suffix }
  } catch (error) {
    if (!(error instanceof UrlPartError)) throw error
    throw new MemberUrlError(`parse ${goQuote(urlForError)}: ${error.message}`)
  }
}

function parseWithoutFragment(url: string): ParsedUrl {
  if (/[^ -~\x80-\xff]/.test(url))
    throw new UrlPartError('net/url: invalid control character in URL')
  if (url.startsWith(':')) throw new UrlPartError('missing protocol scheme')
  const [, rawScheme = '', rest = url] = /^([a-z][a-z0-9+.-]*):(.*)$/is.exec(url) ?? []
  const scheme = rawScheme.toLowerCase()
  const [beforeQuery, query] = cut(rest, '?')
  const suffix = query === undefined ? '' : `?${query}`
  if (!beforeQuery.startsWith('/')) {
    // Go accepts any text after a scheme as an opaque URL, which has no host.
    if (scheme !== '')
      return { scheme, hostPort: '', path: '', normalized: `${scheme}:${beforeQuery}${suffix}` }
    if (/^[^/]*:/.test(beforeQuery)) {
      throw new UrlPartError('first path segment in URL cannot contain colon')
    }
  }
  const [, authority, path = beforeQuery] = /^\/\/([^/]*)(.*)$/s.exec(beforeQuery) ?? []
  const [, user, host = ''] = /^(?:(.*)@)?(.*)$/s.exec(authority ?? '') ?? []
  const hostPort = decodeHostPort(host, scheme)
  const address =
    (user === undefined ? '' : `${normalizeUserinfo(user)}@`) +
    percentEncode(hostPort, plain.host) +
    normalizeComponent(path, plain.path)
  const slashes = authority === undefined || address === '' ? '' : '//'
  return { scheme, hostPort, path, normalized: `${scheme}:${slashes}${address}${suffix}` }
}

/**
 * Splits `text` at the first `separator`, like Go's strings.Cut. The second element is undefined if
 * there is no separator.
 */
function cut(text: string, separator: string): [string, string | undefined] {
  const index = text.indexOf(separator)
  return index < 0 ? [text, undefined] : [text.slice(0, index), text.slice(index + 1)]
}

function decodeHostPort(hostPort: string, scheme: string): string {
  const open = hostPort.lastIndexOf('[')
  const close = hostPort.lastIndexOf(']')
  if (open > 0) throw new UrlPartError('invalid IP-literal')
  if (open === 0 && close < 0) throw new UrlPartError("missing ']' in host")
  // Go allows colons in the host for schemes other than http and https, because database URLs can
  // contain them. In that case the port starts at the last colon.
  const isStrict = scheme === 'http' || scheme === 'https'
  const colon = isStrict ? hostPort.indexOf(':') : hostPort.lastIndexOf(':')
  const port = open === 0 ? hostPort.slice(close + 1) : colon < 0 ? '' : hostPort.slice(colon)
  if (!/^(:[0-9]*)?$/.test(port)) throw new UrlPartError(`invalid port ${goQuote(port)} after host`)
  return open === 0 ? `[${decodeIpLiteral(hostPort.slice(1, close))}]${port}` : decodeHost(hostPort)
}

/**
 * Decodes the text between the brackets of a host: an IPv6 address, optionally followed by `%25`
 * and a zone.
 */
function decodeIpLiteral(text: string): string {
  const zoneIndex = text.indexOf('%25')
  const address = decodeHost(zoneIndex < 0 ? text : text.slice(0, zoneIndex))
  const zone =
    zoneIndex < 0
      ? ''
      : percentDecode(text.slice(zoneIndex), { escapes: zoneEscapes, plain: plain.host })
  if (isIPv6(address) && zone !== '%') return address + zone
  if (isIPv4(address)) throw new UrlPartError('invalid IP-literal')
  throw new UrlPartError(`invalid host: ParseAddr(${goQuote(address + zone)}): unable to parse IP`)
}

/** For each part of a URL, the characters that Go accepts and writes without escaping. */
const plain = {
  host: /[\w.~!$&'()*+,;=:[\]<>"-]/,
  user: /[\w.~$&+,;=-]/,
  path: /[\w.~$&+,/:;=@-]/,
  fragment: /[\w.~!$&()*+,/:;=?@-]/,
}

/** The characters that a percent escape in an IPv6 zone may encode. */
const zoneEscapes = /[% \w.~!$&'()*+,;=:[\]<>"-]/

const decodeHost = (text: string): string =>
  percentDecode(text, { escapes: /[%\x80-\xff]/, plain: plain.host })

/**
 * Decodes percent escapes. `escapes` matches the characters that an escape may encode, and `plain`
 * matches the ASCII characters that may appear unescaped.
 */
function percentDecode(text: string, { escapes = /^/, plain = /^/ } = {}): string {
  return text.replace(
    /%([0-9a-f]{2})?|[^%]/gis,
    (match, hex: string | undefined, index: number) => {
      const character = hex === undefined ? match : String.fromCharCode(Number.parseInt(hex, 16))
      if (match === '%' || (hex !== undefined && !escapes.test(character))) {
        throw new UrlPartError(`invalid URL escape ${goQuote(text.slice(index, index + 3))}`)
      }
      if (hex === undefined && match < '\x80' && !plain.test(match)) {
        throw new UrlPartError(`invalid character ${goQuote(match)} in host name`)
      }
      return character
    },
  )
}

function percentEncode(text: string, plain: RegExp): string {
  return text.replace(/./gs, (character) => {
    if (plain.test(character)) return character
    return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
  })
}

/**
 * Returns a path or fragment unchanged if it is already validly encoded, and re-encodes it
 * otherwise.
 */
function normalizeComponent(text: string, plain: RegExp): string {
  const bytes = percentDecode(text)
  return /^[\w.~!$&'()*+,/:;=?@[\]%-]*$/.test(text) ? text : percentEncode(bytes, plain)
}

function normalizeUserinfo(text: string): string {
  if (!/^[\w.~!$&'()*+,;=:@%-]*$/.test(text)) throw new UrlPartError('net/url: invalid userinfo')
  const [name, password] = cut(text, ':')
  const parts = password === undefined ? [name] : [name, password]
  return parts.map((part) => percentEncode(percentDecode(part), plain.user)).join(':')
}

export const memberUrlForm = 'a peer URL is a scheme, a host and a port: https://10.0.0.4:2380'
