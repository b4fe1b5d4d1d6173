// setting-values.ts: how the text of a server's setting is read, by the kind of the setting.
// Variables come in capitals; that means here what it means to etcd or, where etcd ends with an
// error, what was plainly meant.

import type { LogLevel } from '../../../platform/log.js'
import { millisecondsText } from '../../../protocol/etcd/duration.js'
import {
  boolean,
  count,
  durationMs,
  list,
  localPath,
  natural,
  ValueError,
} from '../../framework/values.js'
import type { FlagTexts, Setting, TokenConfig, Values } from './setting.js'

interface Context {
  setting: Setting
  /** What else was given, for a text whose meaning depends on it. */
  others: FlagTexts
}

type Reader<T> = (text: string, context: Context) => T

/** What help calls the value, and its reader. Each throws a ValueError for a text that is none. */
const kinds: { readonly [K in keyof Values]: readonly [placeholder: string, Reader<Values[K]>] } = {
  text: ['string', plain],
  directory: ['string', (text) => localPath(plain(text)) || undefined],
  file: ['file', (text) => localPath(plain(text)) || undefined],
  urls: ['urls', elements],
  names: ['names', elements],
  commonNames: ['names', elements],
  origins: ['names', (text) => text.split(',').map((each) => each.trim())],
  int: ['int', natural],
  signed: ['int', count],
  ms: ['ms', natural],
  duration: ['duration', durationMs],
  toggle: ['', boolean],
  version: ['version', version],
  retention: ['string', (text, { others }) => retention(text, others('auto-compaction-mode'))],
  token: ['string', authToken],
  json: ['json', (text) => text],
  level: ['string', logLevel],
}

/** What stands behind the name of its flag; nothing: it is a switch. */
export function placeholder({ kind }: Setting): string {
  const name = kind === 'choice' ? 'string' : kinds[kind][0]
  return name === '' ? '' : ` <${name}>`
}

/** Its default as one would type it; undefined: nothing, zero or no. */
export function defaultText({ kind, value }: Setting): string | undefined {
  if (kind === 'token') return 'simple'
  if (!value) return undefined
  const text = kind === 'duration' ? millisecondsText(Number(value)) : String(value)
  return text === '' ? undefined : text
}

/** @throws ValueError */
export function settingValue(text: string, context: Context): unknown {
  const { kind, options = [] } = context.setting
  return kind === 'choice' ? oneOf(text, options) : kinds[kind][1](text, context)
}

/**
 * The text of a name or a path, which has no blanks and quotes around it: a directory for the data
 * that is called `"/data"` is not the one that somebody meant.
 */
function plain(text: string): string {
  const [odd] = /^[\s"'\ufeff]|[\s"'\ufeff]$/.exec(text) ?? []
  if (odd === undefined) return text
  const what = /["']/.test(odd) ? 'a quotation mark' : 'a blank'
  throw new ValueError(`${what} at its end would be part of it`)
}

/** Names or URLs with commas between them; blanks around one, and empty ones, do not count. */
function elements(text: string): readonly string[] {
  return list(text)
    .map((each) => each.trim())
    .filter((each) => each !== '')
}

function oneOf<T extends string>(text: string, allowed: readonly T[]): T {
  const found = allowed.find((each) => each.toLowerCase() === text.toLowerCase())
  if (found === undefined) throw new ValueError(`${text} is not one of ${allowed.join(', ')}`)
  return found
}

/** Major and minor, as in 3.4 or 3.4.0. */
function version(text: string): string {
  const [, numbers] = /^v?(\d+\.\d+)(\.\d+)?$/.exec(text) ?? []
  if (numbers === undefined) throw new ValueError(`${text} is not a version`)
  return `${numbers}.0`
}

/** A bare number counts hours in periodic mode, revisions in revision mode. */
function retention(text: string, mode: string | undefined): number {
  if (mode?.toLowerCase() === 'revision') return count(text)
  return /^\d+$/.test(text) ? natural(text) * 60 * 60 * 1000 : durationMs(text)
}

const levels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const

/** A panic of etcd is an error here. */
function logLevel(text: string): LogLevel {
  const level = oneOf(text.replace(/^dpanic$/i, 'panic').replace(/^warning$/i, 'warn'), levels)
  return level === 'panic' ? 'error' : level
}

// The text of --auth-token, taken apart as etcd does:
//
//     simple
//     jwt,sign-method=RS256,priv-key=server.key,pub-key=server.pub,ttl=10m
//
// Without a private key tokens can be checked but not made, unless the method needs only a secret.

const defaultTtl = '5m'
const known = ['sign-method', 'priv-key', 'pub-key', 'ttl']

/** @throws ValueError */
export function authToken(text: string): TokenConfig {
  const [kind, ...words] = text.split(',')
  const options = new Map(words.map(option))
  if (options.size < words.length) throw new ValueError('an option is given twice')
  if (kind === 'simple') return { kind }
  if (kind !== 'jwt') throw new ValueError('the kind must be simple or jwt')
  const unknown = [...options.keys()].find((name) => !known.includes(name))
  if (unknown !== undefined) throw new ValueError(`unknown option ${unknown}`)
  const signMethod = options.get('sign-method')
  if (!signMethod) throw new ValueError('sign-method is missing')
  const privateKeyFile = options.get('priv-key')
  const publicKeyFile = options.get('pub-key')
  return {
    kind,
    signMethod,
    // With zero no token would outlive the login that made it.
    ttlMs: durationMs(options.get('ttl') || defaultTtl) || durationMs(defaultTtl),
    ...(privateKeyFile && { privateKeyFile }),
    ...(publicKeyFile && { publicKeyFile }),
  }
}

function option(word: string): readonly [name: string, value: string] {
  const [name, value, ...more] = word.split('=')
  if (name === undefined || value === undefined || more.length > 0) {
    throw new ValueError(`${word} is not of the form name=value`)
  }
  return [name, value]
}
