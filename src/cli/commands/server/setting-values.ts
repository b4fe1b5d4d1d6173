// setting-values.ts: how the text of a server's setting is read, by the kind of the setting.
// Variables come in capitals; that means here what it means to etcd or, where etcd ends with an
// error, what was plainly meant.

import type { LogLevel } from '../../../platform/log.js'
import { formatMilliseconds } from '../../../protocol/etcd/duration.js'
import {
  parseBool,
  parseCsvList,
  parseGoDurationMs,
  parseLocalPath,
  parseSafeInt,
  parseSafeUint,
  ValueError,
} from '../../framework/flag-values.js'
import type { FlagLookup, Setting, SettingValues, TokenConfig } from './setting.js'

interface ParseContext {
  setting: Setting
  /** What else was given, for a text whose meaning depends on it. */
  otherFlags: FlagLookup
}

type Parser<T> = (text: string, context: ParseContext) => T

/** What help calls the value, and its reader. Each throws a ValueError for a text that is none. */
const kinds: {
  readonly [K in keyof SettingValues]: readonly [placeholder: string, Parser<SettingValues[K]>]
} = {
  text: ['string', parseBareText],
  directory: ['string', (text) => parseLocalPath(parseBareText(text)) || undefined],
  file: ['file', (text) => parseLocalPath(parseBareText(text)) || undefined],
  urls: ['urls', parseList],
  names: ['names', parseList],
  commonNames: ['names', parseList],
  origins: ['names', (text) => text.split(',').map((item) => item.trim())],
  int: ['int', parseSafeUint],
  signed: ['int', parseSafeInt],
  ms: ['ms', parseSafeUint],
  duration: ['duration', parseGoDurationMs],
  toggle: ['', parseBool],
  version: ['version', parseVersion],
  retention: [
    'string',
    (text, { otherFlags }) => parseRetention(text, otherFlags('auto-compaction-mode')),
  ],
  token: ['string', parseAuthToken],
  json: ['json', (text) => text],
  level: ['string', parseLogLevel],
}

/** What stands behind the name of its flag; nothing: it is a switch. */
export function helpPlaceholder({ kind }: Setting): string {
  const name = kind === 'choice' ? 'string' : kinds[kind][0]
  return name === '' ? '' : ` <${name}>`
}

/** Its default as one would type it; undefined: nothing, zero or no. */
export function formatDefault({ kind, value }: Setting): string | undefined {
  if (kind === 'token') return 'simple'
  if (!value) return undefined
  const text = kind === 'duration' ? formatMilliseconds(Number(value)) : String(value)
  return text === '' ? undefined : text
}

/** @throws ValueError */
export function parseSettingValue(text: string, context: ParseContext): unknown {
  const { kind, options = [] } = context.setting
  return kind === 'choice' ? oneOf(text, options) : kinds[kind][1](text, context)
}

/**
 * The text of a name or a path, which has no blanks and quotes around it: a directory for the data
 * that is called `"/data"` is not the one that somebody meant.
 */
function parseBareText(text: string): string {
  const [strayChar] = /^[\s"'\ufeff]|[\s"'\ufeff]$/.exec(text) ?? []
  if (strayChar === undefined) return text
  const description = /["']/.test(strayChar) ? 'a quotation mark' : 'a blank'
  throw new ValueError(`${description} at its end would be part of it`)
}

/** Names or URLs with commas between them; blanks around one, and empty ones, do not count. */
function parseList(text: string): readonly string[] {
  return parseCsvList(text)
    .map((item) => item.trim())
    .filter((item) => item !== '')
}

function oneOf<T extends string>(text: string, allowed: readonly T[]): T {
  const match = allowed.find((item) => item.toLowerCase() === text.toLowerCase())
  if (match === undefined) throw new ValueError(`${text} is not one of ${allowed.join(', ')}`)
  return match
}

/** Major and minor, as in 3.4 or 3.4.0. */
function parseVersion(text: string): string {
  const [, numbers] = /^v?(\d+\.\d+)(\.\d+)?$/.exec(text) ?? []
  if (numbers === undefined) throw new ValueError(`${text} is not a version`)
  return `${numbers}.0`
}

/** A bare number counts hours in periodic mode, revisions in revision mode. */
function parseRetention(text: string, mode: string | undefined): number {
  if (mode?.toLowerCase() === 'revision') return parseSafeInt(text)
  return /^\d+$/.test(text) ? parseSafeUint(text) * 60 * 60 * 1000 : parseGoDurationMs(text)
}

const levels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const

/** A panic of etcd is an error here. */
function parseLogLevel(text: string): LogLevel {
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
const jwtOptionNames = ['sign-method', 'priv-key', 'pub-key', 'ttl']

/** @throws ValueError */
export function parseAuthToken(text: string): TokenConfig {
  const [kind, ...optionTexts] = text.split(',')
  const options = new Map(optionTexts.map(parseOption))
  if (options.size < optionTexts.length) throw new ValueError('an option is given twice')
  if (kind === 'simple') return { kind }
  if (kind !== 'jwt') throw new ValueError('the kind must be simple or jwt')
  const unknown = [...options.keys()].find((name) => !jwtOptionNames.includes(name))
  if (unknown !== undefined) throw new ValueError(`unknown option ${unknown}`)
  const signMethod = options.get('sign-method')
  if (!signMethod) throw new ValueError('sign-method is missing')
  const privateKeyFile = options.get('priv-key')
  const publicKeyFile = options.get('pub-key')
  return {
    kind,
    signMethod,
    // With zero no token would outlive the login that made it.
    ttlMs: parseGoDurationMs(options.get('ttl') || defaultTtl) || parseGoDurationMs(defaultTtl),
    ...(privateKeyFile && { privateKeyFile }),
    ...(publicKeyFile && { publicKeyFile }),
  }
}

function parseOption(text: string): readonly [name: string, value: string] {
  const [name, value, ...rest] = text.split('=')
  if (name === undefined || value === undefined || rest.length > 0) {
    throw new ValueError(`${text} is not of the form name=value`)
  }
  return [name, value]
}
