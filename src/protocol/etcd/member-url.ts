// member-url.ts: URLs at which members of a cluster are reached, read by the rules of Go's net/url
// and of etcd. Node's URL class has other rules: it takes `http://127.0.0.1:2380\x`, and refuses an
// IPv6 address with a zone.
//
// A member of etcd parses the URLs in its data at every start, and panics when one is malformed.
// Not every call of etcd checks the URLs that it stores. So each URL passes through here before it
// is sent or stored.
//
//     http://user:secret@[fe80::1%25eth0]:2380        unix:///run/etcd.sock
//            user        host             port               path
//
// Escapes stand for bytes. So the functions below memberUrl() work on strings that have one
// character for each byte.
import { isIPv4, isIPv6 } from 'node:net'
import { quoted } from './quote.js'

export interface MemberUrl {
  readonly scheme: 'http' | 'https' | 'unix' | 'unixs'
  /** The URL as etcd writes it. The ids of members are computed from this text. */
  readonly text: string
  /** Without the brackets of an IPv6 address. */
  readonly host: string
  /** Digits, or nothing. */
  readonly port: string
}

/** A URL that etcd refuses; the message is etcd's. */
export class MemberUrlError extends Error {
  override readonly name = 'MemberUrlError'
}

/** @throws MemberUrlError */
export function memberUrl(typed: string): MemberUrl {
  const url = typed.replace(outerBlanks, '')
  const { scheme, place, path, written } = parsed(Buffer.from(url).toString('latin1'))
  const hostPort = /^(\[[^[\]]*\]|[^:[\]]*):([^:[\]]*)$/.exec(place)
  const isWeb = scheme === 'http' || scheme === 'https'
  if (!isWeb && scheme !== 'unix' && scheme !== 'unixs') {
    throw new MemberUrlError(`URL scheme must be http, https, unix, or unixs: ${url}`)
  }
  if (isWeb && hostPort === null) {
    throw new MemberUrlError(`URL address does not have the form "host:port": ${url}`)
  }
  if (isWeb && path !== '') throw new MemberUrlError(`URL must not contain a path: ${url}`)
  const [, host = '', port = ''] = hostPort ?? []
  return { scheme, text: textOf(written), host: textOf(host.replace(/^\[|\]$/g, '')), port }
}

const outerBlanks = /^\p{White_Space}+|\p{White_Space}+$/gu

const textOf = (bytes: string): string => Buffer.from(bytes, 'latin1').toString()

const goQuote = (bytes: string): string => quoted(Buffer.from(bytes, 'latin1'))

interface Parsed {
  scheme: string
  /** Host and port, decoded. */
  place: string
  path: string
  /** The whole URL, each part escaped as Go escapes it. */
  written: string
}

/** Why a part is malformed; parsed() says of which URL. */
class PartError extends Error {}

function parsed(url: string): Parsed {
  const [whole, fragment] = cut(url, '#')
  let at = whole
  try {
    const parts = withoutFragment(whole)
    at = url
    const end = fragment ? `#${rewritten(fragment, plain.fragment)}` : ''
    return { ...parts, written: parts.written + end }
  } catch (error) {
    if (!(error instanceof PartError)) throw error
    throw new MemberUrlError(`parse ${goQuote(at)}: ${error.message}`)
  }
}

function withoutFragment(url: string): Parsed {
  if (/[^ -~\x80-\xff]/.test(url)) throw new PartError('net/url: invalid control character in URL')
  if (url.startsWith(':')) throw new PartError('missing protocol scheme')
  const [, given = '', rest = url] = /^([a-z][a-z0-9+.-]*):(.*)$/is.exec(url) ?? []
  const scheme = given.toLowerCase()
  const [before, query] = cut(rest, '?')
  const end = query === undefined ? '' : `?${query}`
  if (!before.startsWith('/')) {
    // Go takes any text behind a scheme; it names no host.
    if (scheme !== '') return { scheme, place: '', path: '', written: `${scheme}:${before}${end}` }
    if (/^[^/]*:/.test(before)) {
      throw new PartError('first path segment in URL cannot contain colon')
    }
  }
  const [, authority, path = before] = /^\/\/([^/]*)(.*)$/s.exec(before) ?? []
  const [, user, host = ''] = /^(?:(.*)@)?(.*)$/s.exec(authority ?? '') ?? []
  const place = decodedPlace(host, scheme)
  const address =
    (user === undefined ? '' : `${rewrittenUser(user)}@`) +
    escaped(place, plain.host) +
    rewritten(path, plain.path)
  const slashes = authority === undefined || address === '' ? '' : '//'
  return { scheme, place, path, written: `${scheme}:${slashes}${address}${end}` }
}

/** The text before and after the first `mark`; the latter is undefined without one. */
function cut(text: string, mark: string): [string, string | undefined] {
  const at = text.indexOf(mark)
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)]
}

function decodedPlace(place: string, scheme: string): string {
  const open = place.lastIndexOf('[')
  const close = place.lastIndexOf(']')
  if (open > 0) throw new PartError('invalid IP-literal')
  if (open === 0 && close < 0) throw new PartError("missing ']' in host")
  // Hosts of databases have colons, and Go lets them pass where nothing else is said about them.
  const isStrict = scheme === 'http' || scheme === 'https'
  const colon = isStrict ? place.indexOf(':') : place.lastIndexOf(':')
  const port = open === 0 ? place.slice(close + 1) : colon < 0 ? '' : place.slice(colon)
  if (!/^(:[0-9]*)?$/.test(port)) throw new PartError(`invalid port ${goQuote(port)} after host`)
  return open === 0 ? `[${decodedAddress(place.slice(1, close))}]${port}` : decodedHost(place)
}

/** What stands between brackets: an IPv6 address and perhaps, behind `%25`, a zone. */
function decodedAddress(text: string): string {
  const at = text.indexOf('%25')
  const address = decodedHost(at < 0 ? text : text.slice(0, at))
  const zone = at < 0 ? '' : decoded(text.slice(at), { escapes: zoneEscapes, plain: plain.host })
  if (isIPv6(address) && zone !== '%') return address + zone
  if (isIPv4(address)) throw new PartError('invalid IP-literal')
  throw new PartError(`invalid host: ParseAddr(${goQuote(address + zone)}): unable to parse IP`)
}

/** Characters that a part may have without an escape, and that Go writes without one. */
const plain = {
  host: /[\w.~!$&'()*+,;=:[\]<>"-]/,
  user: /[\w.~$&+,;=-]/,
  path: /[\w.~$&+,/:;=@-]/,
  fragment: /[\w.~!$&()*+,/:;=?@-]/,
}

const zoneEscapes = /[% \w.~!$&'()*+,;=:[\]<>"-]/

const decodedHost = (text: string): string =>
  decoded(text, { escapes: /[%\x80-\xff]/, plain: plain.host })

/** `escapes`: what escapes may stand for. `plain`: which ASCII characters may stand as they are. */
function decoded(text: string, { escapes = /^/, plain = /^/ } = {}): string {
  return text.replace(/%([0-9a-f]{2})?|[^%]/gis, (found, hex: string | undefined, at: number) => {
    const character = hex === undefined ? found : String.fromCharCode(Number.parseInt(hex, 16))
    if (found === '%' || (hex !== undefined && !escapes.test(character))) {
      throw new PartError(`invalid URL escape ${goQuote(text.slice(at, at + 3))}`)
    }
    if (hex === undefined && found < '\x80' && !plain.test(found)) {
      throw new PartError(`invalid character ${goQuote(found)} in host name`)
    }
    return character
  })
}

function escaped(text: string, plain: RegExp): string {
  return text.replace(/./gs, (character) => {
    if (plain.test(character)) return character
    return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
  })
}

/** A path or fragment stays as it was typed if that is a valid form. */
function rewritten(text: string, plain: RegExp): string {
  const bytes = decoded(text)
  return /^[\w.~!$&'()*+,/:;=?@[\]%-]*$/.test(text) ? text : escaped(bytes, plain)
}

function rewrittenUser(text: string): string {
  if (!/^[\w.~!$&'()*+,;=:@%-]*$/.test(text)) throw new PartError('net/url: invalid userinfo')
  const [name, password] = cut(text, ':')
  const parts = password === undefined ? [name] : [name, password]
  return parts.map((part) => escaped(decoded(part), plain.user)).join(':')
}
